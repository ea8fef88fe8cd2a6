import { isNotLoaded, NOT_LOADED } from '../../storage/ports.js';
import { BatchView } from '../batch/batch-view.js';
import { CODEC } from '../batch/layout.js';
import { isReference } from '../direct/reference.js';
import type { EntryPlace } from '../keeper.js';
import { MergedEntry } from '../merging/merged-entry.js';
import type { PartitionKey, RecordVisitor, Sequence } from '../ports.js';
import type { FoundBatch } from '../remote/remote-reader.js';
import { ENTRY_HEAD_BYTES, hasMergedBatches } from './entry.js';
import type { Group } from './group.js';
import type { InflatedBatches } from './inflated-batches.js';
import { loadReferred } from './partition-reader.js';
import { BlockFinder, type EntryLocation } from './records.js';

/** A reader that waits for an evicted record also has this many of its next ones loaded. */
const LOADED_AHEAD = 16;

/** Reads the records of one group by their sequences: from its entries, its kept records, or the remote store. */
export class SequenceReader {
  readonly #group: Group;
  readonly #inflated: InflatedBatches;
  readonly #finder = new BlockFinder();
  readonly #view = new BatchView();
  readonly #location: EntryLocation = { segment: 0, index: 0, first: 0, end: 0 };

  constructor(group: Group, inflated: InflatedBatches) {
    this.#group = group;
    this.#inflated = inflated;
  }

  /** See `GroupLog.readRecords`. @param isLocal evicted records are skipped. */
  read(sequences: Float64Array, from: number, to: number, bytesMax: number, visit: RecordVisitor, isLocal: boolean): number {
    const group = this.#group;
    const location = this.#location;
    const finder = this.#finder;
    let view = this.#view;
    let entry: Uint8Array | null = null;
    let entryEnd = 0;
    let merged: MergedEntry | null = null;
    let searchFrom = 0;
    let key: PartitionKey = 0;
    let firstSequence = 0;
    let blockEnd = 0;
    let isInflated = false;
    const hasKept = group.kept.count > 0;
    let rest = bytesMax;
    let inflatedBytes = 0; // They end the call before the next batch: what is inflated is worth reading.
    for (let i = from; i < to; i += 1) {
      const sequence = sequences[i];
      const kept = hasKept ? group.kept.read(sequence) : null;
      if (kept !== null) {
        if (rest <= 0) return i - from;
        rest -= kept.batch.byteLength;
        if (!visit(sequence, kept.partition, kept.batch)) return i - from + 1;
        continue;
      }
      if (sequence >= blockEnd) {
        if (sequence >= entryEnd) {
          if (rest <= 0) return i - from;
          const isLocated = this.#locate(sequence, location);
          entryEnd = isLocated ? location.end : 0;
          entry = isLocated ? group.entryAt(location.segment, location.index) : null;
          merged = entry !== null && hasMergedBatches(entry) ? new MergedEntry(entry) : null;
          searchFrom = ENTRY_HEAD_BYTES;
        }
        if (inflatedBytes > bytesMax) return i - from;
        view = this.#view;
        const inMerged = merged?.find(sequence) ?? null;
        const holder = inMerged === null && entry !== null && finder.findSequence(entry, searchFrom, sequence) ? entry : null;
        blockEnd = Number.POSITIVE_INFINITY;
        if (holder !== null && !isReference(holder, finder.at)) {
          searchFrom = finder.to;
          key = finder.key;
          firstSequence = finder.firstSequence;
          view.reset(holder, finder.at, finder.to);
        } else {
          const referred = holder === null ? (inMerged ?? 'gathered') : this.#findReferred(holder, isLocal, i > from);
          const found = referred !== 'gathered' ? referred : isLocal ? null : this.#findEvicted(sequences, i, to, i > from);
          if (found === 'later') return i - from;
          blockEnd = found?.runEnd ?? 0;
          if (found === null) continue;
          key = found.key;
          firstSequence = found.firstSequence;
          view.reset(found.bytes, found.from, found.to);
        }
        isInflated = view.codec !== CODEC.none || view.isMerged;
        if (isInflated) view = this.#inflated.viewOf(key, view);
        else rest -= view.byteLength;
        blockEnd = Math.min(blockEnd, firstSequence + view.lastOffsetDelta + 1);
      }
      const partition = group.find(key);
      const offset = view.baseOffset + (sequence - firstSequence);
      if (partition === undefined || offset < partition.logStart) continue;
      const isFresh = view.index < 0;
      const isThere = view.seekOffset(offset);
      if (isInflated && isFresh) inflatedBytes += view.recordsBytes.length;
      if (!isThere) continue;
      if (isInflated) rest -= view.headersOffset + view.headersLength - view.keyOffset;
      if (!visit(sequence, key, view) || (isInflated && rest <= 0)) return i - from + 1;
    }
    return to - from;
  }

  prefetch(sequences: Float64Array): Promise<void> {
    const { id: group, segments } = this.#group;
    return segments.prefetch(() => {
      const wanted: EntryPlace[] = [];
      const location: EntryLocation = { segment: 0, index: 0, first: 0, end: 0 };
      for (const sequence of sequences) {
        if (sequence >= location.first && sequence < location.end) continue;
        if (this.#locate(sequence, location)) wanted.push({ segment: location.segment, group, index: location.index });
        else location.end = 0;
      }
      return wanted;
    });
  }

  /** Finds the entry of a sequence. @returns false if there is none, or its segment is damaged. @throws StoreError busy. */
  #locate(sequence: Sequence, into: EntryLocation): boolean {
    const { id, segments, records } = this.#group;
    return segments.guarded(records.segmentOf(sequence), id, () => records.locate(sequence, into), false);
  }

  /**
   * The batch of the reference that the finder is at. `gathered` means that it is read from a part by now, or has expired.
   * @throws NOT_LOADED unless `isLocal` or `hasProgress`.
   */
  #findReferred(entry: Uint8Array, isLocal: boolean, hasProgress: boolean): FoundBatch | null | 'gathered' | 'later' {
    const { key, firstSequence, at, to } = this.#finder;
    const partition = this.#group.find(key);
    this.#view.reset(entry, at, to);
    const end = this.#view.lastOffset + 1;
    if (partition === undefined || end <= partition.localStart) return 'gathered';
    const bytes = this.#group.remoteReader.resolve(entry, at, to, isLocal ? 'never' : 'now');
    if (bytes !== null) return { key, bytes, from: 0, to: bytes.length, firstSequence, runEnd: Number.POSITIVE_INFINITY };
    if (isLocal) return null;
    loadReferred(partition, end);
    if (hasProgress) return 'later';
    throw NOT_LOADED;
  }

  /**
   * A reader that has got some records returns with them instead of waiting. Otherwise it would begin again each time, and need all its pages
   * in memory at once. @throws NOT_LOADED unless `hasProgress`.
   */
  #findEvicted(sequences: Float64Array, at: number, to: number, hasProgress: boolean): FoundBatch | null | 'later' {
    const { manifest, remoteReader } = this.#group;
    if (manifest.objects.size === 0) return null;
    try {
      return remoteReader.find(manifest.evictedAround(sequences[at]), sequences[at]);
    } catch (error) {
      if (!isNotLoaded(error)) throw error;
      for (const sequence of sequences.subarray(at + 1, Math.min(to, at + 1 + LOADED_AHEAD)))
        remoteReader.findAhead(manifest.evictedAround(sequence), sequence);
      if (hasProgress) return 'later';
      throw error;
    }
  }
}
