import type { Clock } from '../../base/clock.js';
import type { Task } from '../../base/task.js';
import { ONE_STEP, runTask } from '../../base/task.js';
import type { SegmentId } from '../../storage/ports.js';
import { REMAINS_TABLE } from '../index/remains.js';
import type { GroupClaims, IndexReaders } from '../index-readers.js';
import type { GroupId, Offset, Sequence } from '../ports.js';
import type { Group } from './group.js';
import { Pace } from './kept-pace.js';
import { type Cut, rescue } from './kept-rescue.js';
import { retire, sweep } from './kept-upkeep.js';
import type { Lane } from './lane.js';
import type { Partition } from './partition.js';

/** A survey is repeated when it is older than both limits: a time, and a multiple of the time that it took. */
const FRESH = { forCut: { ms: 1000, times: 20 }, forSweep: { ms: 10_000, times: 100 } } as const;
/** A rescue that has waited so long for the store gives way to other work, and its cut is postponed. */
const BUSY_MS_MAX = 5000;
const POSTPONED_MS = 30_000;
const LEFTOVERS_EVERY_MS = 1000;
/** The copies of one cut may take this part of the free disk space. They are written twice, and other shards need room too. */
const FREE_SPACE_PART = 8;

export interface KeeperParts {
  readonly lanes: readonly Lane[];
  readonly clock: Clock;
  /** Whether the disk has no room for new records. Retention then waits for nothing that may not come. */
  isDiskFull(): boolean;
  whenReadable(done: () => void): void;
  /** The partition may be cut further than before. */
  onRescued(partition: Partition): void;
}

