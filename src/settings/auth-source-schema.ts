import { isIP } from 'node:net';
import * as z from 'zod';
import { count, DAY, duration, FILE, SECOND, secretFile, secretFiles } from './forms.js';
import { host } from './hosts.js';
import type { Infer } from './infer.js';

/*
  Sources that know who clients are. Where a text has placeholders (${username}, ${clientid}, ${tenant}, ${address}), what takes their place is
  bound as a parameter or escaped, never pasted: a name cannot change what is asked.
*/

const text = (max = 1024) => z.string().min(1).max(max);
const optional = (max = 1024) => z.string().max(max).default('');

const KIND = 'Kind of the source';

function basics(connections: number) {
  return {
    name: z
      .string()
      .regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/, 'must be letters, digits, . _ - (at most 63)')
      .describe('Name of the source in auth.chain'),
    listeners: z.array(z.string().max(64)).max(64).default([]).describe('Listeners that use this source; empty: all'),
    tenants: z
      .array(z.string().max(255))
      .max(1000)
      .default([])
      .describe('Tenants in which its accounts are valid; "*": all; empty: that of the listener, or all if the source checks ${tenant}'),
    timeout: duration(3 * SECOND, 10, 60 * SECOND, 'Longest wait for an answer'),
    cache_ttl: duration(5 * SECOND, 0, DAY, 'Time that an answer is cached; 0: not at all'),
    on_failure: z
      .enum(['deny', 'ignore'])
      .default('deny')
      .describe('What happens if the source does not answer; deny: the client is refused, ignore: the next source is asked'),
    connections: count(connections, 1, 1000, 'Concurrent requests to the source').meta({ usually: '8 to 64, by type' }),
  };
}

const tls = z
  .strictObject({
    enabled: z.boolean().default(false).describe('Connect over TLS'),
    ca: optional().describe('CA certificates that the server is verified with (PEM file); empty: those of the system').meta(FILE),
    verify: z.boolean().default(true).describe('Verify the certificate of the server; false: for tests only'),
  })
  .prefault({});
export type AuthTlsSettings = Infer<typeof tls>;

const hash = z
  .strictObject({
    algorithm: z
      .enum(['phc', 'sha256', 'sha512', 'pbkdf2-sha256', 'pbkdf2-sha512'])
      .default('phc')
      .describe('Hash algorithm; phc: hashes such as $argon2id$... and $2y$..., which name their algorithm'),
    salt: z.enum(['none', 'prefix', 'suffix']).default('none').describe('Whether the salt comes before or after the password'),
    iterations: count(100_000, 1, 10_000_000, 'Iterations of PBKDF2'),
  })
  .prefault({});
/** How a source keeps passwords. */
export type HashSettings = Infer<typeof hash>;

/** A URL of the operator's: nothing that a client says is ever a part of it. */
function fixedUrl(protocols: readonly string[]) {
  return z
    .string()
    .max(2048)
    .refine(
      (url) => url === '' || (URL.canParse(url) && protocols.includes(new URL(url).protocol)),
      `must begin with ${protocols.join('// or ')}//`,
    )
    .refine((url) => !url.includes('${'), 'must not contain placeholders: client input never becomes part of an address');
}

const templates = z.record(z.string().max(255), z.string().max(1024));
const SYMMETRIC = ['HS256', 'HS384', 'HS512'] as const;
const ASYMMETRIC = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA'] as const;

const passwordFile = z.strictObject({
  type: z.literal('password-file').describe(KIND),
  ...basics(16),
  path: text().describe('File with a line user:hash for each user').meta(FILE),
});

