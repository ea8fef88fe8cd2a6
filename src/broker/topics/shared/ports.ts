import type { GroupId, GroupLog, RecordBatch, Sequence } from '../../../journal/ports.js';
import type { Receiver } from '../../core/model.js';
import type { Front } from '../../core/peers/ports.js';
import type { SessionName } from './offers.js';

/*
  How a shared subscription (MQTT 5.0 §4.8.2) chooses who gets a message:

    round-robin      one after another
    sticky           the first of all that can take it: one does the work, the others stand by
    random           anybody
    hash-client      by the publisher: what one client publishes goes to one member
    hash-topic       by the topic
    least-inflight   who has the fewest unacknowledged and waiting

  Hashes are by rendezvous: a member that comes or goes moves only its own share of the keys.
*/
export type SharedStrategy = 'round-robin' | 'sticky' | 'random' | 'hash-client' | 'hash-topic' | 'least-inflight';

/** What the settings say of a group. */
export interface SharedPolicy {
  readonly strategy: SharedStrategy;
  /** Messages are kept also if no member outlives its connection, and so long without any member. */
  readonly isDurable: boolean;
  readonly keepMs: number;
  /** Of messages that wait; beyond, the oldest go. Of the shard's share of the queue. */
  readonly messagesMax: number;
  readonly bytesMax: number;
  /** Take the place of those limits while a member acknowledges messages. They may be infinite. */
  readonly activeMessagesMax: number;
  readonly activeBytesMax: number;
}

/** By the group's name and the filter inside. */
export type SharedPolicies = (group: string, filter: string) => SharedPolicy;

/** What the choice depends on beside the group: one object per shard, filled in by the protocol before each question. */
export interface SharedChoice<S> {
  /** Of the topic and of the publisher's client identifier, 32 bits. */
  topicHash: number;
  publisherHash: number;
  /** Whether the member could be given the message now. */
  isFree(member: Receiver<S>): boolean;
  /** Whether it is to be kept for the member although others are free: it is there, and only has its hands full. */
  isThere(member: Receiver<S>): boolean;
  /** Messages that the member has and has not acknowledged. */
  loadOf(member: Receiver<S>): number;
}

/*
  Queues of shared subscriptions. Where a member has QoS 1 or 2, or the settings say so, what is published with QoS 1 or 2 is kept
  while nobody can take it. Nothing is copied: a queue is a cursor over the index of the inner filter, in each group of the journal, and its owner
  is the shard that has the group.

    shard of a member                                  owner of the logs
      join, window, leave        ----------------->    who is there, and how many messages it may have in hand
                                 <-----------------    joined: what is published from now on is kept
                                 <-----------------    given: messages, each to one member
      done                       ----------------->    settled: the client has it; finished: it had taken it (taking.ts); released:
                                                       somebody else may have it; refused: somebody else must
*/
/** To an owner of queues. */
export type SharedQueueOrder =
  | {
      readonly kind: 'shared-join';
      /** What the sender calls the member. Never given out again. */
      readonly member: number;
      /** The subscription's filter, `$share/...` included. */
      readonly key: string;
      /** Null if its session ends with its connection. */
      readonly session: SessionName | null;
      readonly qos: 0 | 1 | 2;
      /** Messages it may have in hand from this owner; 0 while it is away. */
      readonly window: number;
      /** 32 bits, always the same for one client. */
      readonly hash: number;
      /** Its place among the members of the sender (member-seats.ts). */
      readonly seat?: number;
    }
  | { readonly kind: 'shared-seat'; readonly member: number; readonly seat: number }
  | { readonly kind: 'shared-window'; readonly member: number; readonly window: number }
  | { readonly kind: 'shared-leave'; readonly member: number }
  | { readonly kind: 'shared-done'; readonly members: readonly SharedDone[] };

/** Messages that a queue gives to one member. */
export interface SharedGiven {
  readonly member: number;
  /** In the order of the frames: how many are of which group. */
  readonly groups: readonly (readonly [group: GroupId, count: number])[];
  readonly sequences: readonly Sequence[];
  /** PUBLISH packets of MQTT 5, one behind the other. */
  readonly frames: Uint8Array;
}

/** Of one member; places are pairs of group and sequence. */
export interface SharedDone {
  readonly member: number;
  /** Nodes of 0.11 read this list without a default. */
  readonly settled: readonly [];
  /** The log group, first sequence and count of each range. */
  readonly settledRanges: readonly number[];
  /** How many messages that its session had taken it no longer has in hand. */
  readonly finished: number;
  readonly released: readonly number[];
  readonly refused: readonly number[];
}

/** A group that may get messages for a queue, and that another shard leads. `home` is a group that has a part of the queue. */
export type MissingPart = readonly [home: GroupId, key: string, group: GroupId];

/** Why a queue gives a message to no further member. */
export type QueueDrop =
  /** The queue is over its limit. */
  | 'full'
  /** Access rules keep the message from every member. */
  | 'forbidden'
  /** The queue has ended. */
  | 'ended'
  /** The log has lost the message. */
  | 'removed'
  /** The Message Expiry Interval has passed. */
  | 'expired'
  /** The message has QoS 2, and a member with a clean session may have got it (offers.ts). */
  | 'in-doubt';

