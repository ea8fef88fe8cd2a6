import { shownPartOfUrl } from '../base/connector-url.js';

/* What of the settings nobody is shown: those of SECRET_PATHS, and parts of tables. */

/** Settings that nobody is shown. */
const SECRET_PATHS: readonly string[] = [
  'encryption.key',
  'metadata.token',
  'http.token',
  'http.oidc.client_secret',
  'storage.remote.proxy',
  'storage.remote.secret_access_key',
  'storage.remote.token',
  'bootstrap.password',
  'bootstrap.operator_password',
];

/** URLs that must have no secret. One that has is refused, and the error must not repeat it. */
const PLAIN_URL_PATHS: readonly string[] = ['storage.remote.url', 'storage.remote.endpoint', 'http.oidc.issuer'];

const HIDDEN = '(secret)';

/** Keys within tables whose values are secrets. */
const SECRET_KEYS: ReadonlySet<string> = new Set(['password', 'bind_password', 'secret']);
/** Tables of texts each of which may be one. */
const SECRET_TABLES: ReadonlySet<string> = new Set(['headers']);
const PASSWORD_IN_URL = /^([a-z+]+:\/\/[^/@:]*:)[^@]*@/i;
const DEFINITION_PATHS: readonly string[] = ['connectors.sinks', 'connectors.sources', 'connectors.secrets'];
const PLAIN_DEFINITION_KEYS = /^(?:name|tenant|filters|streams|sql|rule|from|until|\w+_file)$/;

/** The value of a setting as it may be shown. */
export function shownSetting(path: string, value: unknown): unknown {
  if (SECRET_PATHS.includes(path)) return value === '' ? '' : HIDDEN;
  if (PLAIN_URL_PATHS.includes(path) && mayHaveSecret(String(value))) return HIDDEN;
  if (DEFINITION_PATHS.includes(path)) return shownDefinition(value);
  return typeof value === 'object' ? shown(value) : value;
}

/** Whether a URL has a query, or what may be a user and a password. */
export function mayHaveSecret(url: string): boolean {
  return url.includes('?') || (url.includes('@') && !url.startsWith('file:///'));
}

function shown(value: unknown): unknown {
  if (typeof value === 'string') return value.replace(PASSWORD_IN_URL, `$1${HIDDEN}@`);
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(shown);
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]: [string, unknown]) => {
      if (SECRET_KEYS.has(key)) return [key, inner === '' ? '' : HIDDEN];
      return [key, SECRET_TABLES.has(key) ? hideAll(inner) : shown(inner)];
    }),
  );
}

function hideAll(table: unknown): unknown {
  return typeof table === 'object' && table !== null ? Object.fromEntries(Object.keys(table).map((key) => [key, HIDDEN])) : table;
}

/** Only a connector's type knows which of its options are secrets, so none is shown. */
function shownDefinition(table: unknown): unknown {
  if (typeof table !== 'object' || table === null) return HIDDEN;
  if (Array.isArray(table)) return table.map(shownDefinition);
  return Object.fromEntries(
    Object.entries(table).map(([key, value]: [string, unknown]) => {
      if (value === '' || PLAIN_DEFINITION_KEYS.test(key)) return [key, value];
      if (key === 'url' || key === 'server') return [key, shownPartOfUrl(value) ?? HIDDEN];
      return [key, typeof value === 'object' ? hideAll(value) : HIDDEN];
    }),
  );
}
