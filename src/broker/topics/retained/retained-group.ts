import { partitionOfKey } from '../../../base/murmur2.js';
import type { Task } from '../../../base/task.js';
import { DEFAULT_TENANT, tenantOf } from '../../../base/tenant-names.js';
import type { GroupLog, OpenBatch, RecordBatch } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import type { GroupRole } from '../../core/leadership/ports.js';
import type { LogTarget, RetainStatus, StoredMessage } from '../../core/model.js';
import { takeUp } from '../../core/set-aside.js';
import type { ShardContext } from '../context.js';
import { appendFrame, appendTombstone, UNTOLD } from '../messages/append-record.js';
import { hasOrder, messageOf, orderOf, sourceMarkOf } from '../messages/record.js';
import { NO_NODE } from '../routes/level-tree.js';
import { ChangeBatchReader } from './change-batch.js';
import { type MisplacedRecord, MisplacedRetained, timeUsOf, topicOfRecord } from './misplaced.js';
import type { Refusals } from './outgoing-batch.js';
import type { RetainedLimits, RetainedStore } from './retained.js';
import { WriteOrder } from './write-order.js';

/** A step of the load ends with the batch that brings it to this number of records. */
const LOAD_STEP_RECORDS = 256;
/** The routing names of all tenants but the default one begin with it. */
const DOLLAR = 0x24;
const REPLACED = -1;

/** A record of `mqtt.retained`. Its message is null if it deletes that of the topic. */
interface LoadedRecord {
  readonly topic: string;
  readonly tenantNumber: number;
  readonly message: StoredMessage | null;
  readonly way: number;
  readonly orderUs: number;
}

/**
 * The retained messages of one log group. They are the group's partitions of the stream `mqtt.retained`: the key is the topic, the last
 * record counts, and a record without a value says that the topic has none.
 */
export class RetainedGroup implements GroupRole {
  readonly misplaced: MisplacedRetained;
  readonly #context: ShardContext;
  readonly #log: GroupLog;
  readonly #store: RetainedStore;
  readonly #targets: () => readonly LogTarget[];
  readonly #order = new WriteOrder();

