import { endMarker } from '../batch/end-marker.js';
import type { Group } from '../log/group.js';
import { WHOLE_TABLE } from '../log/partition.js';
import type { Offset, PartitionKey } from '../ports.js';
import type { GroupCheckpoint, PartitionCheckpoint } from './group-checkpoint.js';

export interface RestoredSpan {
  readonly start: Offset;
  readonly end: Offset;
  readonly records: number;
  readonly bytes: number;
  /** The timestamp of the newest record; 0 if there is none. */
  readonly maxTimestamp: number;
}

/** The offsets that each partition of the checkpoint gets back. */
export function spansOf({ objects, partitions }: GroupCheckpoint): Map<PartitionKey, RestoredSpan> {
  const spans = new Map<PartitionKey, RestoredSpan>();
  for (const { key, logStart } of partitions) spans.set(key, { start: logStart, end: logStart, records: 0, bytes: 0, maxTimestamp: 0 });
  for (const part of objects.flatMap(({ parts }) => parts).sort((a, b) => a.first - b.first)) {
    const span = spans.get(part.key);
    if (span === undefined || part.end <= span.start) continue;
    const start = span.bytes === 0 ? Math.max(span.start, part.first) : span.start;
    spans.set(part.key, {
      start,
      end: part.end,
      records: span.records + Math.min(part.records, part.end - start),
      bytes: span.bytes + part.bytes,
      maxTimestamp: Math.max(span.maxTimestamp, part.maxTimestamp),
    });
  }
  return spans;
}

/**
 * Writes a checkpoint into a log group that has nothing yet, and yields the items of each step. The caller commits, between steps too, and
 * opens the journal again before it uses it.
 * The group gets no folder: it chooses a new one, and so never takes the old cluster's other objects for its own orphans.
 * @param checkpoint each of its parts belongs to one of its partitions.
 */
export function* seedGroup(group: Group, checkpoint: GroupCheckpoint): Generator<number> {
  for (const object of checkpoint.objects) {
    group.manifest.add(object, object.uploadedMs, object.parts);
    group.records.skipTo(object.endSequence);
    yield object.parts.length;
  }
  const spans = spansOf(checkpoint);
  for (const partition of checkpoint.partitions) {
    const span = spans.get(partition.key);
    if (span !== undefined) seedPartition(group, partition, span);
    yield 1 + partition.aborted.length;
  }
  for (const { table, key, value } of checkpoint.rows) {
    group.table(table).put(key, value);
    yield 1;
  }
}

function seedPartition(group: Group, { key, hasWholeBatches, aborted }: PartitionCheckpoint, { start, end }: RestoredSpan): void {
  const partition = group.partitionFor(key);
  partition.highWatermark = end;
  partition.nextOffset = end;
  if (group.manifest.logs.has(key)) group.manifest.setLocalStart(key, end);
  if (hasWholeBatches) group.table(WHOLE_TABLE).put(String(key), new Uint8Array(0));
  for (const { producerId, first, last } of aborted.toSorted((a, b) => a.last - b.last)) {
    if (first >= end || last < start) continue;
    partition.transactions.begin(producerId, 0);
    partition.transactions.wrote(producerId, first, false);
    // A marker that was not uploaded is written again, because its old offset will be another record's.
    const marker = last < end ? null : endMarker(producerId, 0, false, group.nowMs);
    partition.transactions.end(producerId, marker === null ? last : partition.appendBatch(marker, 0, marker.length, 1).baseOffset, false);
  }
  group.truncate(key, start);
}
