import { NOT_LOADED, unlessBusy } from '../../storage/ports.js';
import type { BatchPlace } from '../../wire/batch-places.js';
import { BatchView } from '../batch/batch-view.js';
import { eachRecord } from '../batch/each-record.js';
import { isReference, rangeOf } from '../direct/reference.js';
import type { EntryPlace } from '../keeper.js';
import { restOf } from '../merging/batch-rest.js';
import { readSequences } from '../merging/merged-blocks.js';
import { isMemoryGroup } from '../placement.js';
import type { FileBatchVisitor, Offset, ReadStatus } from '../ports.js';
import type { BatchVisitor } from '../remote/remote-reader.js';
import { storedChecksumOf } from './entry.js';
import { FileBatchFinder } from './file-batches.js';
import type { Partition } from './partition.js';
import { SequenceRuns } from './sequence-runs.js';
import { linkAfter, resolveLink } from './value-links.js';

/* Reads a partition by offset or by time. Records below its local start come from the remote store, and the others from its entries. */

/** More are short, and lie together: the system reads on by itself. */
const PREFETCH_ENTRIES_MAX = 256;
/** A reader that waits for a direct batch has this many of its next ones loaded too, or this many bytes. */
const AHEAD_REFERENCES = 32;
const AHEAD_BYTES = 4 * 2 ** 20;
const view = new BatchView();
const runs = new SequenceRuns();

export interface TimedOffset {
  readonly offset: Offset;
  readonly timestampMs: number;
}

/** See `PartitionLog.read`. */
export function readPartition(
  partition: Partition,
  offset: Offset,
  bytesMax: number,
  visit: BatchVisitor,
  places?: BatchPlace[],
  visitInFile?: FileBatchVisitor,
): ReadStatus {
  if (offset < partition.logStart || offset > partition.highWatermark) return 'out-of-range';
  let rest = bytesMax;
  let next = Math.max(offset, partition.localStart);
  const take: BatchVisitor = (batch, sequences) => {
    rest -= batch.byteLength;
    next = Math.max(next, batch.lastOffset + 1);
    return visit(batch, sequences) && rest > 0;
  };
  if (!readRemote(partition, offset, partition.localStart, bytesMax, take)) return 'ok';
  const { group, key } = partition;
  let status: ReadStatus = 'ok';
  let [entryBefore, to] = [0, 0];
  const files = visitInFile === undefined ? null : new FileBatchFinder(partition, offset);
  const isWhole = eachRow(partition, next, (segment, baseOffset, end, entry) => {
    // Only the first batch of a read may begin with records that its reader has got already.
    const isRepeating = baseOffset < next && rest < bytesMax;
    const inFile = files === null || isRepeating || entry === entryBefore ? null : files.find(segment, entry, baseOffset, end);
    if (inFile !== null) {
      rest -= inFile.byteLength;
      return visitInFile?.(inFile) === true && rest > 0;
    }
    const bytes = group.entryAt(segment, entry);
    const at = bytes === null ? -1 : group.findBatch(bytes, key, baseOffset, entry === entryBefore ? to : undefined);
    if (bytes === null || at < 0) {
      status = 'corrupt';
      return false;
    }
    entryBefore = entry;
    to = at + group.foundLength;
    readSequences(bytes, to, group.foundSequence, runs);
    if (places !== undefined && !isRepeating && !isMemoryGroup(group.id) && !isReference(bytes, at))
      places.push({ segment, group: group.id, index: entry, checksum: storedChecksumOf(bytes), at, length: to - at });
    show(partition, bytes, at, to);
    const link = linkAfter(bytes, to);
    if (link !== null && !resolveLink(group.segments, segment, link, view)) {
      status = 'corrupt';
      return false;
    }
    return isRepeating ? take(...restOf(view, runs, next)) : take(view, runs);
  });
  return isWhole ? status : 'corrupt';
}

/** Puts a stored batch into `view`, or the batch that it refers to. @throws NOT_LOADED. */
function show(partition: Partition, bytes: Uint8Array, from: number, to: number): void {
  view.reset(bytes, from, to);
  if (!isReference(bytes, from)) return;
  const batch = partition.group.remoteReader.resolve(bytes, from, to, 'now');
  if (batch === null) {
    loadReferred(partition, view.lastOffset + 1);
    throw NOT_LOADED;
  }
  view.reset(batch, 0, batch.length);
}

/** Begins to load the batches of the next references from an offset on. Each is in another object, so one after another would be slow. */
export function loadReferred(partition: Partition, offset: Offset): void {
  const { group, key } = partition;
  let rows = 0;
  let rest = AHEAD_BYTES;
  const load = (segment: number, baseOffset: Offset, _end: Offset, entry: number): boolean => {
    const bytes = group.entryAt(segment, entry);
    const at = bytes === null ? -1 : group.findBatch(bytes, key, baseOffset);
    if (bytes === null || at < 0 || !isReference(bytes, at)) return false;
    group.remoteReader.resolve(bytes, at, at + group.foundLength, 'ahead');
    rest -= rangeOf(bytes, at, at + group.foundLength).length;
    rows += 1;
    return rows < AHEAD_REFERENCES && rest > 0;
  };
  unlessBusy(() => eachRow(partition, offset, load), false);
}

