import type { GroupId } from '../../../journal/ports.js';
import type { StoredMessage } from '../../core/model.js';
import type { GroupRequests } from '../../core/peers/ports.js';
import type { Overload } from '../flow/overload.js';
import type { LargeDeliveries } from './large-deliveries.js';

/** A cached message is evicted after this number of ticks without a request. */
const IDLE_TICKS = 50;
/** Loaded messages take at most this much, and at most the size of the backlog budget. The latest one is always kept. */
const CACHE_BYTES_MAX = 32 * 1024 * 1024;

export interface LoadHost {
  readonly peers: Pick<GroupRequests, 'leaderOf'>;
  readonly flow: { readonly overload: Pick<Overload, 'backlogs'>; readonly largeDeliveries: Pick<LargeDeliveries, 'hasWaiting'> };
  later(run: () => void): void;
}

/** Gets null if the message is gone. */
export type OnLoaded = (message: StoredMessage | null) => void;

interface Load {
  readonly leader: GroupId;
  readonly fetch: (done: OnLoaded) => void;
  readonly waiters: OnLoaded[];
}

/** Fetches a large stored message once for all sessions of this shard that want it, and one message at a time from each leader. */
export class LargeLoads {
  readonly #host: LoadHost;
  /** The least recently used comes first. */
  readonly #cache = new Map<string, { readonly message: StoredMessage; readonly usedTick: number }>();
  /** The loads that are queued or under way. A session waits for its loads before it asks for more. */
  readonly #loads = new Map<string, Load>();
  readonly #busyLeaders = new Set<GroupId>();
  #cachedBytes = 0;
  #tick = 0;

  constructor(host: LoadHost) {
    this.#host = host;
  }

  /** @param key never names another message. @param done may be called within. */
  get(key: string, group: GroupId, fetch: Load['fetch'], done: OnLoaded): void {
    const cached = this.#cache.get(key);
    const load = this.#loads.get(key);
    if (cached !== undefined) {
      this.#cache.delete(key);
      this.#cache.set(key, { message: cached.message, usedTick: this.#tick });
      done(cached.message);
    } else if (load !== undefined) load.waiters.push(done);
    else {
      const added: Load = { leader: this.#host.peers.leaderOf(group), fetch, waiters: [done] };
      this.#loads.set(key, added);
      this.#maybeStart(key, added);
    }
  }

  onTick(): void {
    this.#tick += 1;
    if (this.#cache.size > 0) this.#evict();
    if (this.#loads.size > 0) this.#startQueued();
  }

  #startQueued(): void {
    for (const [key, load] of this.#loads) this.#maybeStart(key, load);
  }

  #maybeStart(key: string, load: Load): void {
    const { overload, largeDeliveries } = this.#host.flow;
    if (this.#busyLeaders.has(load.leader)) return;
    // The message could only join those that already wait for the transport.
    if (largeDeliveries.hasWaiting && overload.backlogs.usedBytes > overload.backlogs.bytesMax) return;
    this.#busyLeaders.add(load.leader);
    this.#host.later(() => load.fetch((message) => this.#onLoaded(key, load, message)));
  }

  #onLoaded(key: string, { leader, waiters }: Load, message: StoredMessage | null): void {
    this.#loads.delete(key);
    if (message !== null) {
      this.#cache.set(key, { message, usedTick: this.#tick });
      this.#cachedBytes += message.frame.length;
      this.#evict();
    }
    for (const done of waiters) done(message);
    this.#busyLeaders.delete(leader);
    this.#startQueued();
  }

  #evict(): void {
    const bytesMax = Math.min(CACHE_BYTES_MAX, this.#host.flow.overload.backlogs.bytesMax);
    for (const [key, { message, usedTick }] of this.#cache) {
      const fits = this.#cachedBytes <= bytesMax || this.#cache.size === 1;
      if (fits && this.#tick - usedTick < IDLE_TICKS) return;
      this.#cache.delete(key);
      this.#cachedBytes -= message.frame.length;
    }
  }
}
