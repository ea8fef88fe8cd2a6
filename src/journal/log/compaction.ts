import { type EventLoop, SYSTEM_LOOP } from '../../base/event-loop.js';
import type { Logger } from '../../base/logger.js';
import { isBusy, type SegmentId, type SegmentListing, StoreError } from '../../storage/ports.js';
import { type MergeTools, SegmentMerges } from '../merging/segment-merges.js';
import type { Offset, PartitionKey } from '../ports.js';
import { Cleaned } from './cleaned.js';
import { dirtyEndOf } from './dirty-end.js';
import type { Lane } from './lane.js';
import { LatestKeys } from './latest-keys.js';
import type { Partition } from './partition.js';
import { type EntryStage, rewriteSegment } from './rewrite.js';
import type { Sieve } from './rewritten-entry.js';
import { oldestFirst } from './segment-order.js';
import { surveySegment } from './segment-survey.js';
import { type SegmentUse, SparseSegments } from './sparse-segments.js';

/** Between two looks at what could be written again. */
const ROUND_MS = 5_000;
/** Likewise, when something could not be written again yet. */
const ROUND_SOON_MS = 1_000;
/** Memory for the keys that are looked at together, about: their partitions share the rewriting. A partition with more takes several rounds. */
const KEYS_BYTES_MAX = 96 * 2 ** 20;
const PORTION_BYTES = 256 * 1024;
/** The first look at a segment opens its file, and after a start every segment needs one. */
const FIRST_LOOKS_PER_TURN = 8;
/** A smaller segment without live records can wait until retention may remove it. */
const LEFT_OVER_BYTES_MIN = 2 ** 20;
/** A rewrite after a survey leaves this much of the disk free for acknowledgements. */
const FREE_BYTES_MIN = 16 * 2 ** 20;
/** The room that a copy takes for each byte of its entries. In a cluster it passes through the Raft log too. */
const ROOM_FACTOR = 1.25;
const REPLICATED_ROOM_FACTOR = 2.25;

/** `low`: the disk is nearly full, so smaller gains count. `reserve`: as `low`, and only rewrites that are known to fit may run. */
export type DiskRoom = 'ample' | 'low' | 'reserve';

/**
 * The background work on sealed segments: those with records of compacted partitions are written again without what newer records of their
 * keys replaced, those of which little is left without the rest, and those with small batches with merged ones. One segment at a time;
 * between portions everybody has a turn.
 */
