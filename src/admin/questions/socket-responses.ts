import * as z from 'zod';
import { SCHEMA_ACTIONS } from '../../base/stream-intake.js';
import type { Infer } from '../../settings/infer.js';
import { openObject, silentField } from './question.js';

/* The responses to the requests in socket-verbs.ts. Fields that a later server adds pass through to `-o json`. */

const DEFINITION = openObject({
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
});

export const STREAM_LIST = openObject({
  streams: z.array(openObject({ definition: DEFINITION, records: z.number(), bytes: z.number() })),
  silent: silentField,
});

const extent = { partition: z.int(), start: z.number(), end: z.number() };

export const STREAM_PAGE = openObject({
  definition: DEFINITION,
  partitions: z.array(openObject({ ...extent, shard: z.int(), group: z.int(), records: z.number(), bytes: z.number() })),
  silent: silentField,
});

export const STREAM_CHANGE = openObject({
  definition: DEFINITION,
  warnings: z.array(z.string()).default([]),
  silent: silentField,
});

/** Text, or bytes that are not valid text. */
const field = z.union([z.string(), z.strictObject({ base64: z.string() }), z.null()]);

export const RECORDS = openObject({
  partitions: z.array(
    openObject({
      ...extent,
      status: z.enum(['ok', 'out-of-range', 'corrupt']),
      next: z.number(),
      records: z.array(
        openObject({
          offset: z.number(),
          timestampMs: z.number(),
          key: field,
          value: field,
          headers: z.array(openObject({ name: z.string(), value: field })),
        }),
      ),
    }),
  ),
  silent: silentField,
});

export const PLACES = openObject({
  places: z.array(z.tuple([z.int(), z.number()])),
  silent: silentField,
});

export const JOURNAL_STATUS = openObject({
  shards: z.array(
    openObject({
      shard: z.int(),
      state: z.string(),
      commits: z.number(),
      pendingBytes: z.number(),
      corruptEntries: z.number(),
      lanes: z.array(
        openObject({
          lane: z.int(),
          groups: z.array(z.int()),
          segments: z.int(),
          sealed: z.int(),
          quarantined: z.int(),
          bytes: z.number(),
          freeBytes: z.number().nullable(),
          segmentsRemoved: z.int(),
        }),
      ),
    }),
  ),
  silent: silentField,
});

export const MEMBERSHIP = z.object({
  nodeId: z.int(),
  mode: z.enum(['alone', 'waiting', 'member', 'metadata']).describe('`metadata` is the mode of a node that has only the role meta'),
  reason: z.string().describe('Why the node is not a member; empty if it is one, or is the only broker'),
  isForming: z.boolean(),
  level: z.int(),
  levelMax: z.int().describe('The highest feature level of the build that the node runs'),
  isOneBroker: z.boolean(),
  replicas: z.int(),
  nodes: z
    .array(z.object({ id: z.int(), name: z.string(), roles: z.array(z.string()), state: z.string() }))
    .describe('The nodes that have not been removed'),
});

export type StreamDefinition = Infer<typeof DEFINITION>;
export type StreamPage = Infer<typeof STREAM_PAGE>;
export type PartitionRow = StreamPage['partitions'][number];
export type Field = Infer<typeof field>;
export type PartitionPage = Infer<typeof RECORDS>['partitions'][number];
export type PageRecord = PartitionPage['records'][number];
export type JournalStatus = Infer<typeof JOURNAL_STATUS>;
export type Membership = Infer<typeof MEMBERSHIP>;
