import { tenantOf } from '../../base/tenant-names.js';
import type { GroupLog } from '../../journal/ports.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import type { ShardContext } from '../context.js';
import type { GroupRole } from '../leadership/ports.js';
import { appendFrame, appendTombstone } from '../messages/append-record.js';
import { messageOf } from '../messages/record.js';
import type { LogTarget, RetainStatus, StoredMessage } from '../model.js';
import { takeUp } from '../sessions/set-aside.js';
import type { RetainedStore } from './retained.js';
import { WriteOrder } from './write-order.js';

/** A retained message, or its deletion, on the way to the log group that keeps its topic. */
export interface RetainedChange {
  /** The routing name. */
  readonly topic: string;
  readonly message: StoredMessage | null;
  /** When it was published (base/arrival-clock.ts). */
  readonly orderUs: number;
}

/**
 * The retained messages of one log group. They are the group's partitions of the stream `mqtt.retained`: the key is the topic, the last
 * record counts, and a record without a value says that the topic has none.
 */
export class RetainedGroup implements GroupRole {
  readonly #context: ShardContext;
  readonly #log: GroupLog;
  readonly #store: RetainedStore;
  readonly #order = new WriteOrder();

  /** Loads what the group has committed. @param targets all partitions of the stream. */
  constructor(context: ShardContext, log: GroupLog, targets: readonly LogTarget[]) {
    this.#context = context;
    this.#log = log;
    this.#store = context.broker.retained.open(log.id, (topic) => this.#erase(topic));
    for (const target of targets) if (target.group === log.id) this.#load(target);
  }

  end(): void {
    this.#context.broker.retained.close(this.#log.id);
  }

  /**
   * Makes the change in memory.
   * @param way see `WriteOrder`.
   * @param isStored the change is appended to the open entry too.
   */
  apply({ topic, message, orderUs }: RetainedChange, way: number, isStored: boolean): RetainStatus {
    const { arrivals, counts, nowMs } = this.#context;
    // A stamp from before a restart lies in the future if the clock was set back.
    if (!this.#order.admit(topic, way, Math.min(orderUs, arrivals.next()))) return 'stored';
    // The frame is copied, because it may be a small part of the memory in which it came.
    if (message === null) this.#store.remove(topic);
    else if (!this.#store.put({ ...message, frame: new Uint8Array(message.frame) }, nowMs)) {
      counts[DROP.retainedFull] += 1;
      return 'quota-exceeded';
    }
    if (isStored) this.#append(topic, message);
    else counts[DROP.retainedFull] += 1;
    return isStored ? 'stored' : 'not-stored';
  }

  /** On a full disk the record stays. The next start finds it expired, or without its tenant. */
  #erase(topic: string): void {
    if (this.#context.journal.state === 'writable') this.#append(topic, null);
  }

  #append(topic: string, message: StoredMessage | null): void {
    const target = this.#context.resolveRetained(topic);
    const nowMs = this.#context.clock.nowMs();
    const batch = this.#log.partition(target.stream, target.partition, target.settings).open(nowMs);
    if (message === null) appendTombstone(batch, target.key, nowMs);
    else appendFrame(batch, target, message.frame, 0, message.frame.length, message.version, nowMs);
  }

  #load({ stream, partition, settings }: LogTarget): void {
    const context = this.#context;
    const messages = new Map<string, StoredMessage>();
    const log = this.#log.partition(stream, partition, settings);
    log.read(log.logStart, Number.POSITIVE_INFINITY, (batch) => {
      while (batch.next()) {
        const { recordsBytes, keyOffset, keyLength } = batch;
        const topic = Buffer.from(recordsBytes.buffer, recordsBytes.byteOffset + keyOffset, Math.max(0, keyLength)).toString();
        const message = messageOf(batch, context.nowMs);
        if (message === null) messages.delete(topic);
        else {
          const { frame, receivedAtMs, expiresAtMs } = message;
          messages.set(topic, { topic, frame, version: 5, receivedAtMs, expiresAtMs });
        }
      }
      return true;
    });
    for (const [topic, message] of messages) {
      if (context.tenants.facts.has(tenantOf(topic))) takeUp(context, 'retained message', topic, () => this.#store.restore(message));
      else this.#erase(topic); // Its tenant was deleted while the node was down.
    }
  }
}
