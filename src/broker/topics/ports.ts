import type { Appended } from './publish/appended.js';

/*
  What the protocols and the runtime see of the broker. One broker per shard; it is called on its shard's thread only.

  S is the protocol's subscriber (for MQTT: the session). The broker compares it by identity and reads nothing of it.
  A `done` may be called before the call returns.
*/

import type { GroupPositions, HeldSubscription, LogTarget, Receiver, ShardId, SubscribeRequest, SubscribeResult } from '../core/model.js';
import type { PeerRequestMessage } from '../core/peers/ports.js';
import type { DurableAudience, ShardFilters } from './filters/shard-filters.js';
import type { RunRows } from './messages/run-rows.js';
import type { PeerMessage } from './peer-messages.js';
import type { RetainedFound, RetainedMessages } from './retained/retained-messages.js';
import type { ExactInterest, InterestScope } from './routes/interest-scope.js';
import type { Subscription } from './routes/subscription.js';
import type { SharedChoice, SharedPolicy, SharedQueueOwner } from './shared/ports.js';

/**
 * A shared subscription (MQTT 5 §4.8.2) that matches a topic: each message goes to one member, wherever that is. The choice is made where
 * the message is published, without asking anybody.
 */
export interface SharedGroup<S> {
  /** The subscription's filter, `$share/...` included. */
  readonly key: string;
  readonly policy: SharedPolicy;
  /** On this shard. */
  readonly members: readonly Receiver<S>[];
  /** The shards that have members, which may include this one. */
  readonly peers: readonly ShardId[];
  /** Who gets the next message: an index of `members`, or ~shard (negative) if it is for a member there, which that shard picks. */
  next(choice: SharedChoice<S>): number;
  /** Chooses another shard for a message from `from` that no member here can take now. @returns -1 if the message stays here. */
  shardToPassTo(choice: SharedChoice<S>, from: ShardId, passes: number): ShardId;
  /** What `shard` calls this group. */
  numberOn(shard: ShardId): number;
}

/** Who wants the messages of a topic. It depends only on the filters that match. */
export interface Audience<S> extends Pick<Route<S>, 'shards' | 'shared'>, DurableAudience {
  /** This shard has a matching subscription that is not shared. */
  readonly hasReceivers: boolean;
  /** Most of the shards that want the topic have announced that its receivers lag (routes/lagging-receivers.ts). */
  readonly isLagging: boolean;
  /** They would be most if this shard were one of them. */
  readonly lagsWithThisShard: boolean;
}

/** Where the messages of one topic go at the moment. Routes are not kept: the publish path uses plans (routes/plans.ts). */
export interface Route<S> {
  /** The routing name (tenant-names.ts), the topic as clients of the tenant know it, and the tenant. */
  readonly routing: string;
  readonly topic: string;
  readonly tenant: string;
  /** Other shards with at least one matching subscription, ascending. */
  readonly shards: readonly ShardId[];
  /** Each of them gets one copy of every message; their members do not count for `shards`. */
  readonly shared: readonly SharedGroup<S>[];
  /** It is certain that nobody of this node has a matching subscription. */
  readonly isUnheard: boolean;
  /** A persistent session or a shared queue may read the topic by an index. The leader of its log knows exactly: see `durable`. */
  readonly isIndexed: boolean;
  /** A change of streams moves the topic to `log`, whose group may lack filters yet. Nothing may be appended there until that is over. */
  readonly isMoving: boolean;
  /** Null: messages of this topic are only passed on. */
  readonly log: LogTarget | null;
  /** Durable filters that match, if the log is of this shard: their indexes get every record. */
  readonly durable: readonly string[];
}

export interface RouteWithReceivers<S> extends Route<S> {
  /** The subscribers on this shard, without the members of shared subscriptions. */
  readonly receivers: readonly Receiver<S>[];
}

