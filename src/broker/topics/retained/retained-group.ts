import { partitionOfKey } from '../../../base/murmur2.js';
import { DEFAULT_TENANT, tenantOf } from '../../../base/tenant-names.js';
import type { GroupLog, OpenBatch } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import type { GroupRole } from '../../core/leadership/ports.js';
import type { LogTarget, RetainStatus, StoredMessage } from '../../core/model.js';
import { takeUp } from '../../core/set-aside.js';
import type { ShardContext } from '../context.js';
import { appendFrame, appendTombstone, UNTOLD } from '../messages/append-record.js';
import { hasOrder, messageOf, orderOf, sourceMarkOf } from '../messages/record.js';
import { ChangeBatchReader } from './change-batch.js';
import type { Refusals } from './outgoing-batch.js';
import type { RetainedLimits, RetainedStore } from './retained.js';
import { WriteOrder } from './write-order.js';

/**
 * The retained messages of one log group. They are the group's partitions of the stream `mqtt.retained`: the key is the topic, the last
 * record counts, and a record without a value says that the topic has none.
 */
export class RetainedGroup implements GroupRole {
  readonly #context: ShardContext;
  readonly #log: GroupLog;
  readonly #store: RetainedStore;
  readonly #targets: () => readonly LogTarget[];
  readonly #order = new WriteOrder();

  /** Loads what the group has committed. @param targets lists all partitions of the stream. */
  constructor(context: ShardContext, log: GroupLog, targets: () => readonly LogTarget[]) {
    this.#context = context;
    this.#log = log;
    this.#targets = targets;
    this.#store = context.broker.retained.open(log.id, (topic) => this.#erase(topic));
    this.#store.onExpired = (topic, node) => this.#order.noteExpired(topic, node);
    for (const target of targets()) if (target.group === log.id) this.#load(target);
  }

  end(): void {
    this.#context.broker.retained.close(this.#log.id);
  }

  /**
   * Makes the changes of a batch in memory, one by one, because the limits may refuse any of them.
   * @param way see `WriteOrder`.
   * @param isStored the last accepted change of each topic is appended to the open entry too.
   */
  apply(batch: Uint8Array, way: number, isStored: boolean): Refusals {
    const { arrivals, counts, nowMs } = this.#context;
    const store = this.#store;
    const order = this.#order;
    const change = new ChangeBatchReader(batch);
    const nowUs = arrivals.next();
    const positions = new Map<string, number>();
    const refusals: [number, RetainStatus][] = [];
    let tenant: string | null = null;
    let limits: RetainedLimits | null = null;
    for (let index = 0; change.next(); index += 1) {
      const topic = change.readTopic();
      // A stamp from before a restart lies in the future if the clock was set back.
      const orderUs = Math.min(change.orderUs, nowUs);
      const node = store.nodeOf(topic);
      if (order.isOvertaken(topic, node, way, orderUs)) continue;
      if (tenantOf(topic) !== tenant) {
        tenant = tenantOf(topic);
        limits = store.limitsOf(topic);
      }
      if (change.isDeletion) {
        store.remove(topic);
        order.noteDeleted(topic, way, orderUs);
      } else if (store.putCopy(topic, change, limits, nowMs, node)) {
        order.noteStored(store.hasAt(node, topic) ? node : store.nodeOf(topic), way, orderUs);
      } else {
        refusals.push([index, 'quota-exceeded']);
        continue;
      }
      if (isStored) positions.set(topic, change.position);
      else refusals.push([index, 'not-stored']);
    }
    counts[DROP.retainedFull] += refusals.length;
    this.#append(change, positions, way);
    return refusals;
  }

  /** @param positions the change to write for each topic. */
  #append(change: ChangeBatchReader, positions: ReadonlyMap<string, number>, way: number): void {
    const nowMs = this.#context.clock.nowMs();
    const target = { ...this.#targets()[0] }; // The partitions share the stream and its settings.
    const arrival = { ...UNTOLD, sourceMark: sourceMarkFor(way) };
    let records: OpenBatch | null = null;
    let partition = -1;
    for (const [topic, position] of positions) {
      change.seek(position);
      const { bytes, offset, length, version, keyFrom, keyTo } = change;
      if (records === null || change.partition !== partition) {
        partition = change.partition;
        records = this.#log.partition(target.stream, partition, target.settings).open(nowMs);
      }
      target.keyIsTopic = tenantOf(topic) === DEFAULT_TENANT;
      if (change.isDeletion || !target.keyIsTopic) target.key = bytes.subarray(keyFrom, keyTo);
      arrival.orderUs = change.orderUs;
      if (change.isDeletion) appendTombstone(records, target.key, nowMs, arrival);
      else appendFrame(records, target, bytes, offset, length, version, nowMs, arrival);
    }
  }

  /** On a full disk the record stays. The next start finds it expired, or without its tenant. */
  #erase(topic: string): void {
    if (this.#context.journal.state !== 'writable') return;
    const { stream, partition, settings } = this.#context.resolveRetained(topic);
    const nowMs = this.#context.clock.nowMs();
    const last = this.#order.lastDeletionOf(topic);
    const arrival = last === undefined ? UNTOLD : { ...UNTOLD, orderUs: last.orderUs, sourceMark: sourceMarkFor(last.way) };
    appendTombstone(this.#log.partition(stream, partition, settings).open(nowMs), Buffer.from(topic), nowMs, arrival);
  }

  #load({ stream, partition, settings }: LogTarget): void {
    const context = this.#context;
    const messages = new Map<string, readonly [StoredMessage, way: number, orderUs: number]>();
    const log = this.#log.partition(stream, partition, settings);
    const partitions = this.#targets().length;
    const nowUs = context.arrivals.next();
    log.read(log.logStart, Number.POSITIVE_INFINITY, (batch) => {
      while (batch.next()) {
        const { recordsBytes, keyOffset, keyLength } = batch;
        const topic = Buffer.from(recordsBytes.buffer, recordsBytes.byteOffset + keyOffset, Math.max(0, keyLength)).toString();
        // A change that was acknowledged before this one may still be in an outbox, and must not replace it.
        const way = sourceMarkOf(batch) - 1;
        const orderUs = hasOrder(batch) ? Math.min(orderOf(batch), nowUs) : 0;
        const message = messageOf(batch, context.nowMs);
        if (message === null) {
          messages.delete(topic);
          this.#order.noteDeleted(topic, way, orderUs);
        } else {
          const { frame, receivedAtMs, expiresAtMs } = message;
          messages.set(topic, [{ topic, frame, version: 5, receivedAtMs, expiresAtMs }, way, orderUs]);
          if (partitionOfKey(recordsBytes, partitions, keyOffset, keyOffset + keyLength) !== partition)
            context.routes.hasMisplacedRetained = true;
        }
      }
      return true;
    });
    for (const [topic, [message, way, orderUs]] of messages) {
      const restore = (): void => {
        this.#store.restore(message);
        this.#order.noteStored(this.#store.nodeOf(topic), way, orderUs);
      };
      if (context.tenants.facts.has(tenantOf(topic))) takeUp(context, 'retained message', topic, restore);
      else this.#erase(topic); // Its tenant was deleted while the node was down.
    }
  }
}

/** Records do not tell the direct ways apart. */
function sourceMarkFor(way: number): number {
  return Math.max(0, way + 1);
}
