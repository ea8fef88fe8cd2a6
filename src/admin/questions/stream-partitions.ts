import * as z from 'zod';
import { SCHEMA_ACTIONS } from '../../base/stream-intake.js';
import type { Infer } from '../../settings/infer.js';
import { isTopicFilter } from '../../settings/topic-filters.js';
import { type AnswerOf, defineQuestion, openObject, silentField, tenantAsk } from './question.js';

/* A stream partition by partition, with whole records: what `stream describe`, `stream tail` and `stream export` need. */

/** The most partitions in one `stream-read`. */
export const PLACES_MAX = 500;

/** A stream as the catalogue stores it. */
export const STREAM_DEFINITION = openObject({
  id: z.int(),
  tenant: z.string(),
  name: z.string(),
  partitions: z.int(),
  storage: z.string(),
  settings: openObject({
    flush: z.string(),
    retention: openObject({ timeMs: z.number(), bytes: z.number(), records: z.number() }),
    isCompacted: z.boolean(),
    tombstoneMs: z.number(),
    tier: openObject({ mode: z.string(), localTimeMs: z.number(), localBytes: z.number() }).optional(),
  }),
  filters: z.array(z.string()),
  priority: z.int().optional(),
  key: z.string(),
  takesQos0: z.boolean(),
  intake: openObject({
    storesOrigin: z.boolean(),
    binding: openObject({ subject: z.string(), message: z.string().nullable(), action: z.enum(SCHEMA_ACTIONS) }).nullable(),
  }).optional(),
  origin: z.string(),
  topicConfigs: z.array(openObject({ name: z.string(), value: z.string() })).optional(),
});
export type StreamDefinition = Infer<typeof STREAM_DEFINITION>;

export const streamAsk = { name: z.string().min(1).max(249).describe('Name of the stream'), tenant: tenantAsk };

const whole = z.int().min(0);
const id = whole.optional().describe('Id of the stream; the request is refused if the stream was deleted and created again');
const extent = { partition: z.int(), start: z.number(), end: z.number() };

export const STREAM_DESCRIBE = defineQuestion({
  name: 'stream-describe',
  summary: 'Shows the stored definition of a stream, and all its partitions',
  asks: z.strictObject(streamAsk),
  answers: openObject({
    definition: STREAM_DEFINITION,
    partitions: z.array(openObject({ ...extent, shard: z.int(), group: z.int(), records: z.number(), bytes: z.number() })),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/streams/{name}/partitions' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
  streamField: 'name',
});
export type StreamPage = AnswerOf<typeof STREAM_DESCRIBE>;
export type PartitionRow = StreamPage['partitions'][number];

/** Text, or bytes that are not valid text. */
const field = z.union([z.string(), z.strictObject({ base64: z.string() }), z.null()]);
export type Field = Infer<typeof field>;

const pageRecord = openObject({
  offset: z.number(),
  timestampMs: z.number(),
  key: field,
  value: field,
  headers: z.array(openObject({ name: z.string(), value: field })),
});
export type PageRecord = Infer<typeof pageRecord>;

const partitionPage = openObject({
  ...extent,
  status: z.enum(['ok', 'out-of-range', 'corrupt']),
  next: z.number(),
  records: z.array(pageRecord),
});
export type PartitionPage = Infer<typeof partitionPage>;

export const topicFilterAsk = z
  .string()
  .max(65_535)
  .refine(isTopicFilter, 'must be an MQTT topic filter: + and # are whole levels, and # is the last one')
  .describe('Only records whose MQTT topic matches this filter');

export const STREAM_READ = defineQuestion({
  name: 'stream-read',
  summary: 'Reads about 500 kB of records from given offsets, without truncating or decoding them',
  asks: z.strictObject({
    ...streamAsk,
    id,
    from: z
      .array(z.tuple([whole, whole]))
      .max(PLACES_MAX)
      .describe('Pairs of partition and offset; in a URL as JSON, such as [[0,1200],[1,0]]'),
    filter: topicFilterAsk.optional(),
    key: z.string().optional().describe('Only records with this key'),
    search: z.string().optional().describe('Only records that contain this text'),
  }),
  answers: openObject({ partitions: z.array(partitionPage), silent: silentField }),
  http: { method: 'GET', path: '/streams/{name}/stored-records' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
  streamField: 'name',
});

export const STREAM_SEEK = defineQuestion({
  name: 'stream-seek',
  summary: 'Finds the offset of each partition at a time',
  asks: z.strictObject({ ...streamAsk, id, timestampMs: z.number().describe('Milliseconds since the epoch') }),
  answers: openObject({
    places: z.array(z.tuple([z.int(), z.number()])).describe('Pairs of partition and offset'),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/streams/{name}/offsets' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
  streamField: 'name',
});
