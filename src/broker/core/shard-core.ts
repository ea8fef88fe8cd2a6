import type { BufferPool } from '../../base/buffer-pool.js';
import type { Clock } from '../../base/clock.js';
import type { Features } from '../../base/features.js';
import type { Logger } from '../../base/logger.js';
import type { GroupLog, JournalView } from '../../journal/ports.js';
import type { Leadership } from './leadership/leadership.js';
import type { Observed } from './observed.js';
import type { Outboxes } from './outbox/outboxes.js';
import type { Peers } from './peers/peers.js';
import type { Call } from './peers/ports.js';

/** A part of the broker that has work to do at every tick or at the end of a turn. */
export interface Extension {
  /** Called every 100 ms. */
  onTick(): void;
  /** Sends what the turn has collected. @returns whether there was anything. */
  endTurn(): boolean;
}

/** The services of a shard that any model with durable state needs. Use them on the shard's thread, within a turn. */
export interface ShardCore {
  readonly journal: JournalView;
  readonly leadership: Leadership;
  readonly peers: Peers;
  readonly outbox: Outboxes;
  readonly features: Features;
  readonly clock: Clock;
  /** The start of the current turn, in milliseconds since the epoch. It is exact enough for expiry. */
  readonly nowMs: number;
  readonly log: Logger;
  /** The shard's counters, indexed by the constants of telemetry/metrics: `counts[DROP.expired] += 1`. */
  readonly counts: Float64Array;
  readonly buffers: BufferPool;
  readonly extensions: Extension[];
  readonly observed: Observed;
  /** Runs a short piece of work soon, in a later turn. */
  later(run: () => void): void;
  /**
   * Calls `done` when it is certain that this shard still led the group at the time of this call. A deposed leader does not know that its
   * tables are old, and never gets there. Outside a cluster `done` is called at once, and so it is on a full disk, where reading must go on.
   */
  whenLeadConfirmed(log: GroupLog, done: () => void): void;
  /** Whether the link to the caller is so congested that a long answer should wait. */
  isLinkFull(call: Pick<Call<never>, 'from'>): boolean;
  /** Returns an id for a request that another shard answers. It has 31 bits, so that it is a small integer. */
  takeTicket(): number;
}
