import { GrowthMeter } from '../../../base/growth-meter.js';
import { RateLimitedLog } from '../../../base/rate-limited-log.js';
import { type Task, takeSteps, wait } from '../../../base/task.js';
import type { GroupId, Offset } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import { readLater } from '../../core/read-later.js';
import type { ShardCore } from '../../core/shard-core.js';
import type { ShardLimits } from '../limits.js';
import { GroupValues } from './group-values.js';
import type { LastValue, PartitionValues } from './partition-values.js';
import type { LastValuePacing, ReplayLog, ReplayLogs } from './ports.js';
import { type MessageVisitor, type ScanBudget, scanMessages } from './scan-messages.js';

/** A step takes about half a millisecond. */
const STEP_BYTES = 256 * 1024;
const LOOK_COST_BYTES = 512;
/** A tick takes one step, or this many while a partition that a replay has asked for is behind. */
const ASKED_STEPS = 16;
/** The share of the memory that is used before any replay asks. */
const UNASKED_SHARE = 1 / 16;
/** Above this many records a second, or while CPU time is short, partitions that no replay has asked for wait until the peak is over. */
const UNASKED_RATE_MAX = 8000;
/** A partition is saved when it has this many new offsets for each of its topics, so its rows add little to the writes. */
const OFFSETS_PER_ROW = 16;
/** A partition with fewer new offsets is read again after a start. */
const SAVED_OFFSETS_MIN = 16_384;
/** The search for the largest partition is repeated when that one has shrunk to this share. */
const VICTIM_SHARE_LEFT = 15 / 16;
const WARNING_RATE = { lines: 1, periodMs: 600_000 };

export interface LastValueParts {
  readonly logs: ReplayLogs;
  readonly limits: () => Pick<ShardLimits, 'lastValuesBytesMax'>;
  readonly seed: number;
  readonly pacing: LastValuePacing;
}

/** Knows where the last message of each topic is. It follows the logs in the background, so publishes do not wait for it: see README.md. */
export class LastValues {
  readonly #context: ShardCore;
  readonly #parts: LastValueParts;
  readonly #groups: ReadonlyMap<GroupId, GroupValues>;
  readonly #warnings: RateLimitedLog;
  /** The start of each log when its expired topics were last removed. */
  readonly #expiredBelow = new WeakMap<PartitionValues, Offset>();
  readonly #budget: ScanBudget = { bytes: 0 };
  #bytes = 0;
  /** The pass over all partitions that is under way. */
  #round: Task | null = null;
  /** The present round has left an asked partition behind. */
  #isHurried = false;
  #stepsLeft = 0;
  /** Measures the sum of the ends of all logs, after each round. */
  readonly #records = new GrowthMeter(1);
  /** The logs grow faster than one step a tick could follow, or clients need the CPU. */
  #isAtPeak = false;
  /** The partition that loses topics while the memory is full, until it has shrunk to this size. */
  #victim: PartitionValues | null = null;
  #victimBytesMin = 0;
  /** The version of the logs at the last search for deleted streams. */
  #sweptVersion = -1;

  constructor(context: ShardCore, parts: LastValueParts) {
    this.#context = context;
    this.#parts = parts;
    this.#warnings = new RateLimitedLog(context.log, context.clock, WARNING_RATE);
    const onGrown = (bytes: number): void => {
      this.#bytes += bytes;
    };
    this.#groups = context.leadership.add((log) => new GroupValues(log, parts.seed, onGrown));
  }

