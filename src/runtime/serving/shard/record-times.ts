import { isOfTheDisk } from '../../../broker/streams/committed-reader.js';
import type { Partition } from '../../../journal/log/partition.js';
import { partitionKeyOf } from '../../../journal/partition-key.js';
import type { Offset } from '../../../journal/ports.js';
import type { AskedShard } from './questions.js';

/** One request inflates at most this many batches. Further records get the time of the newest one in their batch. */
const MERGED_READS_MAX = 256;

/** @param places three numbers for each record: stream, partition and offset. @returns their times; NaN for those of other shards. */
function recordTimes({ journal }: AskedShard, { places }: { readonly places: Float64Array }): Float64Array {
  let readsLeft = MERGED_READS_MAX;
  return Float64Array.from({ length: places.length / 3 }, (_, at) => {
    const partition = journal.find(partitionKeyOf(places[3 * at], places[3 * at + 1]));
    if (partition === undefined) return Number.NaN;
    const offset = Math.max(places[3 * at + 2], partition.logStart);
    const isMerged = offset >= partition.localStart && (partition.sealed.find(({ end }) => end > offset)?.savedBytes ?? 0) > 0;
    if (isMerged) readsLeft -= 1;
    return (isMerged && readsLeft >= 0 ? mergedTimeAt(partition, offset) : null) ?? batchTimeAt(partition, offset) ?? Number.NaN;
  });
}

/** The records of a merged batch may have come hours apart. @returns null unless such a batch has the record, and can be read. */
function mergedTimeAt(partition: Partition, offset: Offset): number | null {
  let timeMs: number | null = null;
  try {
    partition.read(offset, 1, (batch) => {
      if (batch.isMerged && batch.seekOffset(offset)) timeMs = batch.timestamp;
      return false;
    });
  } catch (error) {
    if (!isOfTheDisk(error)) throw error;
  }
  return timeMs;
}

/**
 * The newest timestamp in the first batch at or after the offset. It comes from the index, so no record is read or decompressed.
 * @returns null if there is no such batch, or its index cannot be read.
 */
export function batchTimeAt(partition: Partition, wanted: Offset): number | null {
  const offset = Math.max(wanted, partition.logStart);
  const { remote } = partition;
  // The manifest has only the newest timestamp of a part.
  if (remote !== null && offset < partition.localStart) return remote.parts.at(remote.placeOf(offset))?.maxTimestamp ?? null;
  let timeMs: number | null = null;
  for (const { segment, first, end } of partition.sealed) {
    if (end <= offset) continue;
    try {
      partition.group.sealedRows(segment, partition.key, Math.max(offset, first), (_base, _end, _entry, maxTimestamp) => {
        timeMs = maxTimestamp;
        return false;
      });
    } catch (error) {
      if (!isOfTheDisk(error)) throw error;
    }
    return timeMs;
  }
  for (const rows of partition.unsealed) {
    const row = rows.rowAfter(offset);
    if (row < rows.length) return rows.maxTimestamps.get(row);
  }
  return null;
}

export const RECORD_TIME_QUERIES = [{ name: 'record-times', on: 'lanes', isRepeatable: true, run: recordTimes }] as const;
