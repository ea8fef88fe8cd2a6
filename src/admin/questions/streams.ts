import * as z from 'zod';
import { SCHEMA_ACTION_DEFAULT, SCHEMA_ACTIONS } from '../../base/stream-intake.js';
import { isScale } from '../../settings/as-meant.js';
import { bareNumberIn, judgeBareNumber } from '../../settings/bare-numbers.js';
import type { Infer, InferFields } from '../../settings/infer.js';
import { STREAM_FIELDS, type StreamChanges, type StreamSettings, withoutDefault } from '../../settings/journal-schema.js';
import {
  type AnswerOf,
  type AskOf,
  countedPageOf,
  defineQuestion,
  expectedAsk,
  nodeField,
  openObject,
  pageAsk,
  revisionField,
  silentField,
  tenantAsk,
} from './question.js';
import { STREAM_DEFINITION, streamAsk } from './stream-partitions.js';
import { TRANSACTION_ROW } from './transactions.js';

/* Streams: what they are like, and how much is in them. What is in their records is asked in stream-records.ts. */

/** By the names of the settings; durations in milliseconds, sizes in bytes. */
export type StreamRowSettings = Omit<StreamSettings, 'name' | 'partitions' | 'storage' | 'filters'>;

const { name, partitions, storage, filters, ...others } = STREAM_FIELDS;

const row = {
  name: z.string(),
  tenant: z.string(),
  partitions: z.int(),
  storage: z.enum(['lmdb', 'memory']),
  records: z.int(),
  bytes: z.int(),
  filters: z.array(z.string()).describe('Topic filters whose messages go to the stream'),
  readers: z.array(z.string()).describe('Protocols whose clients can read the stream on this broker'),
  origin: z.enum(['system', 'settings', 'command']),
  compression: z.string().optional().describe("Codec of stored records, which is Kafka's compression.type"),
  settings: openObject({
    priority: z.int().default(0),
    key: z.string(),
    flush: z.enum(['commit', 'interval', 'none']),
    compact: z.boolean(),
    qos0: z.boolean(),
    retention_time: z.int(),
    retention_bytes: z.int(),
    retention_records: z.int(),
    tombstone_time: z.int(),
    tier: z.enum(['off', 'behind', 'direct']),
    local_retention_time: z.int(),
    local_retention_bytes: z.int(),
    store_origin: z.boolean().default(false),
    schema_subject: z.string().default(''),
    schema_message: z.string().default(''),
    schema_action: z.enum(SCHEMA_ACTIONS).default(SCHEMA_ACTION_DEFAULT),
  }),
};
export type StreamRow = InferFields<typeof row>;

const activity = openObject({
  recordsRate: z.number().nullable().describe('Records appended per second, over the last few seconds; null if a shard did not answer'),
  groups: z
    .array(openObject({ group: z.string(), lag: z.int() }))
    .describe('The three consumer groups with the highest lag in this stream'),
  groupCount: z.int(),
  readerCount: z.int().optional().describe('Readers of all kinds, consumer groups included; `consumer-list` names them'),
});
export type StreamActivity = Infer<typeof activity>;

const streamListRow = openObject({
  ...row,
  activity: activity.nullable().describe('Rate and consumer groups; null unless `activity` was requested'),
  definition: STREAM_DEFINITION.optional().describe('The stored definition; absent unless `definitions` was requested'),
});
export type StreamListRow = Infer<typeof streamListRow>;

