import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { PAYLOAD } from './mqtt-retained.js';
import {
  type AnswerOf,
  type AskOf,
  defineQuestion,
  openObject,
  PAGE_DEFAULT,
  PAGE_MAX,
  type Silence,
  silentField,
  tenantAsk,
} from './question.js';
import { secret } from './secret-fields.js';
import { topicFilterAsk } from './stream-partitions.js';

/*
  Records of a stream. Every answer says where to go on in both directions:

    from=latest                     the last records, oldest first
    from=earliest, a time, offset   those from there on
    after=<next>                    what comes behind an answer: who follows a stream asks so again and again
    before=<previous>               what is before it
*/

const place = z.string().max(20_000).default('');
const recordText = z.union([z.string(), z.strictObject({ base64: z.string() })]);
/** Text where the bytes are UTF-8. */
export type RecordText = Infer<typeof recordText>;

export const DECODED_FIELD = openObject({
  format: z.enum(['json', 'avro', 'protobuf']),
  subject: z.string(),
  schemaId: z.int().nullable().describe("The id in Confluent's prefix; null if the stream's bound subject was used"),
  json: z.string().nullable().describe('The data as JSON text, which keeps 64-bit integers exact; null if it cannot be decoded'),
  fault: z.string().nullable().describe('Why the data cannot be decoded'),
});
export type DecodedField = Infer<typeof DECODED_FIELD>;

const decodedFields = {
  decodedKey: DECODED_FIELD.optional().describe('The key, decoded by its registered schema; absent if it has none'),
  decodedValue: DECODED_FIELD.optional().describe('The value, decoded by its registered schema; absent if it has none'),
};
export type DecodedRecord = Pick<RecordRow, keyof typeof decodedFields>;

const recordRow = openObject({
  partition: z.int(),
  offset: z.int(),
  timestampMs: z.number(),
  topic: z.string().nullable().describe('Topic under which MQTT clients receive the record; null if they do not'),
  key: recordText.nullable(),
  headers: z.array(z.tuple([z.string(), recordText.nullable()])),
  payload: z
    .union([z.strictObject({ text: z.string() }), z.strictObject({ base64: z.string() })])
    .nullable()
    .describe('Value of the record; null for a tombstone, which deletes its key in a compacted stream'),
  bytes: z.int().describe('Size of the whole payload'),
  isCut: z.boolean().describe('The payload, key or headers exceed 64 kB and were truncated'),
  ...decodedFields,
});
export type RecordRow = Infer<typeof recordRow>;

export const STREAM_RECORDS = defineQuestion({
  name: 'stream-record-list',
  summary: 'Reads the records of a stream by time, offset, topic or key, or searches them for a text',
  asks: z.strictObject({
    name: z.string().min(1).max(249).describe('Name of the stream'),
    tenant: tenantAsk,
    partition: z.int().min(0).nullable().default(null).describe('Only this partition'),
    from: z
      .string()
      .max(100)
      .default('latest')
      .describe('Where to start: latest, earliest, an offset, a time (ISO 8601 or milliseconds since the epoch), or an age such as 10m'),
    until: z
      .string()
      .max(100)
      .default('')
      .describe('Where to end, exclusively: an offset, a time or an age, as for `from`; empty: nowhere'),
    filter: topicFilterAsk.default(''),
    key: z.string().max(65_536).default('').describe('Only records with this key'),
    search: z.string().max(1000).default('').describe('Only records whose key, headers or value contain this text'),
    limit: z.int().min(1).max(PAGE_MAX).default(PAGE_DEFAULT).describe('Maximum number of records'),
    after: place.describe('The `next` of an earlier response, to read newer records'),
    before: place.describe('The `previous` of an earlier response, to read older records'),
    isRaw: z.boolean().default(false).describe('Do not decode keys and values by their schemas'),
  }),
  answers: openObject({
    items: z.array(recordRow).describe('Records by time. A limit on time or size may leave the page short or empty; continue with `next`'),
    next: z.string().describe('The `after` value for newer records; never null, because more may arrive'),
    previous: z.string().nullable().describe('The `before` value for older records; null if there are none'),
    position: z.int().describe('Sum of the offsets at `next`; two positions differ by the records between them'),
    scanned: z.int().describe('Number of records that were examined'),
    isEnd: z.boolean().describe('There are no newer records at present, or none before `until`'),
    decodesAll: z
      .boolean()
      .optional()
      .describe('The stream is bound to an Avro or Protobuf subject, so values need no prefix to be decoded'),
    damaged: z.array(z.int()).describe('Partitions in which unreadable records were skipped'),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/streams/{name}/records' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
  streamField: 'name',
});
export type RecordPayload = NonNullable<RecordRow['payload']>;
export type RecordsAsk = AskOf<typeof STREAM_RECORDS>;
export type RecordPage = AnswerOf<typeof STREAM_RECORDS> & Silence;

export const STREAM_PRODUCE = defineQuestion({
  name: 'stream-produce',
  summary: 'Produces one record to a stream, and responds when it is durable',
  asks: z.strictObject({
    name: z.string().min(1).max(249).describe('Name of the stream'),
    tenant: tenantAsk,
    key: secret(PAYLOAD.nullable().default(null).describe('Key of the record, as text or base64; none by default')),
    payload: secret(PAYLOAD.nullable().default('').describe('Value of the record, as text or base64; null produces a tombstone')),
    headers: secret(
      z
        .array(z.tuple([z.string().max(65_535), PAYLOAD.nullable()]))
        .max(1000)
        .default([])
        .describe('Headers, as pairs of name and value'),
    ),
    partition: z.int().min(0).nullable().default(null).describe('Partition; by default the key chooses it, as in Kafka (murmur2)'),
  }),
  answers: openObject({ text: z.string(), partition: z.int(), offset: z.int() }),
  http: { method: 'POST', path: '/streams/{name}/records' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
  streamField: 'name',
});
export type ProduceAsk = AskOf<typeof STREAM_PRODUCE>;
export type Produced = AnswerOf<typeof STREAM_PRODUCE>;