export class Compaction {
  roundMs: number = ROUND_MS;
  readonly #lanes: readonly Lane[];
  readonly #log: Logger;
  readonly #nowMs: () => number;
  readonly #pause: () => Promise<void>;
  readonly #keysBytesMax: number;
  readonly #cleaned = new WeakMap<Partition, Cleaned>();
  /** The partition that took the last room for keys: the next round begins behind it. */
  readonly #filledBy = new Map<Lane, PartitionKey>();
  readonly #sparse = new Map<Lane, SparseSegments>();
  readonly #merges = new Map<Lane, SegmentMerges>();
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
    merging?: MergeTools,
  ) {
    if (merging !== undefined) for (const lane of lanes) this.#merges.set(lane, new SegmentMerges(lane, merging));
    this.#keysBytesMax = keysBytesMax;
    this.#lanes = lanes;
    this.#log = log;
    this.#nowMs = nowMs;
    this.#pause = () => new Promise((resolve) => loop.soon(resolve));
  }

  onTick(nowMs: number, room: DiskRoom): void {
    for (const merges of this.#merges.values()) merges.onTick(room !== 'ample');
    if (this.#round !== null || this.#isClosed || (nowMs < this.#nextRoundMs && nowMs >= this.#nextRoundMs - ROUND_MS)) return;
    this.#nextRoundMs = nowMs + this.roundMs;
    this.#isWaiting = false;
    this.#round = this.round(room)
      .catch((error: unknown) => {
        if (!isBusy(error)) throw error; // The next round sees to it.
      })
      .finally(() => {
        this.#round = null;
        if (this.#isWaiting) this.#nextRoundMs = nowMs + Math.min(this.roundMs, ROUND_SOON_MS);
      });
  }

  /** What is under way comes to its end, or is given up between two segments. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const merges of this.#merges.values()) merges.close();
    await this.#round;
  }

  /** One look at every lane. */
  async round(room: DiskRoom = 'ample'): Promise<void> {
    for (const lane of this.#lanes) {
      if (!lane.pins.allowsRewrite) continue;
      if (room !== 'reserve') await this.#compact(lane);
      await this.#tighten(lane, room);
      await this.#merge(lane);
    }
  }

  /** Merges segments for the time of a round, or at least one. Then the other work has its turn again. */
  async #merge(lane: Lane): Promise<void> {
    const merges = this.#merges.get(lane);
    if (merges === undefined || this.#isClosed) return;
    const startedMs = this.#nowMs();
    try {
      for await (const { id, bytes, windows, pause } of merges.jobs(this.#sparseOf(lane).list(sealedSegmentsOf(lane)))) {
        if (!hasRoomFor(lane, bytes)) continue;
        this.#isWaiting = true;
        const pauseOrStop = (): Promise<void> => pause().then(() => this.#pauseOrStop(lane, FREE_BYTES_MIN));
        await this.#rewrite(lane, id, new LatestKeys(this.#nowMs()), pauseOrStop, windows);
        if (Math.abs(this.#nowMs() - startedMs) >= ROUND_MS) return;
      }
    } catch (error) {
      if (!isOver(error)) throw error;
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

  #sparseOf(lane: Lane): SparseSegments {
    const sparse = this.#sparse.get(lane) ?? new SparseSegments(lane);
    this.#sparse.set(lane, sparse);
    return sparse;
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

  /** Rewrites the segments that are mostly empty. */
  async #tighten(lane: Lane, room: DiskRoom): Promise<void> {
    const sparse = this.#sparseOf(lane);
    const sealed = sealedSegmentsOf(lane);
    const idLast = Math.max(lane.active, sealed.at(-1)?.id ?? 0);
    let readable = new Set(sealed.map(({ id }) => id));
    lane.foreign.retain(readable);
    const uses = sparse.list(sealed);
    // The small copies come first, because they make room for the larger ones.
    if (room !== 'ample') uses.sort((left, right) => left.liveBytes - right.liveBytes);
    let firstLooks = 0;
    for (const use of uses) {
      const { id, liveBytes } = use;
      if (!sparse.knows(id)) firstLooks += 1;
      if (firstLooks > FIRST_LOOKS_PER_TURN) {
        firstLooks = 0;
        await this.#pause();
        if (!this.#isClosed) readable = new Set(sealedSegmentsOf(lane).map((listing) => listing.id));
      }
      if (this.#isClosed) return;
      // Retention never removes the segment with the highest number. A rewrite replaces it with an empty one.
      const isLeftOver = liveBytes === 0 && id === idLast && use.fileBytes >= LEFT_OVER_BYTES_MIN;
      if (!readable.has(id) || (liveBytes === 0 && !isLeftOver && !(lane.isSealed(id) && lane.isNeeded(id)))) continue;
      const work =
        (room !== 'reserve' || isLeftOver) && sparse.isPlainlySparse(use)
          ? this.#rewrite(lane, id, new LatestKeys(this.#nowMs()))
          : this.#rewriteBySurvey(lane, use, room !== 'ample');
      const hasBegun = lane.rewriting !== null;
      await work;
      // Retention goes on meanwhile. Reading a segment that it has removed would be reported as damage.
      if (hasBegun && !this.#isClosed) readable = new Set(sealedSegmentsOf(lane).map((listing) => listing.id));
    }
  }

  async #rewriteBySurvey(lane: Lane, use: SegmentUse, isDiskLow: boolean): Promise<void> {
    const { segments } = lane;
    const { id } = use;
    const sparse = this.#sparseOf(lane);
    if (lane.pins.allowsRewrite && sparse.needsSurvey(use, isDiskLow, this.#nowMs())) {
      const sieve = sieveOf(lane, new LatestKeys(this.#nowMs()));
      const survey = await this.#occupy(lane, id, () => surveySegment({ segments, pause: () => this.#pauseOrStop(lane, 0) }, id, sieve));
      if (survey === null) return;
      sparse.onSurveyed(use, survey, this.#nowMs());
    }
    const bytes = sparse.bytesToRewrite(id, isDiskLow);
    if (bytes === null || !hasRoomFor(lane, bytes)) return;
    await this.#rewrite(lane, id, new LatestKeys(this.#nowMs()), () => this.#pauseOrStop(lane, FREE_BYTES_MIN));
  }

  /** Other shards use the same free space, so a rewrite that fitted at its beginning may have to give up. @throws StoreError. */
  async #pauseOrStop({ store }: Lane, freeBytesMin: number): Promise<void> {
    await this.#pause();
    if (this.#isClosed) throw new StoreError('closed', 'the journal is closing');
    if (freeBytesMin > 0 && store.freeBytes() < freeBytesMin) throw new StoreError('disk-full', 'the disk has no room for a rewrite');
  }

  /** Keeps retention from the segment during the work. @returns null if the work has failed, or has to be repeated later. */
  async #occupy<Result>(lane: Lane, id: SegmentId, work: () => Promise<Result | null>): Promise<Result | null> {
    lane.rewriting = id;
    try {
      const result = await work();
      if (result === null) this.#sparseOf(lane).givenUp.add(id);
      return result;
    } catch (error) {
      if (!isOver(error)) throw error;
      return null;
    } finally {
      lane.rewriting = null;
      lane.rewriteTarget = null;
    }
  }

  /** @returns false if it was not written again. */
  async #rewrite(
    lane: Lane,
    from: SegmentId,
    latest: LatestKeys,
    pause: () => Promise<void> = this.#pause,
    windows?: EntryStage,
  ): Promise<boolean> {
    if (this.#isClosed || !lane.pins.allowsRewrite || !lane.isSealed(from) || !lane.isCheckpointed(from)) return false;
    const before = bytesOf(lane, from);
    const to = await this.#occupy(lane, from, () => {
      lane.rewriteTarget = lane.takeSegmentId();
      return rewriteSegment({ ...lane, pause, windows }, from, lane.rewriteTarget, sieveOf(lane, latest));
    });
    if (to === null) return false;
    lane.segmentsRewritten += 1;
    const facts = { segment: from, as: to, before, after: bytesOf(lane, to) };
    if (windows !== undefined) this.#log.info('journal.segment-compressed', 'a closed segment of the journal was compressed', facts);
    else this.#log.info('journal.segment-rewritten', 'a segment of the journal was rewritten without its deleted records', facts);
    return true;
  }
}

function sieveOf({ groups }: Lane, latest: LatestKeys): Sieve {
  const partitionOf = new Map(groups.flatMap((group) => [...group.partitions()].map((partition) => [partition.key, partition] as const)));
  return {
    keptFrom: (key) => partitionOf.get(key)?.keptFrom ?? Number.POSITIVE_INFINITY,
    stableEndOf: (key) => partitionOf.get(key)?.stableEnd ?? 0,
    countDiscarded: (key, from, to) => partitionOf.get(key)?.countDiscarded(from, to) ?? 0,
    latest,
  };
}

function hasRoomFor({ store }: Lane, bytes: number): boolean {
  return store.freeBytes() >= bytes * (store.isReplicated === true ? REPLICATED_ROOM_FACTOR : ROOM_FACTOR) + FREE_BYTES_MIN;
}

function sealedSegmentsOf({ store }: Lane): SegmentListing[] {
  return store.list().filter(({ isSealed, isQuarantined }) => isSealed && !isQuarantined);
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