  /** The store is empty until `load` has run. @param targets lists all partitions of the stream. */
  constructor(context: ShardContext, log: GroupLog, targets: () => readonly LogTarget[]) {
    this.#context = context;
    this.#log = log;
    this.#targets = targets;
    this.#store = context.broker.retained.open(log.id, (topic) => this.#erase(topic));
    this.#store.onExpired = (topic, node) => this.#order.noteExpired(topic, node);
    this.misplaced = new MisplacedRetained(context, log, this.#store, this.#order);
  }

  /** Loads what the group has committed, and yields every few hundred records. The group must not be read or changed until it is done. */
  *load(): Task {
    for (const target of this.#targets()) if (target.group === this.#log.id) yield* this.#loadPartition(target);
    yield* this.misplaced.onLoaded();
  }

  end(): void {
    this.misplaced.end();
    this.#context.broker.retained.close(this.#log.id);
  }

  hasRoomFor(topic: string, frameBytes: number): boolean {
    return this.#store.hasRoomFor(topic, frameBytes);
  }

  /**
   * Makes the changes of a batch in memory, one by one, because the limits may refuse any of them.
   * @param way see `WriteOrder`.
   * @param isStored the last accepted change of each topic is appended to the open entry too.
   */
  apply(batch: Uint8Array, way: number, isStored: boolean): Refusals {
    const { arrivals, counts, tenants, nowMs } = this.#context;
    const store = this.#store;
    const order = this.#order;
    const change = new ChangeBatchReader(batch);
    const nowUs = arrivals.next();
    const accepted = new AcceptedChanges();
    const refusals: [number, RetainStatus][] = [];
    let tenant: string | null = null;
    let tenantNumber = 0;
    let isOfDeletedTenant = false;
    let limits: RetainedLimits | null = null;
    for (let index = 0; change.next(); index += 1) {
      const topic = change.readTopic();
      if (tenantOf(topic) !== tenant || change.tenantNumber !== tenantNumber) {
        tenant = tenantOf(topic);
        tenantNumber = change.tenantNumber;
        isOfDeletedTenant = tenants.wasDeleted(tenant, tenantNumber);
        limits = store.limitsOf(topic);
      }
      if (isOfDeletedTenant) continue;
      // A stamp from before a restart lies in the future if the clock was set back.
      const orderUs = Math.min(change.orderUs, nowUs);
      const node = store.nodeOf(topic);
      if (order.isOvertaken(topic, node, way, orderUs)) continue;
      let stored = NO_NODE;
      if (change.isDeletion) {
        store.remove(topic);
        order.noteDeleted(topic, way, orderUs);
      } else if (store.putCopy(topic, change, limits, nowMs, node)) {
        stored = store.hasAt(node, topic) ? node : store.nodeOf(topic);
        order.noteStored(stored, way, orderUs);
      } else {
        refusals.push([index, 'quota-exceeded']);
        continue;
      }
      if (isStored) accepted.add(change.position, topic, node, stored);
      else refusals.push([index, 'not-stored']);
    }
    counts[DROP.retainedFull] += refusals.length;
    this.#append(change, accepted.positions, way);
    return refusals;
  }

  #append(change: ChangeBatchReader, positions: readonly number[], way: number): void {
    const nowMs = this.#context.clock.nowMs();
    const target = { ...this.#targets()[0] }; // The partitions share the stream and its settings.
    const arrival = { ...UNTOLD, sourceMark: sourceMarkFor(way), tenantNumber: 0 };
    let records: OpenBatch | null = null;
    let partition = -1;
    for (const position of positions) {
      if (position === REPLACED) continue;
      change.seek(position);
      const { bytes, offset, length, version, keyFrom, keyTo } = change;
      if (records === null || change.partition !== partition) {
        partition = change.partition;
        records = this.#log.partition(target.stream, partition, target.settings).open(nowMs);
      }
      target.keyIsTopic = bytes[keyFrom] !== DOLLAR || tenantOf(change.readTopic()) === DEFAULT_TENANT;
      if (change.isDeletion || !target.keyIsTopic) target.key = bytes.subarray(keyFrom, keyTo);
      arrival.orderUs = change.orderUs;
      arrival.tenantNumber = change.tenantNumber;
      if (change.isDeletion) appendTombstone(records, target.key, nowMs, arrival);
      else appendFrame(records, target, bytes, offset, length, version, nowMs, arrival);
    }
  }

  /** On a full disk the record stays. The next start finds it expired, or without its tenant. */
  #erase(topic: string): void {
    if (this.#context.journal.state !== 'writable') return;
    const { stream, partition, group, settings } = this.#context.publishes.resolveRetained(topic);
    if (group !== this.#log.id) return; // The record is misplaced, and is erased when it moves.
    const nowMs = this.#context.clock.nowMs();
    const last = this.#order.lastDeletionOf(topic);
    const arrival = last === undefined ? UNTOLD : { ...UNTOLD, orderUs: last.orderUs, sourceMark: sourceMarkFor(last.way) };
    appendTombstone(this.#log.partition(stream, partition, settings).open(nowMs), Buffer.from(topic), nowMs, arrival);
  }

  *#loadPartition(target: LogTarget): Task {
    const { stream, partition, settings } = target;
    const log = this.#log.partition(stream, partition, settings);
    const deferred = new Map<string, LoadedRecord>();
    const misplaced = new Map<string, MisplacedRecord>();
    const nowUs = this.#context.arrivals.next();
    let offset = 0;
    let records = 0;
    const visit = (batch: RecordBatch): boolean => {
      offset = batch.lastOffset + 1;
      for (; batch.next(); records += 1) this.#loadRecord(batch, partition, nowUs, deferred, misplaced);
      return records < LOAD_STEP_RECORDS;
    };
    do {
      records = 0;
      log.read(Math.max(offset, log.logStart), Number.POSITIVE_INFINITY, visit);
      yield;
    } while (records >= LOAD_STEP_RECORDS);
    for (const record of misplaced.values()) this.misplaced.add(target, record);
    for (const record of deferred.values()) {
      if (this.#context.tenants.owns(tenantOf(record.topic), record.tenantNumber)) this.#restore(record);
      else this.#erase(record.topic); // Its tenant was deleted before its messages were.
      records += 1;
      if (records % LOAD_STEP_RECORDS === 0) yield;
    }
  }

  /**
   * @param deferred gets the last message of the topics of deleted tenants, which must wait for the end of the partition.
   * @param misplaced gets the last record of the topics that belong to another partition since the stream has grown.
   */
  #loadRecord(
    batch: RecordBatch,
    partition: number,
    nowUs: number,
    deferred: Map<string, LoadedRecord>,
    misplaced: Map<string, MisplacedRecord>,
  ): void {
    const context = this.#context;
    const record = readRecord(batch, context.nowMs, nowUs);
    const { topic, message, way, orderUs } = record;
    const { recordsBytes, keyOffset, keyLength } = batch;
    const isMisplaced = partitionOfKey(recordsBytes, this.#targets().length, keyOffset, keyOffset + Math.max(0, keyLength)) !== partition;
    if (isMisplaced) {
      if (message !== null) context.routes.hasMisplacedRetained = true;
      misplaced.set(topic, { topic, tenantNumber: record.tenantNumber, message, timeUs: timeUsOf(batch) });
      return;
    }
    if (message === null) {
      if (!deferred.delete(topic)) this.#store.remove(topic);
      this.#order.noteDeleted(topic, way, orderUs);
      return;
    }
    if (!context.tenants.owns(tenantOf(topic), record.tenantNumber)) deferred.set(topic, record);
    else {
      deferred.delete(topic); // It replaces the message of a deleted tenant.
      this.#restore(record);
    }
  }

  #restore({ topic, message, way, orderUs }: LoadedRecord): void {
    if (message === null) return;
    takeUp(this.#context, 'retained message', topic, () => this.#order.noteStored(this.#store.restore(message), way, orderUs));
  }
}

/** The last accepted change of each topic of a batch. It finds most of them by their nodes, because hashing a new string is slow. */
class AcceptedChanges {
  /** The places of the changes in the batch, or REPLACED. */
  readonly positions: number[] = [];
  readonly #stored = new Map<number, number>();
  readonly #deleted = new Map<string, number>();

  /** @param before the topic's node before the change, and `after` that after it. Either may be NO_NODE. */
  add(position: number, topic: string, before: number, after: number): void {
    const replaced = before === NO_NODE ? this.#deleted.get(topic) : this.#stored.get(before);
    if (replaced !== undefined) this.positions[replaced] = REPLACED;
    if (after === NO_NODE) this.#deleted.set(topic, this.positions.length);
    else this.#stored.set(after, this.positions.length);
    this.positions.push(position);
  }
}

function readRecord(batch: RecordBatch, nowMs: number, nowUs: number): LoadedRecord {
  const topic = topicOfRecord(batch);
  // A change that was acknowledged before this one may still be in an outbox, and must not replace it.
  const way = sourceMarkOf(batch) - 1;
  const orderUs = hasOrder(batch) ? Math.min(orderOf(batch), nowUs) : 0;
  const logged = messageOf(batch, nowMs);
  if (logged === null) return { topic, tenantNumber: 0, message: null, way, orderUs };
  const { frame, tenantNumber, receivedAtMs, expiresAtMs } = logged;
  return { topic, tenantNumber, message: { topic, frame, version: 5, receivedAtMs, expiresAtMs }, way, orderUs };
}

/** Records do not tell the direct ways apart. */
function sourceMarkFor(way: number): number {
  return Math.max(0, way + 1);
}
