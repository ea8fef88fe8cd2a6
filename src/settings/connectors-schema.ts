import * as z from 'zod';
import { parseAllowedTarget } from '../base/allowed-target.js';
import { CONNECTOR_NAME, SECRET_NAME } from './connector-names.js';
import { count, MIB, secretFile, size } from './forms.js';
import type { Infer } from './infer.js';

/* The section [connectors]. */

const ALLOWED_FORMS = 'a host, *.domain, address or network, each with an optional :port, or file:///folder';

const text = (max: number, meaning: string) => z.string().max(max).default('').describe(meaning);
const tables = <T extends z.ZodType>(table: T, meaning: string) => z.array(table).max(2000).default([]).describe(meaning);

const NAMED = {
  name: CONNECTOR_NAME.describe('Name within its tenant'),
  tenant: z.string().min(1).max(255).default('default').describe('Tenant that it belongs to'),
};

const SOURCE = z.strictObject({
  ...NAMED,
  url: text(8192, 'URL of the other system'),
  url_file: secretFile('url'),
  password: text(65_536, 'Password, unless it is in the URL or in secrets'),
  password_file: secretFile('password'),
  options: z
    .record(
      z.string(),
      z.union([z.string().max(65_536), z.number(), z.boolean()], 'must be a text, a number, true or false; quote names with a dot'),
    )
    .default({})
    .describe('Options of the type'),
  secrets: z
    .record(z.string(), z.string())
    .default({})
    .describe('Names of secrets, by what they stand for: password, url or a secret option'),
});
export type SourceSettings = Infer<typeof SOURCE>;

const SINK = SOURCE.extend({
  filters: z.array(z.string().min(1).max(4096)).max(100).default([]).describe('Topic filters of the messages to write'),
  streams: z.array(z.string().min(1).max(249)).max(100).default([]).describe('Streams to write'),
  sql: text(49_152, 'SQL that selects messages and turns them into rows'),
  rule: text(255, 'Name of a rule, instead of SQL'),
  from: z.string().max(64).default('now').describe('Where a new sink begins: now, earliest, an age such as 7d, or a time'),
  until: z
    .string()
    .regex(/^(?:\d{4}-\d\d-\d\d.{0,30})?$/, 'must be a time such as "2026-03-01T12:00Z"')
    .default('')
    .describe('Time from which records are left out; empty: never'),
});
export type SinkSettings = Infer<typeof SINK>;

const RULE = z.strictObject({ ...NAMED, sql: z.string().min(1).max(49_152).describe('The rule in SQL') });

const SECRET = z.strictObject({
  ...NAMED,
  name: SECRET_NAME.describe('Name within its tenant'),
  value: text(65_536, 'The secret'),
  value_file: secretFile('value'),
  server: text(4096, 'URL of the only server that may get it; empty: that of the connectors that use it'),
});

export const CONNECTORS_SCHEMA = z.strictObject({
  threads: count(0, 0, 64, 'Threads that run sinks and sources; 0: automatic'),
  allow: z
    .array(z.string().refine((text) => parseAllowedTarget(text) !== null, `must be ${ALLOWED_FORMS}`))
    .max(1000)
    .default([])
    .describe(`What the connectors of tenants may reach: ${ALLOWED_FORMS}`),
  hold_bytes_max: size(4096 * MIB, 0, 2 ** 50, 'Bytes that a sink may keep in each partition beyond the retention of the stream'),
  sinks: tables(SINK, 'Sinks, which write messages to other systems'),
  sources: tables(SOURCE, 'Sources, which take messages from other systems'),
  rules: tables(RULE, 'Named rules that sinks can use'),
  secrets: tables(SECRET, 'Named secrets that sinks and sources can use'),
});
export type ConnectorsSection = Infer<typeof CONNECTORS_SCHEMA>;
export type ConnectorDefinitions = Pick<ConnectorsSection, 'sinks' | 'sources' | 'rules' | 'secrets'>;

/** The faults that show without a broker. A start or reload also checks URLs, options and SQL. */
export function faultsOfConnectors(definitions: ConnectorDefinitions): (readonly [path: string, what: string])[] {
  const faults: (readonly [string, string])[] = [];
  const seen = new Set<string>();
  for (const list of ['sinks', 'sources', 'rules', 'secrets'] as const)
    for (const [index, entry] of definitions[list].entries()) {
      const report = (what: string): number => faults.push([`connectors.${list}.${index}`, `"${entry.name}" ${what}`]);
      // Sinks and sources share one set of names.
      const key = [list === 'sources' ? 'sinks' : list, entry.name, entry.tenant].join(' ');
      if (seen.has(key)) report('is defined twice');
      seen.add(key);
      if ('value' in entry && entry.value === '') report('needs value or value_file');
      if ('url' in entry && entry.url === '' && !Object.hasOwn(entry.secrets, 'url')) report('needs a url');
    }
  return faults;
}
