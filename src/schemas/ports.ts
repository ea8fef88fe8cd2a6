/* What the publish paths need of the schema registry. `payloadCheckersOf` in payload-checkers.ts implements it. */

/** The names in a stream's `topicConfigs` that bind it to a subject, and to one message of a Protobuf schema. */
export const BOUND_SUBJECT = 'robustmq.schema.subject';
export const BOUND_MESSAGE = 'robustmq.schema.message';

/** A checker follows the catalogue by itself, so it can be kept as long as its binding. */
export interface PayloadChecker {
  /**
   * A payload with Confluent's prefix is checked against the version that it names, which must belong to the subject. Any other payload is
   * checked against the latest version. The work is bounded, the bytes are not kept, and it never throws.
   * @returns why the payload is invalid, or null.
   */
  check(payload: Uint8Array): string | null;
  /** @returns why no payload can pass, such as a missing subject or message, or null. It compiles the latest version. */
  fault(): string | null;
}

export interface PayloadCheckers {
  /**
   * The libraries are loaded at the first call of a checker.
   * @param messageName selects a Protobuf message; null means the one that the prefix names, or else the first one.
   */
  checkerOf(tenant: string, subject: string, messageName: string | null): PayloadChecker;
}

export const SCHEMA_TYPES = ['json', 'avro', 'protobuf'] as const;
export type SchemaType = (typeof SCHEMA_TYPES)[number];

export const COMPATIBILITY_LEVELS = [
  'none',
  'backward',
  'backward_transitive',
  'forward',
  'forward_transitive',
  'full',
  'full_transitive',
] as const;
export type CompatibilityLevel = (typeof COMPATIBILITY_LEVELS)[number];

/** In the mode `import`, a registration chooses its id and version, and compatibility is not checked. */
export const REGISTRY_MODES = ['readwrite', 'readonly', 'import'] as const;
export type RegistryMode = (typeof REGISTRY_MODES)[number];

export interface SchemaReference {
  /** How the schema names it: a Protobuf import, an Avro type or a `$ref`. */
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}