export const STREAM_LIST = defineQuestion({
  name: 'stream-list',
  summary: 'Lists streams with their size and settings',
  asks: z.strictObject({
    ...pageAsk,
    match: z.string().max(255).default('').describe('Filter by name; * and ? are wildcards'),
    tenant: z.string().max(255).default('').describe('Only this tenant; all tenants by default'),
    sort: z.enum(['name', 'bytes', 'records', 'rate']).default('name').describe('name: by tenant and name; the others: highest first'),
    activity: z.boolean().default(false).describe('Also measure the rate of each stream and list its consumer groups'),
    definitions: z.boolean().optional().describe('Also return the stored definition of each stream'),
  }),
  answers: countedPageOf(streamListRow),
  http: { method: 'GET', path: '/streams' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type StreamListAsk = AskOf<typeof STREAM_LIST>;

const warnings = z.array(z.string()).default([]);

const changed = openObject({
  text: z.string().describe('A sentence that says what was changed'),
  definition: STREAM_DEFINITION.describe('The stored definition; after a deletion, the last one'),
  warnings: warnings.describe('Filters that are now hidden by another stream, and topics that have moved to weaker storage'),
  revision: revisionField,
});
export type StreamChanged = Infer<typeof changed>;

const streamPartitionRow = openObject({
  partition: z.int(),
  start: z.int().describe('First offset that can be read'),
  end: z.int().describe('Offset after the last record'),
  records: z.int(),
  bytes: z.int(),
  shard: z.int(),
  node: nodeField,
});

export const STREAM_SHOW = defineQuestion({
  name: 'stream-show',
  summary: 'Shows a stream with the offsets of its partitions and its open transactions',
  asks: z.strictObject(streamAsk),
  answers: openObject({
    ...row,
    partitionRows: z.array(streamPartitionRow).describe('The first 1,000 partitions'),
    transactions: z.array(TRANSACTION_ROW).describe('The ten oldest open transactions with records in the stream'),
    warnings: warnings.describe('Filters that the stream hides, and filters of the stream that are hidden'),
    deletionWarnings: warnings.describe('The warnings that deleting the stream would give'),
    revision: revisionField,
    silent: silentField,
  }),
  http: { method: 'GET', path: '/streams/{name}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
  streamField: 'name',
});
export type StreamAsk = AskOf<typeof STREAM_SHOW>;
export type StreamPage = AnswerOf<typeof STREAM_SHOW>;

type StreamInput = z.input<z.ZodObject<typeof STREAM_FIELDS & { tenant: typeof tenantAsk }>>;

/** As `[[streams]]` of the settings has them. The compiler does not follow a record of forms to the object that they make. */
const createAsk: z.ZodType<unknown> = z.strictObject({
  name,
  tenant: tenantAsk,
  partitions,
  storage,
  filters,
  ...formsOf(others, (field) => (field === others.retention_bytes ? z.optional(withoutDefault(field)) : field)),
});

/** The default of `retention_bytes` depends on the storage. */
export type StreamCreateAsk = Omit<StreamSettings, 'retention_bytes'> & Pick<StreamChanges, 'retention_bytes'> & StreamAsk;

export const STREAM_CREATE = defineQuestion({
  name: 'stream-create',
  summary: 'Creates a stream and binds MQTT topic filters to it',
  asks: createAsk as z.ZodType<StreamCreateAsk, StreamInput>,
  answers: changed,
  http: { method: 'POST', path: '/streams' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
  streamField: 'name',
});

type Expecting = InferFields<{ expected: typeof expectedAsk }>;

const changeAsk: z.ZodType<unknown> = z.strictObject({
  ...streamAsk,
  expected: expectedAsk,
  ...formsOf({ partitions, filters, ...others }, (field) => z.optional(withoutDefault(field))),
});

export const STREAM_CHANGE = defineQuestion({
  name: 'stream-change',
  summary: 'Changes the given settings of a stream and keeps the others',
  asks: changeAsk as z.ZodType<StreamChanges & StreamAsk & Expecting, Omit<StreamInput, 'storage'> & Expecting>,
  answers: changed,
  http: { method: 'PUT', path: '/streams/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
  streamField: 'name',
});

export const STREAM_DELETE = defineQuestion({
  name: 'stream-delete',
  summary: 'Deletes a stream with all its records',
  asks: z.strictObject(streamAsk),
  answers: changed,
  http: { method: 'DELETE', path: '/streams/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
  streamField: 'name',
});

/** Writes the durations and sizes of parsed settings with their units, because a request with a bare number may be refused. */
export function withUnits(settings: StreamChanges): Record<string, unknown> {
  const ask: Record<string, unknown> = { ...settings };
  for (const [key, field] of Object.entries(STREAM_FIELDS)) {
    const scale = field.meta()?.scale;
    if (isScale(scale) && ask[key] !== undefined) ask[key] = `${ask[key]}${scale.kind === 'duration' ? 'ms' : 'B'}`;
  }
  return ask;
}

/** Fields as they are asked for. A number without a unit is refused where nobody can want it, as in the settings file: 30 as a retention would delete all. */
function formsOf(fields: Readonly<Record<string, z.ZodType>>, formOf: (field: z.ZodType) => z.ZodType): Record<string, z.ZodType> {
  return Object.fromEntries(
    Object.entries(fields).map(([key, field]) => {
      const { scale } = field.meta() ?? {};
      if (!isScale(scale)) return [key, formOf(field)];
      const said = z.union([z.string(), z.number()]).optional();
      const meant = said.superRefine((value, context) => {
        const bare = typeof value === 'string' ? bareNumberIn(value) : (value ?? null);
        const remark = bare === null ? null : judgeBareNumber(bare, scale);
        if (remark?.isFault === true) context.addIssue({ code: 'custom', message: `${bare} ${remark.what}` });
      });
      return [key, meant.pipe(formOf(field) as z.ZodType<unknown, typeof said._input>).describe(field.description ?? '')];
    }),
  );
}