export interface Broker<S> {
  readonly shard: ShardId;
  /** See `PeerLinks`. */
  readonly members: readonly ShardId[];
  /** Random for each process, so that clients cannot choose names that collide in a hash table. */
  readonly hashSeed: number;
  /** Reports that the audience of a filter has changed. `exists` is false when nothing refers to the filter any more. */
  onFilterChanged: (filter: string, exists: boolean) => void;
  /** Reports a change among this shard's subscriptions to a filter, `$share/...` included. Most leave its audience as it is. */
  onSubscribersChanged: (filter: string) => void;
  /** Reports that any audience may have changed. */
  onAllFiltersChanged: () => void;
  /** Reports that topics which fit a shape may have got their first subscriber. */
  onShapedAdded: () => void;
  audienceOf(routing: string): Audience<S>;
  /** Lists the matching filters that have a subscriber on this shard, without shared subscriptions. */
  subscribedFiltersOf(routing: string): string[];
  /** Returns the ring of each filter that has a subscriber on this shard, by one of its subscriptions. */
  ringsOf(filters: readonly string[]): Subscription<S>[];
  subscriptionOf(subscriber: S, filter: string): Subscription<S> | undefined;
  /** From now on, new exact filters are told only to the lanes that need them. Audiences may then lack subscribers (routes/cluster). */
  useScope(scope: InterestScope): void;
  exactInterestOf(routing: string): ExactInterest;
  /** Lists the filters of this shard and those that it was told, without shared subscriptions. */
  knownFilters(): Iterable<string>;
  /** Whether this shard may push runs to another one. */
  pushesTo(shard: ShardId): boolean;
  /** Reports that a peer has told a filter, before that is confirmed. */
  onPeerSubscribed: (peer: ShardId) => void;
  /** Reports that a subscription has not waited for a lane that is down. */
  onLaneSkipped: (lane: ShardId) => void;
  /** Like `Audience.isLagging` or `lagsWithThisShard`, with further shards that want the topic. */
  isLaggingAmong(routing: string, others: readonly ShardId[], countsThisShard?: boolean): boolean;
  /** Sends the filters that this turn has collected. */
  endTurn(): void;
  /** Tells the other shards all filters whose receivers lag here. */
  tellLagging(filters: readonly string[]): void;
  /** Reports that some filter lags no longer on another shard. */
  onLagEased: () => void;
  /** Whether somebody on any shard subscribes to it now. */
  isHeard(routing: string): boolean;
  /** Works out the route of a routing name without using a plan. */
  compileRoute(routing: string): RouteWithReceivers<S>;
  /** Whose turn it is in a group of this shard, for a message that another shard sent to it by its number. Null if the last member left meanwhile. */
  sharedMember(group: number, choice: SharedChoice<S>): Receiver<S> | null;
  /** Finds a shared subscription by this shard's number for it. */
  sharedGroup(group: number): SharedGroup<S> | undefined;
  /** Finds a shared subscription by its filter, `$share/...` included. */
  sharedGroupOf(key: string): SharedGroup<S> | undefined;
  /** Tells the other shards how busy the members of shared subscriptions are here. Every tick. */
  tellSharedLoads(choice: SharedChoice<S>): void;
  /** Adds or replaces subscriptions; `done` when every shard routes by them. Filters were checked by the protocol. Results in order of the requests. */
  subscribe(subscriber: S, requests: readonly SubscribeRequest[], done: (results: readonly SubscribeResult[]) => void): void;
  /** Which of the filters existed. Takes effect at once. */
  unsubscribe(subscriber: S, filters: readonly string[]): readonly boolean[];
  /** Takes away everything a subscriber had: its session ended or moved. */
  forget(subscriber: S): void;
  /** Copies all subscriptions, of which a gateway has thousands. A step that concerns few of them must not call it. */
  subscriptionsOf(subscriber: S): readonly HeldSubscription[];
  /** Is no copy, so the subscriptions must not change while the caller iterates. */
  filtersOf(subscriber: S): Iterable<string>;
  subscriptionCountOf(subscriber: S): number;
  /** The sum of the lengths of the subscriber's filters. */
  filterCharactersOf(subscriber: S): number;
  /** How a subscriber gets the messages of a routing name by those of its subscriptions that are meant; null: not at all. Routes say it of all. */
  receiverOf(subscriber: S, routing: string, isMeant: (subscription: HeldSubscription) => boolean): Receiver<S> | null;
  /** No subscription of this shard has a later `sinceMs`. */
  readonly latestSubscribedMs: number;
  /** Set once by the engine: so many subscriptions of the filter were added, or taken away. */
  onSubscribed: (filter: string, amount: number) => void;
  /** The retained messages of the groups that this shard leads. They are written by retained/retain.ts. */
  readonly retained: RetainedMessages;
  /** The first page of those that match a filter, and the places of the rest. */
  firstRetained(filter: string): RetainedFound;
  /** The tenant was deleted: its retained messages go, of this shard. */
  forgetTenant(tenant: string): void;
  /** Tells every shard that it has heard all subscriptions that this shard has from before its start. */
  endAnnouncements(): void;
  /** Filters of sessions that outlive their connection. */
  readonly filters: ShardFilters;
  /** False while the successor of a dead shard has not heard what the clients of the others subscribe to. What it publishes would miss them. */
  readonly knowsLiveInterest: boolean;
  /** Subscriptions stop waiting for the lane. See `GroupRequests.isDown`. */
  onLaneDown(lane: ShardId): void;
  /** A split has added these lanes. The interest is incomplete until they have told the filters of the sessions that they took over. */
  awaitLanes(lanes: readonly ShardId[]): void;
  /** Shared subscriptions whose messages are kept, where this shard has the logs. */
  readonly queues: SharedQueueOwner;
  /** Set once by the engine. */
  onRequestMessage: (from: ShardId, message: PeerRequestMessage) => void;
  /** To a peer, or to this shard itself: then it is handled before the call returns. */
  sendRequestMessage(to: ShardId, message: PeerRequestMessage): void;
  /** Whether anybody on the node may be subscribed to anything, or have been before a restart. */
  readonly hasSubscribers: boolean;
  /** Counts for status pages. */
  readonly subscriptionCount: number;
  readonly retainedCount: number;
  retainedBytesOf(tenant: string): number;
  /** Expires retained messages and unwanted queues. */
  onTick(nowMs: number): void;
}