  /**
   * Visits the last message of each topic of the log that matches the filter.
   * @returns the offset below which they are the last ones. Topics with a later message may be left out.
   */
  *find(source: ReplayLog, filter: string, visit: (value: LastValue) => void): Task<Offset> {
    const { log } = source;
    const end = log.stableEnd;
    const group = this.#groups.get(log.group.id);
    if (group === undefined || end <= log.logStart) return end;
    yield* group.load();
    const values = group.open(log.key);
    values.isAsked = true;
    while (values.next < Math.min(end, log.stableEnd) && !values.hasEnded) {
      if (this.#follow(source, values, { bytes: STEP_BYTES }) === 'busy') yield* wait((resume) => readLater(this.#context, resume));
      else yield;
    }
    const { next } = values;
    yield* values.find(filter, (value) => value.offset < next && value.offset >= log.logStart && visit(value));
    return next;
  }

  onTick(): void {
    const isStepping = this.#stepsLeft > 0;
    this.#stepsLeft = ASKED_STEPS;
    if (!isStepping) this.#step();
  }

  #step(): void {
    this.#budget.bytes = STEP_BYTES;
    this.#round ??= this.#tendAll();
    // Rows that wait for room would hold the disk's reserve.
    const mayWrite = this.#context.journal.state === 'writable';
    if (mayWrite && takeSteps(this.#round).done === true) this.#round = null;
    this.#stepsLeft = mayWrite && this.#isHurried ? this.#stepsLeft - 1 : 0;
    if (this.#stepsLeft > 0) this.#context.later(() => this.#step());
  }

  *#tendAll(): Task {
    const { logs, pacing } = this.#parts;
    this.#isHurried = false;
    let offsets = 0;
    for (const source of logs.each()) {
      if (source?.isForDevices === true) offsets += source.log.highWatermark;
      this.#budget.bytes -= LOOK_COST_BYTES;
      if (source !== null && source.log.highWatermark > 0) yield* this.#tend(source);
      if (this.#budget.bytes <= 0) yield;
    }
    const rate = this.#records.perSecond(this.#context.clock.monotonicMs(), offsets);
    if (rate !== null) this.#isAtPeak = rate > UNASKED_RATE_MAX || (pacing.spareShare?.() ?? 1) < 1;
    if (logs.version !== this.#sweptVersion) yield* this.#forgetDeleted();
  }

  /** Deleted streams leave their rows behind, also in groups that have no other partition. */
  *#forgetDeleted(): Task {
    const { logs } = this.#parts;
    this.#sweptVersion = logs.version;
    for (const group of this.#groups.values()) {
      if (group.partitions.size === 0 && !group.hasRows) continue;
      yield* group.load();
      for (const values of group.partitions.values()) {
        this.#budget.bytes -= LOOK_COST_BYTES;
        if (logs.find(values.key) === null && !group.hasEnded) {
          group.partitions.delete(values.key);
          yield* values.clear();
        }
        if (this.#budget.bytes <= 0) yield;
      }
    }
  }

  *#tend(source: ReplayLog): Task {
    const { journal, features } = this.#context;
    const { log } = source;
    const group = this.#groups.get(log.group.id);
    if (group === undefined || (!source.isForDevices && !group.partitions.has(log.key))) return;
    yield* group.load();
    if (group.hasEnded) return;
    const values = group.open(log.key);
    const { isAsked } = values;
    const hasRoom = this.#bytes < this.#parts.limits().lastValuesBytesMax * UNASKED_SHARE;
    // Nothing is downloaded from the remote store for a replay that may never come.
    const isLocal = Math.max(values.next, log.logStart) >= log.localStart;
    if (values.next < log.stableEnd && (isAsked || (hasRoom && isLocal && !this.#isAtPeak))) {
      journal.lend(() => {
        const outcome = this.#follow(source, values, this.#budget);
        if (outcome === 'busy') void log.prefetch(values.next, STEP_BYTES);
        this.#isHurried ||= isAsked && outcome === false;
      }, false);
    }
    const { logStart } = log;
    const isDue =
      values.unsavedOffsets >= Math.max(this.#parts.pacing.savedOffsetsMin ?? SAVED_OFFSETS_MIN, values.count * OFFSETS_PER_ROW);
    if (isDue && !journal.isVolatile(log.group.id) && features.has('last-values')) yield* values.save(logStart);
    else if (logStart > (this.#expiredBelow.get(values) ?? 0)) yield* values.expire(logStart);
    this.#expiredBelow.set(values, logStart);
  }

  /** @returns whether it has reached the stable end. */
  #follow(source: ReplayLog, values: PartitionValues, budget: ScanBudget): boolean | 'busy' {
    const bytesMax = this.#parts.limits().lastValuesBytesMax;
    const note: MessageVisitor = (topic, { offset, timestamp }) => {
      if (values.note(topic, offset, timestamp) && this.#bytes > bytesMax) this.#makeRoom(bytesMax);
      return true;
    };
    return unlessBusy(() => scanMessages(this.#context, source, values, budget, note), 'busy');
  }

  /** The largest partition gives way, so that one tenant cannot take the room of the others. Two topics may go for one that comes. */
  #makeRoom(bytesMax: number): void {
    if (this.#victim === null || this.#victim.hasEnded || this.#victim.bytes <= this.#victimBytesMin) this.#chooseVictim();
    const victim = this.#victim;
    if (victim === null) return;
    for (let evictions = 0; evictions < 2 && this.#bytes > bytesMax; evictions += 1) victim.evict();
    this.#warnings.warn('replay.last-values-full', 'mqtt.last_values_bytes is used up: $replay/last leaves out topics that are silent', {
      partition: String(victim.key),
    });
  }

  #chooseVictim(): void {
    let largest: PartitionValues | null = null;
    for (const { partitions } of this.#groups.values())
      for (const values of partitions.values()) if (values.bytes > (largest?.bytes ?? 0)) largest = values;
    this.#victim = largest;
    this.#victimBytesMin = (largest?.bytes ?? 0) * VICTIM_SHARE_LEFT;
  }
}
