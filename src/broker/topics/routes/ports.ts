import type { GroupId } from '../../../journal/ports.js';
import type { LogTarget, Receiver } from '../../core/model.js';
import type { FanOut } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { PushRows } from '../messages/push-rows.js';
import type { RunView } from '../messages/run-view.js';
import type { Audience, SharedGroup } from '../ports.js';
import type { QueuedGroup } from '../shared/ports.js';
import type { Tenant } from '../tenants/tenants.js';

/** The routing plan of a message. All topics that match the same filters share one plan, so it holds no state of a single topic. */
export interface Plan {
  readonly audience: Audience<Session>;
  /**
   * The receivers of this shard, as the subscriptions and access rules are now. The array and its elements keep their identities until
   * those change. An element may belong to several plans, and stays usable until the turn ends.
   */
  readonly fanOuts: readonly FanOut[];
  readonly receiverCount: number;
  /** The same receivers, in lists that plans share. Each session is in one list, and the array keeps its identity like `fanOuts`. */
  readonly receivers: readonly (readonly Receiver<Session>[])[];
  /** Each message goes to one member of each shared subscription. */
  readonly shared: readonly SharedMembers[];
  /** The queues of shared subscriptions that read the matching filters in the log groups of this shard. */
  readonly queues: readonly QueuedGroup[];
  /** Made when the shard first has to catch up on one of the topics (pushes/deliver-missed.ts). */
  readonly split: SplitPlan;
  /** Whether any shard has a matching subscription at the moment. */
  readonly hasSubscribers: boolean;
  /** Returns the merged options of a session's matching subscriptions, or null if it has none. */
  receiverOf(session: Session): Receiver<Session> | null;
  /** Whether a session with No Local gets its own publishes through another subscription, with QoS 1 or 2. Undefined without No Local. */
  getsOwn(session: Session): boolean | undefined;
  /** The filters whose indexes in a log group get the records. There are none if another shard leads the group. */
  indexesIn(group: GroupId): readonly string[];
  /** See `Route.isUnheard`. */
  isUnheardIn(log: Pick<LogTarget, 'group'> | null): boolean;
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
  /** Delivers the messages that are stored in this shard's logs. It is null if the shard stores no messages. */
  readonly queue: QueuedGroup | null;
  readonly members: readonly FanOut[];
}

/** The plans of one shard, found by the bytes of a topic. */
export interface Plans {
  /** The memory that guarded fan-outs take for their decisions (fan-outs.ts). */
  decisionBytes: number;
  /** Rises when a plan may be outdated. While it stays the same, a run that waits for its commit need not be matched again. */
  readonly version: number;
  ofTopic(tenant: Tenant, topic: Uint8Array, from: number, to: number): Plan;
  ofFrame(tenant: Tenant, bytes: Uint8Array, offset: number): Plan;
  /** Outdates the fan-outs of a session's filters, because it came or went, or its rights or the encoding of its packets changed. */
  onSessionChanged(session: Session): void;
  /** Drops all plans and fan-outs. */
  clear(): void;
  /** A delivery can end a session, and so outdate the fan-out that it is using. Fan-outs are therefore released at the start of a turn. */
  releaseDropped(): void;
}

/** Runs of any topics and publishers, whose frames follow one another in memory and have the same version and first byte. */
export interface RunBatchView {
  /** The batch has the push rows from word `from` to word `to`. */
  readonly rows: PushRows;
  readonly from: number;
  readonly to: number;
  /** All frames as one run, which has no publisher and no place in a log. */
  readonly whole: RunView;
  /** Returns the run of a row. All callers get the same object, and so share its copy. */
  viewOf(at: number): RunView;
  /** Whether the session has published one of the runs. */
  isPublisher(session: Session): boolean;
  /** Puts each run into `context.run` in turn, and calls `deliver`. */
  eachRun(deliver: () => void): void;
  /** Puts the first of each publisher's consecutive runs into `context.run`, and calls `visit` with the number of all their messages. */
  eachPublisher(visit: (messages: number) => void): void;
}

/**
 * Delivers runs to the receivers of this shard. Between `open` and `close`, consecutive runs for the same receivers leave as one block,
 * whatever their topics and publishers are. The order of the runs does not change, and no method changes `context.run`.
 */
export interface Deliveries extends RunBatchView {
  readonly isOpen: boolean;
  /** The caller is within a delivery, such as a will whose connection that delivery has ended. */
  readonly isDelivering: boolean;
  /** The caller must `close` before it takes a new subscription, and before the frames go. */
  open(): void;
  /** Takes the run in `context.run`. Each receiver's share is independent: a slow one costs its own budget. */
  add(fanOuts: readonly FanOut[]): void;
  /** Takes the run of a push row. The row must stay as it is until `close`. */
  addRow(fanOuts: readonly FanOut[], rows: PushRows, at: number): void;
  /** Delivers the runs that were added so far. */
  flush(): void;
  close(): void;
}

/** Decides whether most receivers of a topic lag, and slows publishers down for those on other shards. */
export interface ReceiverLag {
  /** Whether most receivers of the topic of `context.run` lag, on all shards. `session` is one that does. */
  isMajority(session: Session): boolean;
  /**
   * Tells the other shards that the topic of `context.run` lags here, until `onCaughtUp` for this session.
   * @returns false, and tells nothing, unless most of its receivers on this shard lag.
   */
  announce(session: Session): boolean;
  onCaughtUp(session: Session): void;
  /** Stops reading a publisher for a while, because its plan is lagging. */
  hold(connection: TopicConnection): void;
}
