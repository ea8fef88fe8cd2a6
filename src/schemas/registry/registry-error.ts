/** The `error_code` values of Confluent's API. The first three digits are the HTTP status. */
export const REGISTRY_CODES = {
  badRequest: 400,
  unauthenticated: 401,
  forbidden: 40301,
  notFound: 404,
  subjectNotFound: 40401,
  versionNotFound: 40402,
  schemaNotFound: 40403,
  subjectSoftDeleted: 40404,
  subjectNotSoftDeleted: 40405,
  versionSoftDeleted: 40406,
  versionNotSoftDeleted: 40407,
  compatibilityNotSet: 40408,
  modeNotSet: 40409,
  methodNotAllowed: 405,
  incompatible: 409,
  invalidBody: 422,
  invalidSchema: 42201,
  invalidVersion: 42202,
  invalidCompatibility: 42203,
  invalidMode: 42204,
  notPermitted: 42205,
  referenced: 42206,
  invalidSubject: 42208,
  busy: 429,
} as const;

/** A refusal of the registry. Some clients match on messages, so those for missing and deleted things follow Confluent's. */
export class RegistryError extends Error {
  readonly errorCode: number;
  readonly status: number;

  constructor(kind: keyof typeof REGISTRY_CODES, message: string) {
    super(message);
    this.errorCode = REGISTRY_CODES[kind];
    this.status = Number(String(this.errorCode).slice(0, 3));
  }
}
