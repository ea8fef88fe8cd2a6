import * as z from 'zod';
import { LOCAL_RETENTION_BYTES_DEFAULT, LOCAL_RETENTION_TIME_DEFAULT } from '../base/local-retention.js';
import { defaultSizeLimitOf, SIZE_LIMIT_DEFAULT } from '../base/size-limit.js';
import { SCHEMA_ACTION_DEFAULT, SCHEMA_ACTIONS } from '../base/stream-intake.js';
import { STREAM_PRIORITY_MAX } from '../base/stream-priority.js';
import { count, DAY, duration, MIB, SECOND, size, sizeLimit } from './forms.js';
import type { Infer } from './infer.js';
import { formatSize } from './units.js';

/* Settings of the journal, and of the streams in it. Durations are milliseconds, sizes bytes. */

const TIB = 2 ** 40;
export const PARTITIONS_MAX = 100_000;
export const PARTITIONS_DEFAULT = 16;

/** Each change of a stream, and each request about all topics, takes time in proportion to these. */
export type StreamLimits = Pick<JournalSettings, 'streams_max' | 'partitions_max'>;
export const STREAM_LIMITS_DEFAULT = { streams_max: 20_000, partitions_max: 200_000 };

export const COMPRESSION_TYPES = ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
export const RETENTION_TIME_DEFAULT = 7 * DAY;
const YEARS_100 = 36_500 * DAY;

export const JOURNAL_SCHEMA = z.strictObject({
  groups: count(
    128,
    1,
    1024,
    'Log groups that partitions are spread over, which is the most shards that can write the log; fixed when data_path is created',
  ),
  replicas: count(3, 1, 5, 'Copies of each message when a cluster forms; robust-ctl cluster replicas changes the number later'),
  streams_max: count(
    STREAM_LIMITS_DEFAULT.streams_max,
    1,
    100_000,
    'Maximum number of streams, of all tenants together, that clients and commands can create',
  ),
  partitions_max: count(
    STREAM_LIMITS_DEFAULT.partitions_max,
    1,
    1_000_000,
    'Maximum number of partitions, of all streams together, that clients and commands can create',
  ),
  segment_bytes: size(128 * MIB, MIB, 1024 * MIB, 'Size at which a segment file is closed'),
  segment_age: duration(DAY, SECOND, YEARS_100, 'Age at which a segment file is closed'),
  interval_flush: duration(10, 1, 60 * SECOND, 'Interval at which streams with flush = "interval" are flushed and delivered'),
  flush_deadline: duration(
    10 * SECOND,
    100,
    3600 * SECOND,
    'Longest wait for the disk; after it the disk counts as failed and the broker exits',
  ),
  pending_bytes_max: size(64 * MIB, MIB, 2 ** 31 - 1, 'Bytes per shard that may wait for the disk before publishers are paused'),
  tail_bytes: size(32 * MIB, MIB, 2 ** 31 - 1, 'Cache of each shard for the latest records'),
  cache_bytes: size(8 * MIB, MIB, 2 ** 31 - 1, 'Cache of each shard for older records'),
  free_space_min: size(64 * MIB, 0, TIB, 'Free disk space below which publishes are refused'),
  compression_rate: size(
    8 * MIB,
    0,
    TIB,
    'Bytes per second that each shard reads to compress closed segments; 0: stored records are not compressed',
  ),
  scrub_rate: size(4 * MIB, 0, TIB, 'Bytes per second that the node reads to check its stored data for damage; 0: no scrub'),
  scrub_interval: duration(DAY, SECOND, YEARS_100, 'Pause between two passes of the scrub'),
  unsafe_ack_before_flush: z
    .boolean()
    .default(false)
    .describe('Acknowledge messages before they are on the disk; a crash loses them. For tests only'),
});
export type JournalSettings = Infer<typeof JOURNAL_SCHEMA>;

