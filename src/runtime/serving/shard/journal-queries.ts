import { isOfCopies } from '../../../broker/topics/publish/copies.js';
import type { Lane } from '../../../journal/log/lane.js';
import { partitionKeyOf, partitionOf, streamOf } from '../../../journal/partition-key.js';
import { lanesOf } from '../../../journal/placement.js';
import type { StreamId } from '../../../journal/ports.js';
import type { ShardJournal } from '../../../journal/shard-journal.js';
import type {
  AskedShard,
  JournalReport,
  LaneReport,
  PartitionExtent,
  PartitionName,
  PartitionPlace,
  PartitionSpan,
  StreamCounts,
  StreamSize,
} from './questions.js';

/** Counts the records of these streams, or of all for null. */
function countStreams({ journal }: AskedShard, { streams }: { readonly streams: readonly StreamSize[] | null }): readonly StreamCounts[] {
  return streams === null ? totalsOf(journal) : streams.map((stream) => totalOf(journal, stream));
}

function totalsOf(journal: ShardJournal): StreamCounts[] {
  const totals = new Map<StreamId, Record<keyof StreamCounts, number>>();
  for (const group of journal.groups)
    for (const { key, records, bytes, savedBytes, highWatermark } of group.partitions()) {
      const stream = streamOf(key);
      let total = totals.get(stream);
      if (total === undefined) {
        total = { stream, records: 0, bytes: 0, appended: 0, copyBytes: 0, savedBytes: 0 };
        totals.set(stream, total);
      }
      if (isOfCopies(partitionOf(key))) {
        total.copyBytes += bytes;
        continue;
      }
      total.records += records;
      total.bytes += bytes;
      total.savedBytes += savedBytes;
      total.appended += highWatermark;
    }
  return [...totals.values()];
}

function totalOf(journal: ShardJournal, [stream, partitions]: StreamSize): StreamCounts {
  let [records, bytes, appended] = [0, 0, 0];
  for (let number = 0; number < partitions; number += 1) {
    const partition = journal.find(partitionKeyOf(stream, number));
    if (partition === undefined) continue;
    records += partition.records;
    bytes += partition.bytes;
    appended += partition.highWatermark;
  }
  return { stream, records, bytes, appended, copyBytes: 0 };
}

function extentsOf({ journal }: AskedShard, { stream }: { readonly stream: StreamId }): readonly PartitionExtent[] {
  const extents: PartitionExtent[] = [];
  for (const group of journal.groups)
    for (const { key, logStart: start, highWatermark: end, records, bytes } of group.partitions())
      if (streamOf(key) === stream && !isOfCopies(partitionOf(key)))
        extents.push({ partition: partitionOf(key), start, end, records, bytes });
  return extents;
}

/** The first record of that time or later of each partition; its end where there is none. */
function placesAt(shard: AskedShard, ask: { readonly stream: StreamId; readonly timestampMs: number }): readonly PartitionPlace[] {
  return extentsOf(shard, ask).map(({ partition, end }): PartitionPlace => {
    const found = shard.journal.find(partitionKeyOf(ask.stream, partition))?.offsetForTimestamp(ask.timestampMs);
    return [partition, found?.offset ?? end];
  });
}

function spansOf(
  { journal }: AskedShard,
  { partitions, timestampMs }: { readonly partitions: readonly PartitionName[]; readonly timestampMs: number | null },
): readonly PartitionSpan[] {
  return partitions.map(([stream, partition]) => {
    const log = journal.find(partitionKeyOf(stream, partition));
    if (log === undefined) return [0, 0, 0, 0]; // Nothing was ever written to it.
    const { logStart, highWatermark, stableEnd } = log;
    const found = timestampMs === null ? null : log.offsetForTimestamp(timestampMs);
    return [logStart, highWatermark, found?.offset ?? highWatermark, stableEnd];
  });
}

function reportOf({ journal, shard, shardCount }: AskedShard): JournalReport {
  const { state, closedCommit: commits, pendingBytes, corruptEntries } = journal;
  const numbers = lanesOf(shard, journal.shape, shardCount);
  const lanes = journal.lanes.map((lane, index) => laneReport(lane, numbers.at(index)));
  return { state, commits, pendingBytes, corruptEntries, lanes };
}

/** @param number of its directory. */
function laneReport({ store, groups, foreign, segmentsRemoved }: Lane, number: number | undefined): LaneReport {
  const isMemory = store.kind === 'memory' || number === undefined;
  let [segments, sealed, quarantined, bytes] = [0, 0, 0, 0];
  for (const listing of store.list()) {
    if (listing.isQuarantined) quarantined += 1;
    else {
      segments += 1;
      bytes += foreign.shareOf(listing);
      if (listing.isSealed) sealed += 1;
    }
  }
  return {
    lane: isMemory ? -1 : number,
    groups: groups.map(({ id }) => id),
    segments,
    sealed,
    quarantined,
    bytes,
    freeBytes: isMemory ? null : store.freeBytes(),
    segmentsRemoved,
  };
}

export const JOURNAL_QUERIES = [
  { name: 'totals', on: 'lanes', isRepeatable: true, run: countStreams },
  { name: 'partitions', on: 'lanes', isRepeatable: true, run: extentsOf },
  { name: 'seek', on: 'lanes', isRepeatable: true, run: placesAt },
  { name: 'spans', on: 'lanes', isRepeatable: true, run: spansOf },
  { name: 'journal', on: 'lanes', isRepeatable: true, run: reportOf },
] as const;