/** How many messages a queue has dropped for one reason, and when it dropped the last one, in milliseconds since the epoch. */
export type QueueDrops = readonly [why: QueueDrop, count: number, lastAtMs: number];

/** The result of `makeFrame` for a message that has expired. */
export const EXPIRED = -2;

/** What the protocol does for the queues of its shard. */
export interface SharedQueueHost {
  /**
   * Makes the frame of a record, as members get it: `frameLength` bytes of `frame`, from `frameOffset` on.
   * @returns its QoS, `EXPIRED`, or -1 if the record is no message.
   */
  makeFrame(batch: RecordBatch): number;
  /** Like `makeFrame`, from a frame as it was published in this turn. @returns -1 if the record has to be read instead. */
  takeFrame(bytes: Uint8Array, offset: number, version: 4 | 5): number;
  readonly frame: Uint8Array;
  readonly frameOffset: number;
  readonly frameLength: number;
  /** Sends messages to the front of a member. The bytes are the caller's again after the call. */
  give(front: Front, given: SharedGiven): void;
  /** Of the topic of that frame. */
  topicHash(): number;
  /** Calls back when each group has committed what this turn writes to it, or has lost it. */
  whenCommitted(logs: readonly GroupLog[], done: (lost: readonly GroupId[]) => void): void;
  /** Has groups of other shards begin these parts. `done` when they are committed. */
  extend(parts: readonly MissingPart[], done: () => void): void;
  /** Asks the session's home to end the session's offers of a group. The answer is `onRecalled`, unless the request is lost. */
  recall(session: SessionName, group: GroupId, ticket: number): void;
  /** Calls back when each front has read what this shard has sent it, or has died. */
  whenFrontsCaughtUp(fronts: readonly Front[], done: () => void): void;
  /** Calls back when every home of sessions has a leader that serves. */
  whenHomesServe(done: () => void): void;
  takeTicket(): number;
  nowMs(): number;
  onDropped(count: number, why: QueueDrop): void;
}

/** A shared subscription whose messages are kept, as far as this shard has the logs. */
export interface QueuedGroup {
  readonly key: string;
  /** Whether the record, which is committed, is the queue's. Those that were under way when the queue began are not. */
  takes(group: GroupId, sequence: Sequence): boolean;
  /** Records were committed that it may have; the publisher of the first is known by its hash. */
  note(group: GroupId, sequence: Sequence, count: number, publisherHash: number): void;
  /** Adds the frames of those records. They must stay in their memory until the turn ends. */
  noteFrames(group: GroupId, sequence: Sequence, count: number, bytes: Uint8Array, offset: number, version: 4 | 5): void;
}

/** For operators. */
export interface QueueView {
  readonly key: string;
  readonly strategy: SharedStrategy;
  /** It keeps its messages while no member is connected. */
  readonly isDurable: boolean;
  readonly members: readonly {
    readonly front: Front;
    readonly member: number;
    readonly isDurable: boolean;
    readonly window: number;
    readonly inHand: number;
  }[];
  /** Messages that nobody has yet, and those that members have in hand. */
  readonly waiting: number;
  readonly inHand: number;
  /** The timestamp of the oldest of them; 0 if there is none, or it cannot be read now. */
  readonly oldestAtMs: number;
}

/** A queue has settled everything before `floor` in one group. */
export interface QueuePosition {
  readonly log: GroupLog;
  readonly filter: string;
  readonly floor: Sequence;
}

/** The queues that this shard owns. */
export interface SharedQueueOwner {
  /** Set once by the engine, before the first message. */
  host: SharedQueueHost;
  find(key: string): QueuedGroup | null;
  /** Queues of a filter's index. */
  ofFilter(filter: string): readonly QueuedGroup[];
  /** @param onJoined is called after a join, when what is published from now on is kept. A join may be repeated. */
  onOrder(from: Front, order: SharedQueueOrder, onJoined?: () => void): void;
  /**
   * Delivers waiting messages and stores what has changed, near the end of a turn. Returns whether there is more to do.
   * @param isDraining says that the lead of the lane is about to move. The queues then deliver nothing more from the disk.
   */
  turn(isDraining: boolean): boolean;
  onTick(nowMs: number): void;
  onFrontLost(front: Front): void;
  /** Topics may go to other logs from now on. */
  onStreamsChanged(): void;
  /** The parts that the queues of these filters need on other shards. */
  missingParts(isMeant: (filter: string) => boolean): readonly MissingPart[];
  /** Gives a queue a part in a group of this shard, unless it has one. */
  extend(key: string, group: GroupId): void;
  /** Opens the parts that a group's tables have, and recalls their offers. */
  beginLead(log: GroupLog): void;
  endLead(log: GroupLog): void;
  /** Whether all members have acknowledged their messages, apart from silent ones. */
  readonly isDrained: boolean;
  /** A session has committed that it has taken these offered messages. */
  onTaken(key: string, group: GroupId, uid: number, sequences: readonly Sequence[]): void;
  onRecalled(ticket: number, uid: number): void;
  positions(): Iterable<QueuePosition>;
  /** Of all shared subscriptions, whether their messages are kept or not. */
  keys(): Iterable<string>;
  view(key: string): QueueView | null;
  /** The drops of a queue since this shard opened it. */
  dropsOf(key: string): readonly QueueDrops[];
}