const jwt = z
  .strictObject({
    type: z.literal('jwt').describe(KIND),
    ...basics(64),
    from: z.enum(['password', 'username']).default('password').describe('Field of CONNECT that has the token'),
    algorithms: z
      .array(z.enum([...SYMMETRIC, ...ASYMMETRIC]))
      .min(1)
      .describe('Signature algorithms that are accepted'),
    secret: z.string().max(4096).default('').describe('Shared secret of HS256, HS384 and HS512; 32 bytes or more'),
    secret_file: secretFile('secret'),
    public_key: optional().describe('Public key or certificate that signatures are verified with (PEM file)').meta(FILE),
    jwks_url: fixedUrl(['https:', 'http:']).default('').describe('URL of a JSON Web Key Set with the public keys'),
    jwks_refresh: duration(300 * SECOND, SECOND, DAY, 'Interval at which the key set is fetched again'),
    issuer: optional().describe(
      'Required value of the claim iss; empty: not checked, but with jwks_url a token that has this claim is refused',
    ),
    audience: optional().describe('Required value of the claim aud; empty: a token that has this claim is refused'),
    leeway: duration(5 * SECOND, 0, 600 * SECOND, 'Clock difference that is tolerated'),
    user_claim: z.string().max(255).default('sub').describe('Claim that has the user name'),
    claims: templates.default({}).describe('Further claims and their required values'),
    rules_claim: z
      .string()
      .max(255)
      .optional()
      .describe('Claim that has access rules; a token without it gets no rights from the source; empty: none')
      .meta({ usually: 'acl, if the token has it' }),
    roles_claim: z.string().max(255).default('').describe('Claim that has the roles, or a path such as realm_access.roles; empty: none'),
    superuser_claim: z.string().max(255).default('').describe('Claim that makes the user a superuser; empty: none'),
  })
  .refine(({ secret, public_key, jwks_url }) => [secret, public_key, jwks_url].filter((one) => one !== '').length === 1, {
    message: 'needs one of secret, public_key and jwks_url',
  })
  .refine(({ secret, algorithms }) => algorithms.every((name) => name.startsWith('HS') === (secret !== '')), {
    message: 'algorithms: HS256, HS384 and HS512 go with secret, the others with public_key or jwks_url',
  })
  .refine(({ secret }) => secret === '' || Buffer.byteLength(secret) >= 32, { message: 'secret: must have 32 bytes or more' });
export type JwtSettings = Infer<typeof jwt>;

const http = z.strictObject({
  type: z.literal('http').describe(KIND),
  ...basics(32),
  url: fixedUrl(['https:', 'http:'])
    .refine((url) => url !== '', 'is needed')
    .describe('URL that is asked'),
  method: z.enum(['POST', 'GET']).default('POST').describe('HTTP method; GET sends the fields of body in the query'),
  headers: z.record(z.string().max(255), z.string().max(4096)).default({}).describe('Headers of each request'),
  headers_file: secretFiles('headers'),
  body: templates
    .default({
      username: '${username}',
      password: '${password}',
      clientid: '${clientid}',
      tenant: '${tenant}',
      address: '${address}',
    })
    .describe('Fields of each request'),
  refresh_url: fixedUrl(['https:', 'http:'])
    .default('')
    .describe('URL that is asked again for connected clients, without a password; empty: none'),
  tls,
});
export type HttpSettings = Infer<typeof http>;

const ldap = z
  .strictObject({
    type: z.literal('ldap').describe(KIND),
    ...basics(8),
    url: fixedUrl(['ldap:', 'ldaps:'])
      .refine((url) => url !== '', 'is needed')
      .describe('Address of the directory: ldap://host:389 or ldaps://host:636'),
    start_tls: z.boolean().default(false).describe('Encrypt an ldap:// connection with StartTLS'),
    tls,
    bind_dn: optional().describe('DN that searches for users; empty: an anonymous bind'),
    bind_password: z.string().max(1024).default('').describe('Password of bind_dn'),
    bind_password_file: secretFile('bind_password'),
    base_dn: optional().describe('DN below which users are searched'),
    filter: optional(4096).describe('Search filter for the user, such as (uid=${username})'),
    user_dn: optional(4096).describe('DN of the user instead of a search, such as uid=${username},ou=people,dc=example'),
    method: z
      .enum(['bind', 'compare'])
      .default('bind')
      .describe('How the password is verified; bind: by a bind as the user, compare: with the hash in password_attribute'),
    password_attribute: z.string().max(255).default('userPassword').describe('Attribute that has the password hash'),
    superuser_attribute: z.string().max(255).default('').describe('Attribute that makes the user a superuser if it is TRUE; empty: none'),
    group_base_dn: optional().describe('DN below which the groups of a user are searched, whose names become its roles; empty: none'),
    group_filter: z
      .string()
      .max(4096)
      .refine(
        (filter) => filter.includes('${') && !/\$\{(?!(?:dn|username)\})/.test(filter),
        'needs ${dn} or ${username}, and no other placeholder',
      )
      .default('(|(member=${dn})(uniqueMember=${dn}))')
      .describe('Search filter for the groups of a user, with ${dn} or ${username}'),
    group_name_attribute: z.string().min(1).max(255).default('cn').describe('Attribute of a group that has the name of the role'),
    publish_attribute: z.string().max(255).default('').describe('Attribute with topic filters that the user may publish to; empty: none'),
    subscribe_attribute: z
      .string()
      .max(255)
      .default('')
      .describe('Attribute with topic filters that the user may subscribe to; empty: none'),
  })
  .refine(({ user_dn, base_dn, filter }) => (user_dn === '') === (base_dn !== '' && filter !== ''), {
    message: 'needs either user_dn, or base_dn and filter',
  })
  .refine(({ user_dn, method }) => user_dn === '' || method === 'bind', { message: 'user_dn goes with method = "bind"' })
  .refine(({ user_dn, publish_attribute, subscribe_attribute }) => user_dn === '' || publish_attribute + subscribe_attribute === '', {
    message: 'publish_attribute and subscribe_attribute are not read with user_dn: use base_dn and filter instead',
  });
