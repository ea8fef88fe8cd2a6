import * as z from 'zod';
import type { Infer, InferFields } from '../../settings/infer.js';
import { nodeField, openObject, pageAsk, revisionField, tenantAsk } from './question.js';
import { DECODED_FIELD } from './stream-records.js';

/* The forms that the questions about sinks, sources, rules and secrets share. No answer contains the value of a secret. */

export const TENANT_LIST_ASK = z.strictObject({
  ...pageAsk,
  tenant: z.string().max(255).default('').describe('Only this tenant; all tenants by default'),
});
export type TenantListAsk = Infer<typeof TENANT_LIST_ASK>;

export const NAME_ASK = { tenant: tenantAsk, name: z.string().min(1).max(255).describe('Name') };

/** The HTTP port sets it for operators of one tenant, whatever they send. */
export const CONFINED_ASK = z.boolean().default(false).describe('Act with the rights of an operator of one tenant');

export const ORIGIN = z.enum(['command', 'settings']);

const TEXTS = z.array(z.string());
const KIND = z.enum(['sink', 'source']);
const SENTENCE = openObject({ text: z.string(), atMs: z.number() }).nullable();

const advice = openObject({ text: z.string(), command: z.string().describe('Command that solves the problem; empty if there is none') });
export type Advice = Infer<typeof advice>;

export const CONNECTOR_ROW = openObject({
  tenant: z.string(),
  name: z.string(),
  id: z.string(),
  kind: KIND,
  type: z.string(),
  url: z.string().describe('URL without its password; only scheme, host and port if it is secret. `topic:` and `stream:` URLs republish'),
  origin: ORIGIN,
  state: z.enum(['starting', 'running', 'unavailable', 'misconfigured', 'paused', 'finished']),
  sinceMs: z.number(),
  node: nodeField,
  counts: openObject({
    records: z.number(),
    rows: z.number(),
    deadLetters: z.number(),
    missed: z.number().describe('Records that retention deleted before they were read'),
    expired: z.number().optional().describe('Records that were not passed on because they had expired; absent if there were none'),
  }),
  lag: z.number().describe('Unread records; a sink counts only those that match its filters'),
  lagMs: z.number().describe('Age of the oldest unread record'),
  deadLettersWaiting: z.number().describe('Dead letters that were neither retried nor discarded'),
  lastError: SENTENCE,
  lastGap: SENTENCE,
  withoutReading: openObject({
    rows: z.number(),
    text: z.string(),
    atMs: z.number(),
    isRecent: z.boolean().optional().describe('The last one was written within the past hour'),
  })
    .optional()
    .describe('Number of written rows that carried no reading, and the last of them; absent if there were none'),
  upgradeAdvice: advice.optional().describe('Present if an upgrade has paused the sink, because its rows could change'),
});
/** A connector that no node reports is `starting`, and its numbers are 0. */
export type ConnectorRow = Infer<typeof CONNECTOR_ROW>;

const PARTITIONS = z.array(
  openObject({
    stream: z.string(),
    partition: z.int(),
    first: z.number().describe('Offset at which the sink began'),
    unchangedFrom: z.number().optional().describe('Offset from which the sink has had its current filters, rule and end'),
    next: z.number().describe('The sink has processed all records before this offset'),
    end: z.number(),
  }),
);

export const CONNECTOR_REPORT = CONNECTOR_ROW.omit({ url: true, origin: true, upgradeAdvice: true }).extend({
  epoch: z.number().describe('Rises each time the connector starts; if two nodes report a connector, the higher epoch counts'),
  selectionDigest: z.string().optional().describe('Identifies the filters, rule and end that the reporting run has'),
  partitions: PARTITIONS,
});

export const CONNECTOR_DETAILS = CONNECTOR_ROW.extend({
  options: z.record(z.string(), z.string()).describe('Options of the connector type, and delivery options'),
  secrets: z.record(z.string(), z.string()).describe('Names of secrets, by what they stand for: `password`, `url` or a secret option'),
  isRestricted: z.boolean().describe("True if the connector is outside the default tenant, or a tenant's operator defined it"),
  filters: TEXTS.describe('Topic filters. A sink reads by `filters` and `streams`, by `sql` or by `rule`; the unused fields are empty'),
  streams: TEXTS,
  sql: z.string(),
  rule: z.string(),
  fromMs: z.number().describe('A sink begins with the records stored from this time on; 0: with the oldest record'),
  untilMs: z.number().nullable().describe('A sink leaves out records from this time on; null: it never ends'),
  partitions: PARTITIONS,
  revision: revisionField,
});
export type ConnectorDetails = Infer<typeof CONNECTOR_DETAILS>;

