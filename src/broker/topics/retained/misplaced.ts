import type { Task } from '../../../base/task.js';
import { tenantOf } from '../../../base/tenant-names.js';
import type { GroupLog, Offset, RecordBatch } from '../../../journal/ports.js';
import type { LogTarget, StoredMessage } from '../../core/model.js';
import { mayAppend } from '../../core/outbox/may-append.js';
import type { OutboxKind } from '../../core/outbox/ports.js';
import { takeUp } from '../../core/set-aside.js';
import type { ShardContext } from '../context.js';
import { appendFrame, appendTombstone, UNTOLD } from '../messages/append-record.js';
import { hasOrder, orderOf } from '../messages/record.js';
import type { RetainedStore } from './retained.js';
import type { WriteOrder } from './write-order.js';

/*
  Versions before 0.12 let `mqtt.retained` get more partitions. A topic's earlier record then stayed in its former partition, where no later
  change reached it, and subscribers got that message beside the new one or after a clear.

  A lead that finds such records sends them to the partitions of their topics, and erases them in the same entry. There the latest record
  of a topic wins. Deletions are sent too, because the stream may have grown twice. An erasure has the time of the record that it erases,
  so it changes nothing when a later lead sends it as a deletion.
*/

/** The last record of a topic in a former partition. Its message is null for a deletion. Stored in outboxes since format 22. */
export interface MisplacedRecord {
  readonly topic: string;
  readonly tenantNumber: number;
  readonly message: StoredMessage | null;
  /** See `timeUsOf`. */
  readonly timeUs: number;
}

export const MOVE_RETAINED: OutboxKind<readonly MisplacedRecord[]> = { name: 'move-retained' };

/** The way of moved records, for `WriteOrder`. No log group or front has this number. */
const MOVED = -(2 ** 31);
/** The limits of the records that leave in one tick. */
const STEP_RECORDS = 512;
const STEP_BYTES = 256 * 1024;
/** The records that are read for one attempt to take a message. */
const SCAN_RECORDS = 8192;
/** The times of a partition are dropped after this many ticks without a move. */
const IDLE_TICKS = 300;

interface PartitionTimes {
  next: Offset;
  /** The time of the last record of each topic. */
  readonly timesUs: Map<string, number>;
}

/** Returns when a record was published, in microseconds. Early formats have only its timestamp. */
export function timeUsOf(batch: RecordBatch): number {
  return hasOrder(batch) ? orderOf(batch) : batch.timestamp * 1000;
}

export function topicOfRecord({ recordsBytes, keyOffset, keyLength }: RecordBatch): string {
  return Buffer.from(recordsBytes.buffer, recordsBytes.byteOffset + keyOffset, Math.max(0, keyLength)).toString();
}

/** Sends the misplaced records of one log group, and takes those that belong to it. */
export class MisplacedRetained {
  readonly #context: ShardContext;
  readonly #log: GroupLog;
  readonly #store: RetainedStore;
  readonly #order: WriteOrder;
  readonly #found: (readonly [former: LogTarget, record: MisplacedRecord])[] = [];
  readonly #times = new Map<number, PartitionTimes>();
  #idleTicks = 0;
  /** Lets the subscriptions go on that wait for the moves. */
  #release: () => void = () => {};

  constructor(context: ShardContext, log: GroupLog, store: RetainedStore, order: WriteOrder) {
    this.#context = context;
    this.#log = log;
    this.#store = store;
    this.#order = order;
  }

  add(former: LogTarget, record: MisplacedRecord): void {
    this.#found.push([former, record]);
  }

