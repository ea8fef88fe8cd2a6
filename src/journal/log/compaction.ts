import { type EventLoop, SYSTEM_LOOP } from '../../base/event-loop.js';
import type { Logger } from '../../base/logger.js';
import { isBusy, type SegmentId, StoreError } from '../../storage/ports.js';
import type { Offset, PartitionKey } from '../ports.js';
import { Cleaned } from './cleaned.js';
import { dirtyEndOf } from './dirty-end.js';
import type { Lane } from './lane.js';
import { LatestKeys } from './latest-keys.js';
import type { Partition } from './partition.js';
import { readParts } from './record-footers.js';
import { rewriteSegment } from './rewrite.js';
import type { Sieve } from './rewritten-entry.js';
import { oldestFirst } from './segment-order.js';

/** Of a rewrite that could not begin. */
const LATER = -1;
/** Between two looks at what could be written again. */
const ROUND_MS = 5_000;
/** Likewise, when something could not be written again yet. */
const ROUND_SOON_MS = 1_000;
/** Memory for the keys that are looked at together, about: their partitions share the rewriting. A partition with more takes several rounds. */
const KEYS_BYTES_MAX = 96 * 2 ** 20;
const PORTION_BYTES = 256 * 1024;
/** A segment of which less is left is written again, so that little does not keep much on the disk. */
const LIVE_SHARE_MIN = 0.5;

/**
 * The background work on sealed segments: those with records of compacted partitions are written again without what newer records of their
 * keys replaced, and those of which little is left without the rest. One segment at a time; between portions everybody has a turn.
 */
export class Compaction {
  readonly #lanes: readonly Lane[];
  readonly #log: Logger;
  readonly #nowMs: () => number;
  readonly #pause: () => Promise<void>;
  readonly #keysBytesMax: number;
  readonly #cleaned = new WeakMap<Partition, Cleaned>();
  /** The partition that took the last room for keys: the next round begins behind it. */
  readonly #filledBy = new Map<Lane, PartitionKey>();
  /** Bytes of batches, by segment. */
  readonly #atSeal = new Map<SegmentId, number>();
  /** What could not be written again. */
  readonly #givenUp = new Set<SegmentId>();
  #nextRoundMs = 0;
  /** A segment that was just closed has changes of tables that no checkpoint has yet. */
  #isWaiting = false;
  #round: Promise<void> | null = null;
  #isClosed = false;

  constructor(
    lanes: readonly Lane[],
    nowMs: () => number,
    log: Logger,
    keysBytesMax: number = KEYS_BYTES_MAX,
    loop: EventLoop = SYSTEM_LOOP,
  ) {
    this.#keysBytesMax = keysBytesMax;
    this.#lanes = lanes;
    this.#log = log;
    this.#nowMs = nowMs;
    this.#pause = () => new Promise((resolve) => loop.soon(resolve));
  }