export const FINDINGS = {
  mistake: openObject({
    message: z.string(),
    line: z.int().describe('Line of the error; `line` and `column` are 0 unless the error is in SQL'),
    column: z.int(),
  })
    .nullable()
    .describe('Why the definition is invalid: its URL, an option, its SQL or a republishing loop'),
  filters: TEXTS.describe('Topic filters of the input, including those in its SQL'),
  streams: TEXTS.describe('All streams that the input currently reads'),
  usesOrigin: z.boolean(),
  notes: TEXTS.describe('Remarks on messages that will be missed, and remarks from the target system'),
  advice: z.array(advice),
};

export const EXCERPT = {
  stream: z.string(),
  partition: z.int(),
  offset: z.number(),
  topic: z.string().nullable(),
  timestampMs: z.number(),
  expiresAtMs: z.number().optional().describe('Absent if the message never expires'),
  payload: z.string().describe('The first 4 KiB of the payload'),
  encoding: z.enum(['text', 'base64']),
  payloadBytes: z.number(),
};
export type RecordExcerpt = InferFields<typeof EXCERPT>;

const EXAMINED = z.int().describe('Number of recent messages that were examined');

const ROW_PREVIEW = openObject({
  record: openObject(EXCERPT),
  cells: z.array(
    openObject({
      column: z.string(),
      source: z
        .enum(['field', 'record', 'default', 'none'])
        .describe('What fills the column; `record` is a fact such as the topic or time'),
      field: z.string().describe('Dotted path of the field; empty for other sources'),
      value: z.string().nullable().describe('The first 200 characters of the converted value; null if the sink sends none'),
    }),
  ),
  fault: z.string().nullable().describe('Why the sink would refuse this record'),
  examined: EXAMINED,
  refused: z.int().describe('Examined messages that would become dead letters'),
  withoutReading: z.int().describe('Examined messages that would give a row without a reading'),
  emptyColumns: TEXTS.describe('Columns that none of the examined messages fills'),
  unusedFields: TEXTS.describe('Fields of the examined messages that no column stores'),
});
export type RowPreviewAnswer = Infer<typeof ROW_PREVIEW>;

export const TABLE_PROPOSAL = openObject({
  statement: z.string().describe('CREATE TABLE in the dialect of the target'),
  examined: EXAMINED,
  notes: TEXTS.describe('Fields and messages that the table would not take'),
});
export type TableProposalAnswer = Infer<typeof TABLE_PROPOSAL>;

export const CONNECTOR_TEST = openObject({
  ...FINDINGS,
  type: z.string(),
  guarantee: z.string(),
  connectionFault: z.string().nullable().describe('Why the connection test failed'),
  preview: ROW_PREVIEW.optional().describe('A stored message as the row that it would become; only for sinks with columns or points'),
});
export type ConnectorTest = Infer<typeof CONNECTOR_TEST>;

export const CONNECTOR_SAVED = CONNECTOR_TEST.extend({ text: z.string() });
export type ConnectorSaved = Infer<typeof CONNECTOR_SAVED>;

export const DEAD_LETTER_ROW = openObject({
  ...EXCERPT,
  number: z.number().describe('Offset in the dead letter stream; `stream`, `partition` and `offset` locate the original record'),
  reason: z.string(),
  refusedAtMs: z.number(),
  decodedValue: DECODED_FIELD.optional().describe('The payload, decoded by its registered schema; absent if it has none'),
});
export type DeadLetterRow = Infer<typeof DEAD_LETTER_ROW>;

export const TYPE_ROW = openObject({
  kind: KIND,
  name: z.string(),
  schemes: TEXTS,
  exampleUrl: z.string(),
  guarantee: z.string(),
  secretOptions: TEXTS,
  options: z.array(openObject({ name: z.string(), description: z.string(), isRequired: z.boolean() })),
});