/** Brings local entries into memory. Remote pages are loaded by the read that misses them. */
export function prefetchPartition(partition: Partition, offset: Offset, bytesMax: number): Promise<void> {
  const { id: group, segments } = partition.group;
  return segments.prefetch(() => {
    const wanted: EntryPlace[] = [];
    const end = offset + (bytesMax * partition.localRecords) / partition.localBytes; // If they are of average length.
    if (end < partition.localStart) return wanted;
    eachRow(partition, Math.max(offset, partition.localStart), (segment, _baseOffset, rowEnd, index) => {
      if (wanted.at(-1)?.index !== index) wanted.push({ segment, group, index });
      return rowEnd < end && wanted.length < PREFETCH_ENTRIES_MAX;
    });
    return wanted;
  });
}

/** See `PartitionLog.offsetForTimestamp`. */
export function findByTime(partition: Partition, timestampMs: number): TimedOffset | null {
  const { group, key, logStart, localStart } = partition;
  let found: TimedOffset | null = null;
  const search = (batch: BatchView): boolean => {
    if (batch.maxTimestamp >= 0 && batch.maxTimestamp < timestampMs) return true;
    eachRecord(batch, () => {
      if (batch.timestamp >= timestampMs && batch.offset >= logStart) found = { offset: batch.offset, timestampMs: batch.timestamp };
      return found === null;
    });
    return found === null;
  };
  for (const part of partition.remote?.parts ?? []) {
    if (part.first >= localStart) break;
    if (part.end > logStart && part.maxTimestamp >= timestampMs && !group.remoteReader.readSince(part, logStart, timestampMs, search))
      return found;
  }
  let from = Math.max(logStart, localStart);
  for (const part of partition.sealed) {
    if (part.maxTimestamp >= timestampMs) break;
    from = Math.max(from, part.end);
  }
  eachRow(partition, from, (segment, baseOffset, _end, entry, maxTimestamp) => {
    if (maxTimestamp < timestampMs) return true;
    const bytes = group.entryAt(segment, entry);
    const at = bytes === null ? -1 : group.findBatch(bytes, key, baseOffset);
    if (bytes === null || at < 0) return true;
    show(partition, bytes, at, at + group.foundLength);
    return search(view);
  });
  return found;
}

/** See `PartitionLog.offsetAfterDamage`. */
export function findAfterDamage(partition: Partition, offset: Offset): Offset {
  let after = partition.sealed.find(({ end }) => end > offset)?.end ?? partition.highWatermark;
  const takeFirst = (_segment: number, _baseOffset: Offset, end: Offset): boolean => {
    after = end;
    return false;
  };
  unlessBusy(() => eachRow(partition, offset, takeFirst), false);
  return Math.max(after, offset + 1);
}

/** Visits the remote batches from the one with `offset` to before `end`. @returns false if the visitor ended it. @throws NOT_LOADED. */
function readRemote({ remote, group }: Partition, offset: Offset, end: Offset, aheadBytes: number, visit: BatchVisitor): boolean {
  if (remote === null || offset >= end) return true;
  let goesOn = true;
  const take: BatchVisitor = (batch, sequences) => {
    const isLast = batch.lastOffset + 1 >= end;
    if (batch.baseOffset < end) goesOn = visit(batch, sequences);
    return goesOn && !isLast;
  };
  const { parts } = remote;
  for (let at = remote.placeOf(offset); at < parts.length && parts[at].first < end; at += 1)
    if (!group.remoteReader.read(parts[at], parts.at(at + 1), offset, aheadBytes, take)) break;
  return goesOn;
}

/** Visits the rows of the local batches that end after the offset. @returns false if a segment could not be read. */
function eachRow(
  { sealed, unsealed, group, key }: Partition,
  offset: Offset,
  visit: (segment: number, baseOffset: Offset, end: Offset, entry: number, maxTimestamp: number) => boolean,
): boolean {
  for (const part of sealed) {
    if (part.end <= offset) continue;
    const goesOn = group.sealedRows(part.segment, key, Math.max(offset, part.first), (baseOffset, end, entry, maxTimestamp) =>
      visit(part.segment, baseOffset, end, entry, maxTimestamp),
    );
    if (goesOn === 'corrupt') return false;
    if (!goesOn) return true;
  }
  for (const rows of unsealed)
    for (let row = rows.rowAfter(offset); row < rows.length; row += 1)
      if (!visit(rows.segment, rows.baseOffsets.get(row), rows.ends.get(row), rows.entries.get(row), rows.maxTimestamps.get(row)))
        return true;
  return true;
}