  onTick(nowMs: number): void {
    if (this.#round !== null || this.#isClosed || (nowMs < this.#nextRoundMs && nowMs >= this.#nextRoundMs - ROUND_MS)) return;
    this.#nextRoundMs = nowMs + ROUND_MS;
    this.#isWaiting = false;
    this.#round = this.round()
      .catch((error: unknown) => {
        if (!isBusy(error)) throw error; // The next round sees to it.
      })
      .finally(() => {
        this.#round = null;
        if (this.#isWaiting) this.#nextRoundMs = nowMs + ROUND_SOON_MS;
      });
  }

  /** What is under way comes to its end, or is given up between two segments. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#round;
  }

  /** One look at every lane. */
  async round(): Promise<void> {
    for (const lane of this.#lanes) {
      if (!lane.pins.allowsRewrite) continue;
      await this.#compact(lane);
      await this.#tighten(lane);
    }
  }

  /** Compacted partitions of which enough is new, or old enough. */
  async #compact(lane: Lane): Promise<void> {
    const nowMs = this.#nowMs();
    const latest = new LatestKeys(nowMs, this.#keysBytesMax);
    const chosen = new Map<Partition, Offset>();
    const all = lane.groups.flatMap((group) => [...group.partitions()].filter(isCompactable));
    const first = all.findIndex(({ key }) => key === this.#filledBy.get(lane)) + 1;
    for (const partition of [...all.slice(first), ...all.slice(0, first)]) {
      if (latest.isFull || this.#isClosed) break;
      const cleaned = this.#cleanedOf(partition);
      const end = dirtyEndOf(partition, cleaned.end, nowMs);
      if (end === null || !this.#isReady(lane, partition)) continue;
      const reached = await latest.add(partition, cleaned, PORTION_BYTES, this.#pause);
      if (reached !== null) chosen.set(partition, Math.min(end, reached));
      if (latest.isFull) this.#filledBy.set(lane, partition.key);
    }
    const partitions = [...chosen.keys()];
    // From the oldest on: a record without value goes only after what it replaced.
    for (const segment of oldestFirst(partitions, latest.segments)) {
      const isThere = partitions.some(({ sealed }) => sealed.some((part) => part.segment === segment)); // Retention goes on meanwhile.
      if (isThere && !(await this.#rewrite(lane, segment, latest))) return;
    }
    for (const [partition, end] of chosen) this.#cleanedOf(partition).note(end, this.#nowMs(), partition.settings.tombstoneMs);
  }

  #cleanedOf(partition: Partition): Cleaned {
    const cleaned = this.#cleaned.get(partition) ?? new Cleaned();
    this.#cleaned.set(partition, cleaned);
    return cleaned;
  }

  /** Whether the last of its sealed segments can be written again: then the others can. */
  #isReady(lane: Lane, { sealed }: Partition): boolean {
    const isReady = lane.isCheckpointed(sealed[sealed.length - 1].segment);
    if (!isReady) this.#isWaiting = true;
    return isReady;
  }

  /** Segments that are mostly empty. */
  async #tighten(lane: Lane): Promise<void> {
    const live = new Map<SegmentId, number>();
    for (const group of lane.groups)
      for (const { sealed } of group.partitions())
        for (const { segment, bytes } of sealed) live.set(segment, (live.get(segment) ?? 0) + bytes);
    let readable = sealedSegmentsOf(lane);
    for (const id of [...readable]) {
      const rest = live.get(id) ?? 0;
      if (!readable.has(id) || this.#givenUp.has(id) || (rest === 0 && !(lane.isSealed(id) && lane.isNeeded(id)))) continue;
      if (rest >= this.#bytesAtSeal(lane, id) * LIVE_SHARE_MIN) continue;
      const rewritten = this.#rewrite(lane, id, new LatestKeys(this.#nowMs()));
      const hasBegun = lane.rewriting !== null;
      await rewritten;
      // Retention goes on meanwhile. Reading a segment that it has removed would be reported as damage.
      if (hasBegun && !this.#isClosed) readable = sealedSegmentsOf(lane);
    }
  }

  /** Bytes of all batches that the segment was sealed with. */
  #bytesAtSeal(lane: Lane, id: SegmentId): number {
    const known = this.#atSeal.get(id);
    if (known !== undefined) return known;
    let sum = 0;
    for (const { id: group } of lane.groups)
      lane.segments.guarded(
        id,
        group,
        () =>
          readParts(lane.segments.reader(id), group, (_key, { bytes }) => {
            sum += bytes;
          }),
        undefined,
      );
    this.#atSeal.set(id, sum);
    return sum;
  }

  /** @returns false if it was not written again. */
  async #rewrite(lane: Lane, from: SegmentId, latest: LatestKeys): Promise<boolean> {
    if (this.#isClosed || !lane.pins.allowsRewrite || !lane.isSealed(from) || !lane.isCheckpointed(from)) return false;
    const partitionOf = new Map(
      lane.groups.flatMap((group) => [...group.partitions()].map((partition) => [partition.key, partition] as const)),
    );
    const sieve: Sieve = {
      keptFrom: (key) => partitionOf.get(key)?.keptFrom ?? Number.POSITIVE_INFINITY,
      stableEndOf: (key) => partitionOf.get(key)?.stableEnd ?? 0,
      latest,
    };
    const before = bytesOf(lane, from);
    lane.rewriting = from;
    const to = await rewriteSegment({ ...lane, pause: this.#pause }, from, lane.takeSegmentId(), sieve)
      .catch((error: unknown) => {
        if (!isOver(error)) throw error;
        return LATER;
      })
      .finally(() => {
        lane.rewriting = null;
      });
    if (to === LATER) return false;
    if (to === null) {
      this.#givenUp.add(from);
      return false;
    }
    this.#atSeal.delete(from);
    lane.segmentsRewritten += 1;
    this.#log.info('journal.segment-rewritten', 'a segment of the journal was written again without what nobody wants any more', {
      segment: from,
      as: to,
      before,
      after: bytesOf(lane, to),
    });
    return true;
  }
}

function sealedSegmentsOf({ store }: Lane): ReadonlySet<SegmentId> {
  return new Set(store.list().flatMap(({ id, isSealed, isQuarantined }) => (isSealed && !isQuarantined ? [id] : [])));
}

/** Remote records cannot be compacted, and a tombstone must outlive what it replaces. So compaction waits until they have expired. */
function isCompactable({ settings, remote }: Partition): boolean {
  return settings.isCompacted && remote === null;
}

/** On the disk; 0 if retention was faster, and it is gone. */
function bytesOf({ store }: Lane, id: SegmentId): number {
  return store.list().find((it) => it.id === id)?.bytes ?? 0;
}

/** There is no room for a segment now, or the store was closed meanwhile: all is as it was, and a later round tries again. */
function isOver(error: unknown): boolean {
  return error instanceof StoreError && (error.fault === 'disk-full' || error.fault === 'closed');
}
