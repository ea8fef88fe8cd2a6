import type { Clock } from '../../../base/clock.js';
import type { GroupRole } from '../../../broker/core/leadership/ports.js';
import type { PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import type { GroupLog, StateTable } from '../../../journal/ports.js';

/*
  An orderly consumer locks its queues, and renews the locks every 20 s. The table `rocketmq-locks` has the owner's client id under
  `<topic id> <queue> <consumer group>`. Renewals are not stored: a new leader counts every lock as just renewed.
*/

const TABLE = 'rocketmq-locks';
const LOCK_MS = 60_000;
const LOCKS_MAX = 2 ** 15;

interface Lock {
  readonly owner: string;
  /** By the monotonic clock. */
  readonly untilMs: number;
}

/** The locks of the consumer groups whose home is one log group, for one lead. */
export class QueueLocks implements GroupRole {
  readonly #table: StateTable;
  readonly #clock: Clock;
  /** By row key, in the order of their ends. */
  readonly #locks = new Map<string, Lock>();
  /** The number of locks of each consumer group that has any. */
  readonly #counts = new Map<string, number>();

  constructor(log: GroupLog, clock: Clock) {
    this.#table = log.table(TABLE);
    this.#clock = clock;
    for (const [key, value] of this.#table.entries()) this.#renew(key, Buffer.from(value).toString());
  }

  hasAny(group: string): boolean {
    return this.#counts.has(group);
  }

  /** @returns whether the client has the lock now. */
  lock(group: string, queue: PartitionAddress, clientId: string): boolean {
    const key = keyOf(group, queue);
    const owner = this.#locks.get(key)?.owner;
    if (owner === undefined ? this.#locks.size >= LOCKS_MAX : owner !== clientId) return false;
    if (owner === undefined) this.#table.put(key, new TextEncoder().encode(clientId));
    this.#renew(key, clientId);
    return true;
  }

  /** @returns whether the client had the lock. */
  unlock(group: string, queue: PartitionAddress, clientId: string): boolean {
    const key = keyOf(group, queue);
    const isOwner = this.#locks.get(key)?.owner === clientId;
    if (isOwner) this.#delete(key);
    return isOwner;
  }

  expire(): void {
    for (const [key, { untilMs }] of this.#locks) {
      if (untilMs > this.#clock.monotonicMs()) return;
      this.#delete(key);
    }
  }

  end(): void {}

  #renew(key: string, owner: string): void {
    if (!this.#locks.delete(key)) this.#count(key, 1);
    this.#locks.set(key, { owner, untilMs: this.#clock.monotonicMs() + LOCK_MS });
  }

  #delete(key: string): void {
    this.#locks.delete(key);
    this.#table.delete(key);
    this.#count(key, -1);
  }

  #count(key: string, change: number): void {
    const group = key.split(' ').slice(2).join(' ');
    const count = (this.#counts.get(group) ?? 0) + change;
    if (count === 0) this.#counts.delete(group);
    else this.#counts.set(group, count);
  }
}

function keyOf(group: string, { topicId, partition }: PartitionAddress): string {
  return `${topicId} ${partition} ${group}`;
}