/** Filters of a session, and from where on in groups where it is still before that. */
export type FilterPositions = readonly (readonly [filter: string, since: GroupPositions])[];

/** How a broker reaches the other shards. First in, first out per peer. */
export interface PeerLinks {
  /** See `GroupRequests.isDown`. The lane stays one of `members`. */
  isDown?(lane: ShardId): boolean;
  readonly self: ShardId;
  /**
   * The shards that exist now, ascending, including this one. It is a new array after each change. In a cluster, all lanes are always
   * members, and a front is one while it is linked (base/shard-numbers.ts).
   */
  readonly members: readonly ShardId[];
  /** The number of shards that lead log groups. Limits such as those of retained messages are shared among them. */
  readonly shardCount: number;
  /** What is sent to a shard that is not linked is dropped. */
  send(to: ShardId, message: PeerMessage): void;
  /** Set once by the broker. */
  onMessage: (from: ShardId, message: PeerMessage) => void;
  /**
   * Everything that the peer knew of this shard is lost, and nothing that it sent before arrives any more. If it is a member, a link to it
   * begins: it may be a successor, or the same shard after a broken link. Otherwise it has gone. Set once by the broker.
   */
  onPeerReplaced: (peer: ShardId) => void;
}

/** A run is for the receivers of its topic, not for a shared group. */
export const NO_GROUP = 0;

/** No connection of the shard that is meant. */
export const NO_PUBLISHER = -1;
/** The records are in no log. */
export const NOT_LOGGED = -1;

/** The publisher is a client of this shard, or there is none. */
export const OWN_FRONT = -1;

/** Carries batches of runs (messages/run-rows.ts) to other shards. The rows and frames are copied before a call returns. */
export interface RunLinks {
  /**
   * Sends the push rows from word `first` to word `end`.
   * @returns false if the link is congested. The caller stops reading the publishers until `onLinkRelieved`.
   */
  forward(to: ShardId, rows: RunRows, first: number, end: number): boolean;
  /** Does the same for one append row. `onAppended` brings its answer, unless `to` is replaced first. */
  append(to: ShardId, rows: RunRows, at: number): boolean;
  /** Makes the runs so far visible to their shards now. Otherwise that happens at the end of the turn. */
  closeBatches?(): void;
  /** The shards of this node whose rings are full, so that runs wait on this side until `onLinkRelieved`. Absent in a cluster. */
  congested?(): readonly ShardId[];
  /** The answers to consecutive tickets leave as one range at the end of the turn, if their outcomes are equal. */
  answerAppend(to: ShardId, ticket: number, outcome: Appended): void;
  /** False while a lane of a cluster has no leader that takes requests. What is sent to it then is certainly dropped. Absent: always true. */
  isLinked?(to: ShardId): boolean;
  /** See `GroupRequests.isDown`. */
  isDown?(lane: ShardId): boolean;
  /** So much waits for the shard that long answers should not be added. */
  isFull(to: ShardId): boolean;
  /** Set once by the engine. */
  onAppended: (from: ShardId, firstTicket: number, count: number, outcome: Appended) => void;
  /** Set once by the engine. */
  onLinkRelieved: (to: ShardId) => void;
}