  /** Ends the load of the log group. Messages that cannot move yet are served from here until they can. */
  *onLoaded(): Task {
    if (this.#found.length === 0) return;
    const context = this.#context;
    if (this.#mayMove) {
      this.#release = context.broker.retained.inFlight.beginInherited();
      return;
    }
    for (const [at, [, record]] of this.#found.entries()) {
      const home = context.publishes.resolveRetained(record.topic);
      const isHere = home.group === this.#log.id;
      while (isHere && !this.#readTimes(home)) yield;
      if (!isHere || record.timeUs > (this.#timesOf(home).timesUs.get(record.topic) ?? 0)) this.#remember(record);
      if (at % STEP_RECORDS === 0) yield;
    }
  }

  onTick(): void {
    this.#idleTicks += 1;
    if (this.#idleTicks === IDLE_TICKS) this.#times.clear();
    if (this.#found.length > 0 && this.#mayMove && this.#context.outbox.hasRoom(this.#log)) this.#sendSome();
  }

  end(): void {
    this.#release();
  }

  /** Applies the records that are later than all that their partitions have. @returns `soon` while those are being read. */
  take(records: readonly MisplacedRecord[]): true | 'soon' {
    const context = this.#context;
    const homes = records.map(({ topic }) => context.publishes.resolveRetained(topic));
    this.#idleTicks = 0;
    if (!new Map(homes.map((home) => [home.partition, home])).values().every((home) => this.#readTimes(home))) return 'soon';
    for (const [at, record] of records.entries()) {
      const { topic, tenantNumber, message, timeUs } = record;
      const { timesUs } = this.#timesOf(homes[at]);
      if (timeUs <= (timesUs.get(topic) ?? 0) || !this.#remember(record)) continue;
      timesUs.set(topic, timeUs);
      const { stream, partition, settings, key } = homes[at];
      const batch = this.#log.partition(stream, partition, settings).open(context.nowMs);
      const arrival = { ...UNTOLD, orderUs: timeUs, tenantNumber };
      if (message === null) appendTombstone(batch, key, context.nowMs, arrival);
      else appendFrame(batch, homes[at], message.frame, 0, message.frame.length, message.version, context.nowMs, arrival);
    }
    return true;
  }

  get #mayMove(): boolean {
    return this.#context.features.has('retained-moves') && mayAppend(this.#context.journal, false);
  }

  #sendSome(): void {
    const context = this.#context;
    const log = this.#log;
    const records: MisplacedRecord[] = [];
    for (let bytes = 0; records.length < STEP_RECORDS && bytes < STEP_BYTES;) {
      const next = this.#found.pop();
      if (next === undefined) break;
      const [{ stream, partition, settings }, record] = next;
      records.push(record);
      bytes += record.topic.length + (record.message?.frame.length ?? 0);
      if (record.message === null) continue;
      const batch = log.partition(stream, partition, settings).open(context.nowMs);
      appendTombstone(batch, Buffer.from(record.topic), context.nowMs, { ...UNTOLD, orderUs: record.timeUs });
    }
    for (const [group, some] of Map.groupBy(records, ({ topic }) => context.publishes.resolveRetained(topic).group)) {
      if (group !== log.id) for (const { topic } of some) this.#store.remove(topic);
      context.outbox.send(log, group, MOVE_RETAINED, some);
    }
    if (this.#found.length === 0) context.outbox.whenSettled(log, this.#release);
  }

  /** Changes the store, whatever its limits are. @returns false if the topic has a later change, or its tenant is gone. */
  #remember({ topic, tenantNumber, message, timeUs }: MisplacedRecord): boolean {
    const store = this.#store;
    const order = this.#order;
    // Asked with a way of its own, so that the time decides among moved records too.
    if (order.isOvertaken(topic, store.nodeOf(topic), MOVED + 1, timeUs)) return false;
    if (message === null) {
      store.remove(topic);
      order.noteDeleted(topic, MOVED, timeUs);
      return true;
    }
    if (!this.#context.tenants.owns(tenantOf(topic), tenantNumber)) return false;
    return takeUp(this.#context, 'retained message', topic, () => order.noteStored(store.restore(message), MOVED, timeUs));
  }

  #timesOf({ partition }: LogTarget): PartitionTimes {
    const times = this.#times.get(partition) ?? { next: 0, timesUs: new Map<string, number>() };
    this.#times.set(partition, times);
    return times;
  }

  /** Reads on in a partition of this log group. `WriteOrder` alone would not do, because it forgets deletions. @returns true at its end. */
  #readTimes(home: LogTarget): boolean {
    const times = this.#timesOf(home);
    const log = this.#log.partition(home.stream, home.partition, home.settings);
    let count = 0;
    log.read(Math.max(times.next, log.logStart), Number.POSITIVE_INFINITY, (batch) => {
      times.next = batch.lastOffset + 1;
      for (; batch.next(); count += 1) {
        const topic = topicOfRecord(batch);
        times.timesUs.set(topic, Math.max(timeUsOf(batch), times.timesUs.get(topic) ?? 0));
      }
      return count < SCAN_RECORDS;
    });
    return count < SCAN_RECORDS;
  }
}
