import type { FanOut } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { OpenTap } from '../observe/live-events.js';
import type { Route, SharedGroup } from '../ports.js';
import type { QueuedGroup } from '../shared/ports.js';

/** What a publish to one topic does, compiled. */
export interface Plan {
  /** `context.sessionEpoch` when it was made: online sessions and how they are encoded were these. */
  readonly epoch: number;
  /** Of the route's tenant, for other shards. */
  readonly tenantNumber: number;
  /** Of the route, as clients know it. */
  readonly topic: string;
  /** The receivers of this shard, by protocol. */
  readonly fanOuts: readonly FanOut[];
  /** Shared subscriptions: one of the members each, message by message. */
  readonly shared: readonly SharedMembers[];
  /** Those whose messages are kept, if this shard has the log. */
  readonly queues: readonly QueuedGroup[];
  /** For those that choose by topic. */
  readonly topicHash: number;
  /** Receivers of this shard whom the rules keep the topic from. */
  readonly denied: number;
  /** Nobody on any shard is subscribed. */
  readonly isUnheard: boolean;
  /** A topic that clients do not publish to as to others: it is reserved for the server, delayed, or has a non-character. */
  readonly isSetApart: boolean;
  /**
   * Subscribers of this shard with No Local, to whom their own publishes are not as those of others; null: there are none. True: they have other
   * subscriptions too, by which these are kept for them.
   */
  readonly own: ReadonlyMap<Session, boolean> | null;
  /** Operators who look at its messages; null: there are none. */
  readonly taps: readonly OpenTap[] | null;
  /** Made when the shard first has to catch up on the topic (pushes/deliver-missed.ts). */
  split: SplitPlan | null;
}

/** The receivers of this shard, by how they get what was not pushed to them. */
export interface SplitPlan {
  /** Persistent sessions, which pull it. */
  readonly persistent: readonly FanOut[];
  /** Clean sessions, which get it from the front. */
  readonly clean: readonly FanOut[];
  readonly cleanCount: number;
  /** When the latest subscription of a clean session was made, in milliseconds since the epoch. */
  readonly latestSinceMs: number;
  readonly hasNoLocal: boolean;
}

/** The members of a shared subscription on this shard, each alone, in the order of `group.members`. */
export interface SharedMembers {
  readonly group: SharedGroup<Session>;
  /** What this shard's logs have is given by it and not from here; null: nothing is kept. */
  readonly queue: QueuedGroup | null;
  readonly members: readonly FanOut[];
}

/** The route is given up or compiled anew. */
export function releasePlan(route: Route<Session>): void {
  const plan = route.plan as Plan | null;
  route.plan = null;
  if (plan === null) return;
  for (const fanOut of plan.fanOuts) fanOut.release();
  if (plan.split !== null) for (const fanOut of [...plan.split.persistent, ...plan.split.clean]) fanOut.release();
}
