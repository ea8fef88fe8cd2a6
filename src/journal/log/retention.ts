import type { Logger } from '../../base/logger.js';
import { isBusy, type SegmentId } from '../../storage/ports.js';
import type { Offset, PartitionKey, RetentionLimits, StateTable } from '../ports.js';
import type { BatchRows, SealedPart } from './batch-rows.js';
import { readU48, writeU48 } from './entry.js';
import type { Lane } from './lane.js';
import type { Partition } from './partition.js';
import type { RecordKeeper } from './record-keeper.js';
import type { PartitionHold } from './retention-holds.js';
import { HOLDS_TABLE, heldStart, holdsIn } from './retention-holds.js';

/** Between two rounds over all partitions. */
const ROUND_MS = 1000;
/** Between two rounds that also look at segments which are not sealed: as in Kafka, so that who writes old records can read them first. */
const OPEN_ROUND_MS = 300_000;
/** Of one tick: a round of 100,000 partitions takes 5 s and no turn longer than a millisecond or two. */
const PARTITIONS_PER_TICK = 2000;
/** Up to this many dead segments that have to wait are looked at in every tick. More of them mean a long wait, so rounds are enough. */
const QUICK_SEGMENTS_MAX = 16;
/** The dead segments that one tick looks at. Each may have to be opened, and hundreds die at once when a stream is deleted. */
const LOOKS_PER_TICK = 32;
/** Where partitions begin that begin later than their first batch: key of the partition to offset, 6 bytes. */
export const STARTS_TABLE = 'log-start';

type OnSizeLimit = (key: PartitionKey, from: Offset, to: Offset) => void;

/**
 * What may go, goes: the start of each partition moves over whole segments as its limits say, and a segment is unlinked
 * when everything in it is before the starts and in the checkpoints of the tables.
 */
export class Retention {
  readonly #lanes: readonly Lane[];
  readonly #log: Logger;
  readonly #keeper: RecordKeeper;
  readonly #onSizeLimit: OnSizeLimit;
  #queue: Partition[] = [];
  /** They stay outside the queue until the tick, because a round begins only when the queue is empty. */
  readonly #revisits: Partition[] = [];
  /** Those whose new starts may not be on the disk yet: until then all that they have stays there. */
  readonly #started = new Set<Partition>();
  /** Decoded once in a tick. */
  readonly #holds = new Map<StateTable, ReadonlyMap<PartitionKey, PartitionHold>>();
  /** The segment of each lane that is sealed next. */
  readonly #watched = new Map<Lane, SegmentId>();
  /** The next tick looks for segments that can be removed. */
  #mayHaveDeadSegments = false;
  /** The last segment of each lane that an unfinished search for them has looked at. */
  readonly #lookedAt = new Map<Lane, SegmentId>();
  #nextRoundMs = 0;
  #nextOpenRoundMs = 0;
  /** This round is one of those. */
  #seesOpen = false;

  constructor(lanes: readonly Lane[], log: Logger, keeper: RecordKeeper, onSizeLimit: OnSizeLimit) {
    this.#lanes = lanes;
    this.#keeper = keeper;
    this.#onSizeLimit = onSizeLimit;
    this.#log = log;
    for (const lane of lanes)
      for (const group of lane.groups)
        for (const [key, value] of group.table(STARTS_TABLE).entries()) {
          const partition = group.partitionFor(Number(key));
          partition.startAt(readU48(value, 0));
          partition.forgetDeleted();
        }
  }

