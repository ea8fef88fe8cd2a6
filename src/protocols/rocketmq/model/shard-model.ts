import { DeadlineHeap } from '../../../base/deadline-heap.js';
import type { Task } from '../../../base/task.js';
import { wait } from '../../../base/task.js';
import type { ProtocolHost } from '../../../broker/host/ports.js';
import { GroupHomes } from '../groups/group-homes.js';
import type { RocketMqParts } from '../ports.js';
import { Clients } from './clients.js';
import type { FilteringCodec } from './filters.js';
import { Groups } from './groups.js';
import { Topics } from './topics.js';
import { Traffic } from './traffic.js';

/** What both of RocketMQ's protocols share on one shard. The shard of a lane has it too, because it leads consumer groups. */
export class RocketMqModel {
  readonly parts: RocketMqParts;
  readonly host: ProtocolHost;
  readonly codec: FilteringCodec;
  readonly topics: Topics;
  readonly clients: Clients;
  readonly groups: Groups;
  readonly homes: GroupHomes;
  readonly traffic: Traffic;
  /** By the monotonic clock. */
  readonly #timers = new DeadlineHeap<() => void>();

  constructor(parts: RocketMqParts, codec: FilteringCodec) {
    this.parts = parts;
    this.host = parts.host;
    this.codec = codec;
    this.topics = new Topics(parts.streams);
    this.clients = new Clients(parts);
    this.groups = new Groups(parts, this.clients);
    this.homes = new GroupHomes(parts);
    this.traffic = new Traffic(parts);
  }

  /** Calls back with the first tick after the delay. @returns a function that cancels that. */
  setTimer(delayMs: number, done: () => void): () => void {
    let isCancelled = false;
    const onDue = (): void => {
      if (!isCancelled) done();
    };
    this.#timers.set(onDue, this.host.clock.monotonicMs() + Math.max(1, delayMs));
    return () => {
      isCancelled = true;
      this.#timers.delete(onDue);
    };
  }

  *nextTick(): Task<void> {
    yield* wait((resume) => void this.setTimer(0, resume));
  }

  onTick(): void {
    const { host } = this;
    this.#timers.advance(host.clock.monotonicMs(), (onDue) => host.later(onDue));
    this.homes.onTick();
    this.traffic.onTick();
  }
}