const stream = z.strictObject({
  name: z
    .string()
    .regex(/^[A-Za-z0-9._-]{1,249}$/, 'must be letters, digits, . _ - (at most 249)')
    .describe('Name of the stream'),
  filters: z.array(z.string().min(1).max(65_535)).default([]).describe('Topic filters whose messages go to this stream'),
  priority: count(
    0,
    -STREAM_PRIORITY_MAX,
    STREAM_PRIORITY_MAX,
    'If the filters of several streams match a topic, the highest priority gets the message; their priorities must differ',
  ),
  key: z
    .string()
    .max(1024)
    .default('{topic}')
    .describe('Record key, made of text, {topic} and {level:N}; records with the same key stay in order'),
  partitions: count(PARTITIONS_DEFAULT, 1, PARTITIONS_MAX, 'Number of partitions; it can grow but not shrink'),
  storage: z.enum(['lmdb', 'memory']).default('lmdb').describe('Where records are stored; memory is lost when the process ends'),
  flush: z
    .enum(['commit', 'interval', 'none'])
    .default('commit')
    .describe(
      'When a publish is acknowledged; commit: when it is flushed to the disk, interval: when it is appended, none: for storage = "memory"',
    ),
  retention_time: duration(RETENTION_TIME_DEFAULT, 0, YEARS_100, 'Age at which records are deleted; 0: never'),
  retention_bytes: sizeLimit(
    SIZE_LIMIT_DEFAULT,
    1024 * TIB,
    'Size of a partition above which its oldest records are deleted; 0: no limit. The default is 1GiB in memory, and for the stream mqtt without retention_time and tier',
  ),
  retention_records: count(0, 0, 2 ** 50, 'Records of a partition above which the oldest are deleted; 0: no limit'),
  compact: z.boolean().default(false).describe('Keep only the last record of each key (log compaction)'),
  tombstone_time: duration(DAY, 0, YEARS_100, 'Time that a compacted stream keeps a tombstone, a record without value'),
  compression: z
    .enum(COMPRESSION_TYPES)
    .optional()
    .describe(
      "Codec of stored records, which is Kafka's compression.type; by default producer: a producer's own, or else gzip in closed segments",
    ),
  qos0: z.boolean().default(true).describe('Store QoS 0 publishes too'),
  tier: z
    .enum(['off', 'behind', 'direct'])
    .default('off')
    .describe('Whether records go to the remote store; behind: after their commit, direct: before it'),
  local_retention_time: duration(
    LOCAL_RETENTION_TIME_DEFAULT,
    0,
    YEARS_100,
    'With a tier, age at which uploaded records leave the local disk; 0: no limit',
  ),
  local_retention_bytes: size(
    LOCAL_RETENTION_BYTES_DEFAULT,
    0,
    1024 * TIB,
    'With a tier, local size of a partition above which uploaded records leave the local disk; 0: no limit',
  ),
  store_origin: z.boolean().default(false).describe('Store the client identifier, user name and address of the publisher with each record'),
  schema_subject: z.string().max(255).default('').describe('Subject of the schema that new messages are checked against; empty: none'),
  schema_message: z.string().max(255).default('').describe('With a Protobuf schema, the name of the message; empty: the first one'),
  schema_action: z
    .enum(SCHEMA_ACTIONS)
    .default(SCHEMA_ACTION_DEFAULT)
    .describe('What happens to a message that does not match the schema; divert stores it in the stream invalid.NAME'),
});
export type StreamSettings = Infer<typeof stream>;

/** Whether the fields of an entry in a file leave the built-in stream `mqtt` its default size limit. */
export function keepsCatchAllSize(given: Readonly<Record<string, unknown>>): boolean {
  const { name, retention_bytes: bytes, retention_time: time, tier = 'off' } = given;
  return name === 'mqtt' && bytes === undefined && time === undefined && tier === 'off';
}

function withDefaultSize(given: Readonly<Record<string, unknown>>): unknown {
  if (typeof given !== 'object' || given === null || given.retention_bytes !== undefined) return given;
  const bytes = keepsCatchAllSize(given) ? SIZE_LIMIT_DEFAULT : defaultSizeLimitOf(given.storage === 'memory' ? 'memory' : 'lmdb');
  return bytes === 0 ? given : { ...given, retention_bytes: bytes };
}

/** What one stream may say: also what a command may. */
export const STREAM_SCHEMA: z.ZodType<StreamSettings, Readonly<Record<string, unknown>>> = z.preprocess(withDefaultSize, stream);

/** Its fields, each with its default. */
export const STREAM_FIELDS = stream.shape;

/** What may change of a stream that is there. What is not said stays. */
export type StreamChanges = { readonly [K in Exclude<keyof StreamSettings, 'name' | 'storage'>]?: StreamSettings[K] | undefined };

const { name: _name, storage: _storage, ...changeable } = stream.shape;

export const STREAM_CHANGES_SCHEMA: z.ZodType<StreamChanges> = z.strictObject(
  Object.fromEntries(Object.entries(changeable).map(([name, field]) => [name, z.optional(withoutDefault(field))])),
);

export function withoutDefault(field: z.ZodType): z.ZodType {
  return field instanceof z.ZodDefault ? (field.unwrap() as z.ZodType) : field;
}

/** What each value may be alone, but not together. */
export function faultsOfStream({ flush, storage, compact, key, tier }: StreamSettings): string[] {
  const faults: string[] = [];
  if (storage === 'memory' && flush === 'commit') faults.push('storage = "memory" has nothing to flush: write flush = "none"');
  if (storage === 'lmdb' && flush === 'none') faults.push('flush = "none" needs storage = "memory"');
  if (compact && !/\{/.test(key))
    faults.push('compact = true with a constant key would keep only one record: put {topic} or {level:N} in key');
  if (tier !== 'off' && storage === 'memory') faults.push('a stream in memory cannot be tiered');
  if (tier !== 'off' && compact) faults.push('a stream cannot be both compacted and tiered');
  return faults;
}

/** A warning if a tiered stream's size limit deletes records before they would leave the local disk; otherwise null. */
export function doubtOfTier(retentionBytes: number, localBytes: number): string | null {
  if (retentionBytes === 0 || (localBytes !== 0 && retentionBytes > localBytes)) return null;
  return (
    `the stream still deletes records above ${formatSize(retentionBytes)} per partition, also from the remote store; ` +
    'to keep more than the local disk does, raise its retention bytes or set them to 0'
  );
}

export const STREAMS_SCHEMA = z
  .array(STREAM_SCHEMA)
  .max(10_000)
  .default([])
  .describe('Streams that are created at startup, and their topic filters');
