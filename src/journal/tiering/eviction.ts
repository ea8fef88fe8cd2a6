import type { RemoteStorage } from '../../storage/objects/ports.js';
import type { SegmentId } from '../../storage/ports.js';
import { scanIndexes } from '../index/footer-rows.js';
import type { SealedPart } from '../log/batch-rows.js';
import type { Group } from '../log/group.js';
import type { Lane } from '../log/lane.js';
import type { Partition } from '../log/partition.js';
import type { Offset, Sequence } from '../ports.js';
import { MANIFEST_TABLE } from '../remote/manifest.js';
import type { TieringTools } from './tools.js';

/** Evicted bytes are free some seconds later, when their segment is checkpointed and removed. */
const FREED_AFTER_MS = 3000;
/** Which indexes a segment has is looked up again after this time, because indexes are dropped. */
const INDEXED_MS = 3_600_000;

interface Indexed {
  readonly atMs: number;
  readonly spans: readonly (readonly [group: Group, first: Sequence, last: Sequence])[];
}

/**
 * Gives up local copies of uploaded records. It moves the local start of a partition over whole sealed segments, and retention and compaction
 * then remove or rewrite these as they do for expired records.
 */
export class Eviction {
  evictedBytes = 0;
  readonly #tools: TieringTools;
  readonly #store: Pick<RemoteStorage, 'settleMs' | 'mayEvict'>;
  /** Partitions whose new local start may not be on the disk yet. Their segments stay until it is. */
  readonly #moved = new Set<Partition>();
  readonly #indexed = new WeakMap<Lane, Map<SegmentId, Indexed>>();
  #pressedMs = Number.NEGATIVE_INFINITY;

  constructor(tools: TieringTools, store: Pick<RemoteStorage, 'settleMs' | 'mayEvict'>) {
    this.#tools = tools;
    this.#store = store;
  }

  onTick(): void {
    for (const partition of this.#moved) {
      if (!partition.group.isSaved(MANIFEST_TABLE.localStarts, String(partition.key))) continue;
      this.#moved.delete(partition);
      partition.forgetEvicted();
    }
  }

  /** Once a second. @param missingBytes how much more disk space should be free. */
  round(tiered: readonly Partition[], missingBytes: number): void {
    const nowMs = this.#tools.clock.nowMs();
    for (const partition of tiered) {
      const { localTimeMs = 0, localBytes: bytesMax = 0 } = partition.settings.tier ?? {};
      let bytes = partition.sealed.reduce((rest, part) => rest - (part.end <= partition.localStart ? part.bytes : 0), partition.localBytes);
      for (const part of this.#evictable(partition, nowMs - this.#store.settleMs)) {
        const isOld = localTimeMs > 0 && part.maxTimestamp < nowMs - localTimeMs;
        if (!isOld && !(bytesMax > 0 && bytes - part.bytes >= bytesMax)) break;
        this.evictBelow(partition, part.end);
        bytes -= part.bytes;
      }
    }
    if (missingBytes > 0) this.#makeRoom(tiered, missingBytes);
  }

  /** @returns the bytes that it evicts, or would. */
  evictAll(partitions: readonly Partition[], isDryRun: boolean): number {
    let bytes = 0;
    for (const partition of partitions)
      for (const part of this.#evictable(partition, this.#tools.clock.nowMs() - this.#store.settleMs)) {
        if (!isDryRun) this.evictBelow(partition, part.end);
        bytes += part.bytes;
      }
    return bytes;
  }

  /** The records below the offset are read from the store from now on. The committed manifest must have them. */
  evictBelow(partition: Partition, end: Offset): void {
    const { localStart, sealed, group, key } = partition;
    if (end <= localStart) return;
    for (const part of sealed) if (part.end > localStart && part.end <= end) this.evictedBytes += part.bytes;
    group.manifest.setLocalStart(key, end);
    this.#moved.add(partition);
  }

  /**
   * Whether a segment without local records must stay for its footers. Sessions and queues find evicted records by the indexes that are there.
   * @throws StoreError busy.
   */
  isNeeded(lane: Lane, segment: SegmentId): boolean {
    if (lane.groups.every(({ manifest }) => manifest.objects.size === 0)) return false;
    const known = this.#indexed.get(lane) ?? new Map<SegmentId, Indexed>();
    this.#indexed.set(lane, known);
    const nowMs = this.#tools.clock.monotonicMs();
    let indexed = known.get(segment);
    if (indexed === undefined || nowMs - indexed.atMs >= INDEXED_MS) {
      for (const [id, { atMs }] of known) if (nowMs - atMs >= 2 * INDEXED_MS) known.delete(id);
      indexed = { atMs: nowMs, spans: lane.groups.flatMap((group) => indexedSpanOf(group, segment)) };
      known.set(segment, indexed);
    }
    return indexed.spans.some(([{ manifest }, first, last]) => manifest.overlaps(first, last));
  }

  /** Evicts the oldest segments first, whatever the local retention and the store's own delay say. */
  #makeRoom(tiered: readonly Partition[], missingBytes: number): void {
    const nowMs = this.#tools.clock.monotonicMs();
    if (nowMs - this.#pressedMs < FREED_AFTER_MS) return;
    const bySegment = new Map<string, { timeMs: number; readonly parts: [Partition, SealedPart][] }>();
    for (const partition of tiered) {
      const lane = this.#tools.lanes.findIndex(({ groups }) => groups.includes(partition.group));
      for (const part of this.#evictable(partition, Number.POSITIVE_INFINITY)) {
        const segment = bySegment.get(`${lane}.${part.segment}`) ?? { timeMs: part.maxTimestamp, parts: [] };
        bySegment.set(`${lane}.${part.segment}`, segment);
        segment.timeMs = Math.min(segment.timeMs, part.maxTimestamp);
        segment.parts.push([partition, part]);
      }
    }
    const enough = this.evictedBytes + missingBytes;
    for (const { parts } of [...bySegment.values()].sort((a, b) => a.timeMs - b.timeMs)) {
      for (const [partition, part] of parts) this.evictBelow(partition, part.end);
      if (this.evictedBytes < enough) continue;
      this.#pressedMs = nowMs;
      return;
    }
  }

  /** The sealed parts that are still read locally, as far as the committed manifest has them in objects that were uploaded by this time. */
  #evictable({ remote, sealed, localStart, group }: Partition, uploadedMs: number): SealedPart[] {
    const parts: SealedPart[] = [];
    if (remote === null || this.#store.mayEvict === false) return parts;
    for (const part of sealed) {
      if (part.end <= localStart) continue;
      if (part.end > remote.end) break;
      // Rows are committed in order, so the last object answers for those before it.
      const object = remote.parts.at(remote.placeOf(part.end - 1))?.object;
      if (object === undefined || object.uploadedMs > uploadedMs || !group.manifest.isSaved(object)) break;
      parts.push(part);
    }
    return parts;
  }
}

/** The sequences that the group's present indexes have in a segment. @throws StoreError busy. */
function indexedSpanOf(group: Group, segment: SegmentId): Indexed['spans'] {
  let [least, greatest] = [Number.POSITIVE_INFINITY, 0];
  scanIndexes(group.guardedFooters(segment), group.id, (number, first, last) => {
    if (!group.indexes.hasNumber(number)) return;
    least = Math.min(least, first);
    greatest = Math.max(greatest, last);
  });
  return greatest === 0 ? [] : [[group, least, greatest]];
}