  /** @param appliesLimits false only frees the space of records that are deleted already. */
  onTick(nowMs: number, appliesLimits: boolean): void {
    this.#holds.clear();
    for (const partition of this.#started) {
      if (!partition.group.isSaved(STARTS_TABLE, String(partition.key))) continue;
      this.#started.delete(partition);
      partition.forgetDeleted();
      this.#mayHaveDeadSegments = true;
    }
    if (this.#queue.length === 0 && (this.#hasSealed() || nowMs >= this.#nextRoundMs || nowMs < this.#nextRoundMs - ROUND_MS)) {
      this.#nextRoundMs = nowMs + ROUND_MS;
      this.#mayHaveDeadSegments = true;
      if (nowMs < this.#nextOpenRoundMs - OPEN_ROUND_MS) this.#nextOpenRoundMs = 0; // The clock was set back.
      this.#seesOpen = this.#nextOpenRoundMs > 0 && nowMs >= this.#nextOpenRoundMs;
      if (this.#seesOpen || this.#nextOpenRoundMs === 0) this.#nextOpenRoundMs = nowMs + OPEN_ROUND_MS;
      for (const { groups } of this.#lanes)
        for (const group of groups)
          for (const partition of group.partitions())
            if (partition.sealed.length > 0 || partition.remote !== null || this.#seesOpen) this.#queue.push(partition);
    }
    for (const partition of this.#revisits.splice(0)) this.#queue.push(partition);
    if (this.#mayHaveDeadSegments || this.#lookedAt.size > 0) this.#maybeRemoveSegments();
    for (let i = 0; i < PARTITIONS_PER_TICK; i += 1) {
      const partition = this.#queue.pop();
      if (partition === undefined) return;
      if (partition.discarded !== null) {
        this.truncate(partition, Math.min(partition.discarded.floor, partition.highWatermark));
        partition.forgetDiscarded();
      }
      // A start that moved again before each of its commits would never be saved, and nothing would be freed.
      if (!appliesLimits || this.#started.has(partition)) continue;
      const start = startOf(partition, nowMs, this.#seesOpen, partition.settings.retention);
      if (start > partition.logStart) this.#cut(partition, this.#withinHold(partition, start), nowMs);
    }
  }

  /** Looks at the partition in the next tick, without waiting for a round. */
  revisit(partition: Partition): void {
    this.#revisits.push(partition);
  }

  /** Whether a segment was sealed since the last call. A size limit may then be exceeded, and a busy stream grows much until the next round. */
  #hasSealed(): boolean {
    const sealed = this.#lanes.filter((lane) => lane.isSealed(this.#watched.get(lane) ?? 0));
    for (const lane of sealed) this.#watched.set(lane, lane.active);
    return sealed.length > 0;
  }

  /** Records that are too old go at once. Those beyond a size limit go when the keeper has copied what readers wait for. */
  #cut(partition: Partition, start: Offset, nowMs: number): void {
    const ageLimit = { timeMs: partition.settings.retention.timeMs, bytes: 0, records: 0 };
    this.truncate(partition, Math.min(start, startOf(partition, nowMs, this.#seesOpen, ageLimit)));
    const from = partition.logStart;
    if (start > from) this.truncate(partition, this.#keeper.allowedStart(partition, start));
    if (partition.logStart > from) this.#onSizeLimit(partition.key, from, partition.logStart);
  }

  /** Nobody finds records before `offset` any more: for good, when the open commit is durable. */
  truncate(partition: Partition, offset: Offset): void {
    if (offset <= partition.logStart) return;
    this.#started.add(partition);
    partition.startAt(offset);
    const value = new Uint8Array(6);
    writeU48(value, 0, offset);
    partition.group.table(STARTS_TABLE).put(String(partition.key), value);
  }

  /** A sink keeps expired records that it has not read, up to a limit. */
  #withinHold({ key, group, remote, sealed, unsealed, uploadedEnd }: Partition, start: Offset): Offset {
    const table = group.table(HOLDS_TABLE);
    if (table.size === 0) return start;
    const holds = this.#holds.get(table) ?? holdsIn(table);
    this.#holds.set(table, holds);
    const hold = holds.get(key);
    if (hold === undefined || hold.offset >= start) return start;
    const local = [...sealed, ...unsealed].filter(({ end }) => remote === null || end > uploadedEnd);
    return heldStart(
      [...(remote?.parts ?? []), ...local].filter(({ end }) => end <= start),
      hold,
    );
  }

  #maybeRemoveSegments(): void {
    if (this.#lookedAt.size === 0) this.#mayHaveDeadSegments = false;
    try {
      this.#removeSegments();
    } catch (error) {
      this.#lookedAt.clear();
      if (!isBusy(error)) throw error; // The next round sees to it.
    }
  }

  #removeSegments(): void {
    let waiting = 0;
    let looks = 0;
    for (const lane of this.#lanes) {
      const segments = lane.store.list();
      const idLast = segments.at(-1)?.id;
      for (const { id, isSealed, isQuarantined } of segments) {
        if (id === idLast) continue; // The next start counts from there.
        if (!isSealed || isQuarantined || !lane.isSealed(id) || lane.groups.some(({ records }) => records.isAlive(id))) continue;
        if (id === lane.rewriting || id === lane.rewriteTarget || lane.pins.segments.has(id)) continue;
        if (id <= (this.#lookedAt.get(lane) ?? -1)) continue;
        if (looks === LOOKS_PER_TICK) return;
        looks += 1;
        this.#lookedAt.set(lane, id);
        if (lane.isNeeded(id)) continue;
        // Each of the two starts the work that it waits for.
        const isCheckpointed = lane.isCheckpointed(id);
        if (!this.#keeper.mayRemove(lane, id) || !isCheckpointed) {
          waiting += 1;
          continue;
        }
        this.#keeper.onRemoved(lane, id);
        for (const { keepers } of lane.groups) for (const keeper of keepers) keeper.onRemoved(id);
        lane.segments.remove(id);
        lane.segmentsRemoved += 1;
        this.#log.info('journal.segment-removed', 'a segment of the journal was removed: everything in it has expired', { segment: id });
      }
    }
    this.#lookedAt.clear();
    this.#mayHaveDeadSegments ||= waiting > 0 && waiting <= QUICK_SEGMENTS_MAX;
  }
}

/** The partition is no more. */
export function forgetStart({ group, key }: Partition): void {
  group.table(STARTS_TABLE).delete(String(key));
}

function firstOfRows({ baseOffsets, bytes, records }: BatchRows): Pick<SealedPart, 'first' | 'bytes' | 'records'> {
  return { first: baseOffsets.get(0), bytes, records };
}

/** Where the partition begins by its limits: behind whole remote parts and segments. @param seesOpen those that are not sealed count too, if all there has expired. */
function startOf(partition: Partition, nowMs: number, seesOpen: boolean, limits: RetentionLimits): Offset {
  const { timeMs, bytes: bytesMax, records: recordsMax } = limits;
  const { remote, sealed, unsealed, uploadedEnd } = partition;
  let start = partition.logStart;
  // A segment that is partly uploaded is not counted twice. Its rest is left out, which errs towards keeping records.
  const local = remote === null ? [] : [...sealed, ...unsealed.map(firstOfRows)].filter(({ first }) => first >= uploadedEnd);
  let bytes = local.reduce((sum, part) => sum + part.bytes, remote?.bytes ?? partition.localBytes);
  let records = local.reduce((sum, part) => sum + part.records, remote?.records ?? partition.localRecords);
  for (const part of remote === null ? sealed : [...remote.parts, ...sealed.filter(({ end }) => end > uploadedEnd)]) {
    const isOld = timeMs > 0 && part.maxTimestamp < nowMs - timeMs;
    const isTooMuch = (bytesMax > 0 && bytes - part.bytes >= bytesMax) || (recordsMax > 0 && records - part.records >= recordsMax);
    if (!isOld && !isTooMuch) return start;
    start = part.end;
    bytes -= part.bytes;
    records -= part.records;
  }
  if (!seesOpen || timeMs === 0) return start;
  for (const rows of unsealed) {
    if (rows.maxTimestamps.get(rows.length - 1) >= nowMs - timeMs || rows.summary().maxTimestamp >= nowMs - timeMs) return start;
    start = rows.end;
  }
  return start;
}
