import { matchesFilter } from '../../../base/filter-match.js';
import { plainName, tenantOf } from '../../../base/tenant-names.js';
import type { GroupLog, RecordBatch, SequenceIndex } from '../../../journal/ports.js';
import type { ShardLimits } from '../limits.js';
import { topicOf } from '../messages/record.js';
import { levelHash } from '../routes/level-hash.js';
import type { ShapedFilters } from '../routes/shaped-filters.js';
import { filterOfShape, isShape } from './filter-shapes.js';

/*
  The index of a filter has the filter as its key, whether the log group watches the filter itself or its shape. While a shard does not
  know who has subscribed, a shape indexes every topic that fits it, so publishers could create any number of indexes. Beyond a limit,
  further filters therefore share buckets, and their readers skip the records of the others. These keys are stored (format 19):

    <filter>                    the records that match the filter
    ++bucket/<tenant>/<n>       the records of all filters of the tenant that hash to n, and had no index of their own
    ++buckets                   never has records; it says that the log group has used buckets
*/

const BUCKETS = 8192;
/** A shape creates no index with a longer key, so that the limit on indexes also limits their memory. */
const KEY_LENGTH_MAX = 256;
export const BUCKETS_MARK = '++buckets';
const BUCKET_PREFIX = '++bucket/';
const NO_INDEXES: readonly SequenceIndex[] = [];

export function isBucket(key: string): boolean {
  return key.startsWith(BUCKET_PREFIX);
}

export function hasBuckets(log: GroupLog): boolean {
  return log.index(BUCKETS_MARK) !== undefined;
}

/** Every filter that a session has gets its own index, so the setting limits only the others. With 0, all filters of shapes share. */
export function indexesMaxOf({ filterIndexesMax }: ShardLimits, shaped: ShapedFilters): number {
  return filterIndexesMax === 0 ? 0 : filterIndexesMax + shaped.size;
}

/**
 * Opens the indexes that get the records of a topic, each once.
 * @param names the filters and shapes that match the topic, and that the log group watches.
 */
export function openIndexes(log: GroupLog, names: readonly string[], routing: string, indexesMax: number): readonly SequenceIndex[] {
  const indexes: SequenceIndex[] = [];
  for (const name of names) {
    const filter = isShape(name) ? filterOfShape(name, routing) : name;
    const hasRoom = log.indexCount < indexesMax && filter.length <= KEY_LENGTH_MAX;
    const isShared = !hasRoom && log.index(filter) === undefined && !names.includes(filter);
    if (isShared) log.openIndex(BUCKETS_MARK);
    const index = log.openIndex(isShared ? bucketOf(filter) : filter);
    if (!indexes.includes(index)) indexes.push(index);
  }
  return indexes;
}

/** Returns the indexes that may have records of the filter. */
export function indexesOf(log: GroupLog, filter: string): readonly SequenceIndex[] {
  if (log.indexCount === 0) return NO_INDEXES;
  const own = log.index(filter);
  const bucket = bucketIn(log, filter);
  if (bucket === undefined) return own === undefined ? NO_INDEXES : [own];
  return own === undefined ? [bucket] : [own, bucket];
}

/** Returns a test that tells the records of these filters from others in their buckets, or null if they have no buckets. */
export function recordTestOf(log: GroupLog, filters: readonly (readonly [string, unknown])[]): ((batch: RecordBatch) => boolean) | null {
  if (!filters.some(([filter]) => bucketIn(log, filter) !== undefined)) return null;
  const plain = filters.map(([filter]) => plainName(filter));
  return (batch) => {
    const topic = Buffer.from(topicOf(batch) ?? []).toString();
    return plain.some((filter) => matchesFilter(filter, topic));
  };
}

function bucketIn(log: GroupLog, filter: string): SequenceIndex | undefined {
  return hasBuckets(log) ? log.index(bucketOf(filter)) : undefined;
}

/** Records do not name their tenant, so tenants must not share a bucket. */
export function bucketOf(filter: string): string {
  return `${BUCKET_PREFIX}${tenantOf(filter)}/${(levelHash(filter, 0, filter.length, 0) >>> 0) % BUCKETS}`;
}