export type LdapSettings = Infer<typeof ldap>;

function database(port: number) {
  return {
    host: host('connect', 'Host of the database'),
    port: count(port, 1, 65_535, 'Port of the database'),
    user: optional(255).describe('User name for the database'),
    password: z.string().max(1024).default('').describe('Password for the database'),
    password_file: secretFile('password'),
    tls,
    hash,
  };
}

function sql<T extends 'postgresql' | 'mysql'>(type: T, port: number) {
  return z.strictObject({
    type: z.literal(type).describe(KIND),
    ...basics(8),
    ...database(port),
    database: text(255).describe('Name of the database'),
    query: text(16_384).describe('Query for a user; must return password_hash, may return salt and is_superuser'),
    rules_query: optional(16_384).describe(
      'Query for access rules; must return permission, action and topic, may return qos and retain; empty: none',
    ),
  });
}
export type PostgresqlSettings = Infer<ReturnType<typeof sql<'postgresql'>>>;
export type MysqlSettings = Infer<ReturnType<typeof sql<'mysql'>>>;

const redis = z.strictObject({
  type: z.literal('redis').describe(KIND),
  ...basics(64),
  ...database(6379),
  database: count(0, 0, 1_000_000, 'Number of the database'),
  key: z
    .string()
    .min(1)
    .max(1024)
    .default('mqtt:user:${username}')
    .describe('Key of a hash that must have password_hash and may have salt and is_superuser'),
  rules_key: optional().describe(
    'Key of access rules: a hash of topics with publish, subscribe or all, or a list of rules as JSON; empty: none',
  ),
});
export type RedisSettings = Infer<typeof redis>;

/** Fields and the texts that they must be. An operator ($where, $expr) would read what clients say instead of comparing it. */
const fields = templates
  .refine((filter) => !Object.keys(filter).some((field) => field.startsWith('$')), 'must name fields; operators ($...) are not allowed')
  .default({ username: '${username}' });

const mongodb = z.strictObject({
  type: z.literal('mongodb').describe(KIND),
  ...basics(16),
  url: z
    .string()
    .max(4096)
    .regex(/^mongodb(\+srv)?:\/\//, 'must begin with mongodb:// or mongodb+srv://')
    .describe('Connection string of the database, mongodb:// or mongodb+srv:// and hosts'),
  url_file: secretFile('url'),
  database: text(255).describe('Name of the database'),
  tls,
  collection: text(255).describe('Collection of users; documents must have password_hash, may have salt and is_superuser'),
  filter: fields.describe('Fields of a user document and their values'),
  rules_collection: optional(255).describe(
    'Collection of access rules; documents must have permission, action and topic, may have order, qos and retain; empty: none',
  ),
  rules_filter: fields.describe('Fields of a rule document and their values'),
  hash,
});
export type MongodbSettings = Infer<typeof mongodb>;

export const AUTH_SOURCE_SCHEMA = z.discriminatedUnion('type', [
  passwordFile,
  jwt,
  http,
  ldap,
  sql('postgresql', 5432),
  sql('mysql', 3306).refine(({ host, tls: { enabled, verify } }) => !enabled || !verify || isIP(host) === 0, {
    message: 'host: must be a host name with tls.verify, because the client library verifies certificates by name only',
  }),
  redis,
  mongodb,
]);
export type AuthSourceSettings = Infer<typeof AUTH_SOURCE_SCHEMA>;

/** For whoever may need it: to make the forms of all sources takes a good part of a start. */
export function authSourceSchema(): typeof AUTH_SOURCE_SCHEMA {
  return AUTH_SOURCE_SCHEMA;
}