/** Makes retention wait until the readers of the indexes are provided for (broker/topics/kept/README.md). It does one job at a time. */
export class RecordKeeper {
  /** Null: nobody reads the indexes. */
  readers: IndexReaders | null = null;
  readonly #parts: KeeperParts;
  #claims: ReadonlyMap<GroupId, GroupClaims> = new Map();
  #surveyedMs = Number.NEGATIVE_INFINITY;
  /** How long the last two surveys took. The shorter time counts, because one may have waited for a shard that was starting or silent. */
  #surveysTookMs: readonly [number, number] = [0, 0];
  /** The jobs for the next pass. Retention asks for them again in each of its rounds. */
  readonly #cuts = new Map<Partition, Cut>();
  readonly #removals = new Map<Lane, Set<SegmentId>>();
  /** The offset up to which each partition may be cut. */
  readonly #rescued = new WeakMap<Partition, Offset>();
  /** When a rescue that could not read its records is tried again, in monotonic time. */
  readonly #postponed = new WeakMap<Partition, number>();
  /** The segments of each lane that may go when these rows of remains are saved. */
  readonly #retired = new Map<Lane, Map<SegmentId, readonly (readonly [Group, string])[]>>();
  #isWorking = false;
  #leftoversDueMs = 0;
  #isClosed = false;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
    for (const lane of parts.lanes) {
      this.#removals.set(lane, new Set());
      this.#retired.set(lane, new Map());
    }
  }

  /** A size limit asks for a new start. @returns the start that the partition may have now, which can be its present one. */
  allowedStart(partition: Partition, start: Offset): Offset {
    if (this.readers === null || partition.group.indexCount === 0) return start;
    const rescued = this.#rescued.get(partition) ?? 0;
    if (this.#isPostponed(partition)) return this.#parts.isDiskFull() ? start : Math.min(start, rescued);
    if (rescued < start) this.#cuts.set(partition, cutOf(partition, Math.max(rescued, partition.logStart), start));
    return Math.min(start, rescued);
  }

  /** Whether a segment without live records may be removed now. Until the remains are saved, only its indexes lead to the kept records. */
  mayRemove(lane: Lane, segment: SegmentId): boolean {
    if (this.readers === null || lane.groups.every(({ indexCount }) => indexCount === 0)) return true;
    const rows = this.#retired.get(lane)?.get(segment);
    if (rows === undefined) this.#removals.get(lane)?.add(segment);
    return rows?.every(([group, key]) => group.isSaved(REMAINS_TABLE, key)) === true;
  }

  onRemoved(lane: Lane, segment: SegmentId): void {
    this.#retired.get(lane)?.delete(segment);
  }

  /** @param areSettingsConfirmed false keeps the copies that seem too old, because their limit of age may have been raised. */
  onTick(areSettingsConfirmed: boolean): void {
    const { readers } = this;
    if (readers === null || this.#isWorking) return;
    const cuts = [...this.#cuts].filter(
      ([partition, { below }]) => below > (this.#rescued.get(partition) ?? 0) && !this.#isPostponed(partition),
    );
    const removals = [...this.#removals].flatMap(([lane, segments]) => [...segments].map((segment) => [lane, segment] as const));
    this.#cuts.clear();
    for (const segments of this.#removals.values()) segments.clear();
    const needsSurvey =
      cuts.some(([{ group }, { end }]) => this.#isStale(FRESH.forCut) || !this.#covers(group, end)) ||
      removals.some(([{ groups }, segment]) => groups.some((group) => !this.#covers(group, group.indexes.endOf(segment)))) ||
      (areSettingsConfirmed && this.#isStale(FRESH.forSweep) && this.#findsLeftovers());
    if (!needsSurvey && cuts.length + removals.length === 0) return;
    this.#isWorking = true;
    const pace = new Pace((resume) => this.#parts.whenReadable(() => this.#later(readers, resume)));
    const jobs = this.#jobs(readers, pace, cuts, removals);
    if (!needsSurvey) {
      this.#run(readers, jobs);
      return;
    }
    const beganMs = this.#parts.clock.monotonicMs();
    readers.survey((claims) => {
      this.#claims = claims;
      this.#run(readers, this.#sweepBefore(jobs, pace, beganMs, areSettingsConfirmed ? this.#groups : []));
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  get #groups(): Group[] {
    return this.#parts.lanes.flatMap(({ groups }) => groups);
  }

  #isPostponed(partition: Partition): boolean {
    return this.#parts.clock.monotonicMs() < (this.#postponed.get(partition) ?? 0);
  }

  /** Most nodes have none, and looking into every log group is too slow for each tick. */
  #findsLeftovers(): boolean {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs < this.#leftoversDueMs) return false;
    this.#leftoversDueMs = nowMs + LEFTOVERS_EVERY_MS;
    return this.#groups.some(hasLeftovers);
  }

  #isStale({ ms, times }: { readonly ms: number; readonly times: number }): boolean {
    return this.#parts.clock.monotonicMs() - this.#surveyedMs > Math.max(ms, times * Math.min(...this.#surveysTookMs));
  }

  #covers(group: Group, end: Sequence): boolean {
    return end <= (this.#claims.get(group.id)?.end ?? 0);
  }

  #claimsOf(group: Group): GroupClaims {
    return this.#claims.get(group.id) ?? { end: 0, byIndex: null };
  }

  *#sweepBefore(jobs: Task, pace: Pace, beganMs: number, groups: readonly Group[]): Task {
    for (const group of groups) if (hasLeftovers(group)) yield* sweep(group, this.#claimsOf(group), pace);
    this.#surveyedMs = this.#parts.clock.monotonicMs();
    this.#surveysTookMs = [this.#surveysTookMs[1], this.#surveyedMs - beganMs];
    yield* jobs;
  }

  *#jobs(
    readers: IndexReaders,
    pace: Pace,
    cuts: readonly (readonly [Partition, Cut])[],
    removals: readonly (readonly [Lane, SegmentId])[],
  ): Task {
    for (const [lane, segment] of removals) {
      const retired = this.#retired.get(lane);
      if (retired === undefined || retired.has(segment)) continue;
      const rows: (readonly [Group, string])[] = [];
      for (const group of lane.groups) {
        const key = yield* retire(group, segment, this.#claimsOf(group), pace);
        if (key !== null) rows.push([group, key]);
      }
      if (lane.isSealed(segment)) retired.set(segment, rows);
    }
    let waitMs = BUSY_MS_MAX;
    for (const [partition, cut] of cuts.toSorted(([, left], [, right]) => Number(left.isRemote) - Number(right.isRemote))) {
      const isRescued = yield* this.#rescue(readers, pace, partition, cut, waitMs);
      // A cut that was not waited for comes back first, in case only the records of the other one cannot be read.
      const pauseMs = waitMs > 0 ? POSTPONED_MS : POSTPONED_MS / 2;
      // The remote store is probably down, and waiting for it once for each partition would hold up all other retention.
      if (!isRescued && cut.isRemote) waitMs = 0;
      if (isRescued) this.#rescued.set(partition, cut.below);
      else this.#postponed.set(partition, this.#parts.clock.monotonicMs() + pauseMs);
      this.#parts.onRescued(partition);
    }
  }

  /** @returns false if the records cannot be read now. */
  *#rescue(readers: IndexReaders, pace: Pace, partition: Partition, cut: Cut, waitMs: number): Task<boolean> {
    const { clock, lanes } = this.#parts;
    let room = (lanes.find(({ groups }) => groups.includes(partition.group))?.store.freeBytes() ?? 0) / FREE_SPACE_PART;
    const admit: IndexReaders['admit'] = (stream, bytes, isSmall) => {
      if (bytes > room || !readers.admit(stream, bytes, isSmall)) return false;
      room -= bytes;
      return true;
    };
    const isWanted: IndexReaders['isWanted'] = (group, stream, batch) => readers.isWanted(group, stream, batch);
    let progressMs = clock.monotonicMs();
    for (const step of rescue(partition, cut, this.#claimsOf(partition.group), { isWanted, admit }, pace)) {
      if (step === undefined) progressMs = clock.monotonicMs();
      else if (clock.monotonicMs() - progressMs >= waitMs) return false;
      yield step;
    }
    return true;
  }

  #run(readers: IndexReaders, task: Task): void {
    const turns = { later: (run: () => void) => this.#later(readers, run) };
    turns.later(() =>
      runTask(turns, task, ONE_STEP, () => {
        this.#isWorking = false;
      }),
    );
  }

  #later(readers: IndexReaders, run: () => void): void {
    readers.later(() => {
      if (!this.#isClosed) run();
    });
  }
}

function hasLeftovers(group: Group): boolean {
  return group.kept.count > 0 || group.table(REMAINS_TABLE).size > 0;
}

function cutOf({ group, sealed, remote, settings, localStart, isTiered }: Partition, from: Offset, below: Offset): Cut {
  const isCut = ({ first, end }: { readonly first: Offset; readonly end: Offset }): boolean => end > from && first < below;
  const spans = [
    ...(remote?.parts ?? []).filter(isCut).map(({ firstSequence, endSequence }) => ({ first: firstSequence, end: endSequence })),
    ...sealed.filter(isCut).map(({ segment }) => group.records.spanOf(segment)),
  ];
  // Records of a segment that is not sealed are cut only for their age, or as remote parts.
  const first = spans.reduce((least, span) => Math.min(least, span.first), Number.POSITIVE_INFINITY);
  return {
    below,
    first,
    end: spans.reduce((most, span) => Math.max(most, span.end), 0),
    isRemote: from < localStart || isTiered || settings.tier !== undefined,
  };
}
