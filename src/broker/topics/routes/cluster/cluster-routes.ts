import { askAll } from '../../../../base/ask-all.js';
import type { Clock } from '../../../../base/clock.js';
import { isClusterFront } from '../../../../base/shard-numbers.js';
import { routingName } from '../../../../base/tenant-names.js';
import type { GroupId } from '../../../../journal/ports.js';
import { behindTopicOf, topicHashOf, topicOfFrame, topicOffsetOf } from '../../../../wire/frame/frame.js';
import type { RetainedPlace, ShardId } from '../../../core/model.js';
import type { FrontRequests, GroupRequests } from '../../../core/peers/ports.js';
import type { Broker, RunLinks } from '../../ports.js';
import type { RetainedStream } from '../../retained/outgoing-batches.js';
import { NO_SHARDS } from '../interest.js';
import type { ExactInterest, InterestScope } from '../interest-scope.js';
import { LanePeers } from './lane-peers.js';
import { PeerCalls } from './peer-calls.js';
import {
  ANNOUNCE_PUBLISHER,
  AWAIT_RETAINED,
  AWAIT_REVISION,
  CHANGE_CACHE,
  GREET,
  type PeerReport,
  type TopicUpdate,
  UPDATE_CACHE,
} from './requests.js';
import { RetainedSenders } from './retained-senders.js';
import { NO_INTEREST, TopicCache } from './topic-cache.js';
import { type GroupLayout, isDollarFilter, isExactFilter, TopicGroups } from './topic-groups.js';
import { TopicHomes } from './topic-homes.js';
import { UnloggedRoutes } from './unlogged-routes.js';

const DOLLAR = 0x24;
/** A shard that does not hear of a change of streams in this time says so, in order not to hold the change up. */
const REVISION_WAIT_MS = 1000;

type BrokerSide = 'filters' | 'retained' | 'hashSeed' | 'useScope' | 'exactInterestOf' | 'knownFilters' | 'onAllFiltersChanged';

export interface ClusterRoutesParts {
  readonly peers: GroupRequests & FrontRequests;
  readonly broker: Pick<Broker<unknown>, BrokerSide>;
  readonly links: Pick<RunLinks, 'isLinked' | 'isDown'>;
  readonly layout: GroupLayout;
  readonly retained: RetainedStream;
  readonly clock: Clock;
  readonly topicsMax: number;
  readonly topicGenerations: Int32Array;
  onUnheard(count: number): void;
}

/** Routing in a cluster whose shards know only the exact filters that they need. README.md explains it. */
export class ClusterRoutes implements InterestScope {
  /** False before the start, and on a single node, where every shard knows every filter. */
  isEnabled = false;
  readonly placement: TopicGroups;
  readonly unlogged: UnloggedRoutes;
  readonly lanePeers: LanePeers;
  /** See `Greeting`. Exact filters then look for retained messages in every lane. */
  hasMisplacedRetained = false;
  readonly #parts: ClusterRoutesParts;
  readonly #isLane: boolean;
  readonly #calls: PeerCalls;
  readonly #cache: TopicCache;
  readonly #homes: TopicHomes;
  /** The fronts that have announced that they route messages themselves. */
  readonly #publishers = new Set<ShardId>();
  #senders: RetainedSenders | null = null;
  #awaitingRevision: { readonly revision: number; readonly untilMs: number; readonly answer: (report: PeerReport) => void }[] = [];
  #retainedPartitions = 0;
  #cachedLaneCount: number;

  constructor(parts: ClusterRoutesParts) {
    const { peers, broker, links, layout } = parts;
    const { versions } = broker.filters;
    const isLinked = (lane: ShardId): boolean => links.isLinked?.(lane) !== false;
    const calls = new PeerCalls(peers, (lane) => !isLinked(lane));
    this.#parts = parts;
    this.#isLane = !isClusterFront(peers.self);
    this.#cachedLaneCount = this.laneCount;
    this.#calls = calls;
    this.placement = new TopicGroups(layout, versions);
    this.lanePeers = new LanePeers({
      peers,
      calls,
      versions,
      greeting: () => ({ hasMisplacedRetained: this.hasMisplacedRetained }),
      onOutdatedChanged: () => broker.onAllFiltersChanged(),
    });
    this.#homes = new TopicHomes({ peers, calls, groups: this.placement, broker, whenGreeted: (run) => this.lanePeers.whenGreeted(run) });
    this.#cache = new TopicCache({
      peers,
      calls,
      seed: broker.hashSeed,
      topicsMax: parts.topicsMax,
      topicGenerations: parts.topicGenerations,
      lanes: () => this.#lanes(),
      homeLaneOf: (routing) => this.placement.homeLaneOf(routing),
      isLinked,
      onUnheard: parts.onUnheard,
    });
    this.unlogged = new UnloggedRoutes(peers, this.#cache);
    this.#serve();
  }

  get outdated(): readonly ShardId[] {
    return this.lanePeers.outdated;
  }

  get laneCount(): number {
    return this.#parts.peers.leaders.length;
  }

  /** The retained messages must have been loaded. */
  start(): void {
    this.#retainedPartitions = this.#parts.retained.targets().length;
    const { broker, peers } = this.#parts;
    if (!peers.isClustered) return;
    this.isEnabled = true;
    broker.useScope(this);
    if (this.#isLane) for (const peer of peers.fronts) if (peer !== peers.self) this.lanePeers.onLinkChanged(peer);
  }

  /** Whether this shard has been told all subscribers of a topic, without a look-up. */
  knows(routing: string): boolean {
    if (!this.isEnabled || !isExactFilter(routing)) return true;
    if (!this.#isLane) return false;
    const { broker, peers } = this.#parts;
    const { resolver, all } = broker.filters.versions;
    const versions = this.lanePeers.isInformed ? [resolver] : all;
    return versions.every((streams) => this.placement.storesBy(streams, routing).some((group) => peers.isLedHere(group)));
  }

  /** Returns the shards beside those of the plan that get an unlogged run. Call it only if `isEnabled`. See `TopicCache.find`. */
  shardsOfFrame(tenant: string, bytes: Uint8Array, offset: number, undecided: number, topicNumber: number): readonly ShardId[] {
    const from = topicOffsetOf(bytes, offset);
    const to = behindTopicOf(bytes, offset);
    if (bytes[from] === DOLLAR) return NO_SHARDS;
    if (this.#isLane) {
      const { broker, peers } = this.#parts;
      const log = broker.filters.versions.resolver.logOf(tenant, bytes, from, to);
      if (log !== null && peers.isLedHere(log.group) && this.lanePeers.isInformed) return NO_SHARDS;
      if (this.knows(routingName(tenant, topicOfFrame(bytes, offset)))) return NO_SHARDS;
    }
    return this.unlogged.shardsOf(tenant, bytes, from, to, undecided, topicNumber);
  }

  /** Returns the subscribers of a topic that its route may not show, or null while they are being looked up. */
  unlistedOf(tenant: string, topic: string): ExactInterest | null {
    return this.knows(routingName(tenant, topic)) ? NO_INTEREST : this.unlogged.interestOf(tenant, topic);
  }

  hasUnlisted(tenant: string, topic: string): boolean | null {
    const interest = this.unlistedOf(tenant, topic);
    return interest && (interest[0].length > 0 || interest[1]);
  }

  /** Finds out whether a topic has such subscribers. It is taken to have some if its home cannot be reached. */
  findUnlisted(tenant: string, topic: string, done: (isHeard: boolean) => void): void {
    const isHeard = this.hasUnlisted(tenant, topic);
    if (isHeard === null) this.unlogged.whenAnswered(tenant, topic, () => done(this.hasUnlisted(tenant, topic) !== false));
    else done(isHeard);
  }

  /** Notes a frame with RETAIN, whose sender is still bringing it to its store. */
  onRetainedFrom(sender: ShardId, bytes: Uint8Array, offset: number): void {
    if (!this.isEnabled) return;
    this.#senders ??= new RetainedSenders();
    this.#senders.note(topicHashOf(bytes, offset), sender, this.#parts.clock.monotonicMs());
  }

  onRetainedCopy(source: GroupId, frame: Uint8Array): void {
    this.onRetainedFrom(this.placement.ownerOf(source), frame, 0);
  }

  mustConfirm(shard: ShardId, filter: string): boolean {
    return !isClusterFront(shard) || this.#publishers.has(shard) || isDollarFilter(filter);
  }

  isDown(shard: ShardId): boolean {
    return !isClusterFront(shard) && this.#parts.links.isDown?.(shard) === true;
  }

  retainersOf(filter: string): readonly ShardId[] {
    // A shard that has just started may not have been greeted by every lane.
    const isPlaced = isExactFilter(filter) && !this.hasMisplacedRetained && this.#parts.broker.filters.versions.hasActive;
    return isPlaced ? [this.placement.ownerOf(this.#parts.retained.resolve(filter).group)] : this.#lanes();
  }

  retainedPlacesOf(lane: ShardId): readonly RetainedPlace[] {
    const groups = new Set(this.#parts.retained.targets().map(({ group }) => group));
    return [...groups].filter((group) => this.placement.ownerOf(group) === lane).map((group) => ({ group, epoch: 0, node: 0 }));
  }

  confirm(filter: string, awaitsRetained: boolean, done: () => void): void {
    const awaitWriters = (): void => {
      const writers = awaitsRetained ? this.#writersOf(filter) : NO_SHARDS;
      askAll(writers, (writer, settle) => this.#calls.ask(AWAIT_RETAINED, writer, filter, settle), done);
    };
    this.lanePeers.whenGreeted(() => this.#homes.confirm(filter, awaitsRetained, awaitWriters));
  }

  onFilterChanged(filter: string, isLinkLost: boolean): void {
    if (this.#isLane) this.#homes.onFilterChanged(filter, isLinkLost);
  }

  onTold(peer: ShardId, revision: number): void {
    this.lanePeers.onTold(peer, revision);
  }

  /** The broker has told its filters to the lanes that need them now. */
  onStreamsChanged(): void {
    if (this.#retainedPartitions > 0 && this.#parts.retained.targets().length > this.#retainedPartitions) this.hasMisplacedRetained = true;
    this.#answerRevisions();
    this.lanePeers.onStreamsChanged();
  }

  onTick(): void {
    if (!this.isEnabled) return;
    for (const part of [this.#calls, this.#cache, this.#homes, this.unlogged]) part.onTick();
    this.#answerRevisions();
  }

  /** @returns whether callbacks may have caused more work. */
  endTurn(): boolean {
    if (!this.isEnabled) return false;
    const hasAsked = this.#cache.endTurn();
    return this.#homes.endTurn() || hasAsked;
  }

  #serve(): void {
    const { peers, broker, clock } = this.#parts;
    peers.serveFront(GREET, ({ hasMisplacedRetained }, answer) => {
      this.hasMisplacedRetained ||= hasMisplacedRetained;
      answer(this.#report());
    });
    peers.serveFront(AWAIT_REVISION, (revision, answer) => {
      if (broker.filters.versions.revision >= revision) answer(this.#report());
      else this.#awaitingRevision.push({ revision, untilMs: clock.monotonicMs() + REVISION_WAIT_MS, answer });
    });
    peers.serveFront(AWAIT_RETAINED, (filter, answer) => broker.retained.inFlight.afterStored(filter, peers.self, () => answer(true)));
    peers.serveFront(CHANGE_CACHE, (change, answer) => this.#homes.onChangeCache(change, answer));
    peers.serveFront(UPDATE_CACHE, (updates, answer) => {
      const update = ([routing, interest, awaitsRetained]: TopicUpdate, settle: () => void): void => {
        this.#cache.onUpdate(routing, interest);
        if (awaitsRetained) broker.retained.inFlight.afterStored(routing, peers.self, settle);
        else settle();
      };
      askAll(updates, update, () => answer(true));
    });
    peers.serveFront(ANNOUNCE_PUBLISHER, (front, answer) => {
      this.#publishers.add(front);
      answer(true);
    });
    peers.onFrontLost((peer) => this.#onLinkChanged(peer));
  }

  #onLinkChanged(peer: ShardId): void {
    if (!this.isEnabled) return;
    if (isClusterFront(peer)) {
      this.#publishers.delete(peer);
      this.unlogged.onLinkChanged(peer);
    } else {
      // After a split, the homes of this lane were cached from another one.
      for (const lane of this.#cachedLaneCount === this.laneCount ? [peer] : this.#lanes()) this.#cache.forget(lane);
      this.#cachedLaneCount = this.laneCount;
    }
    if (!this.#isLane) return;
    this.#homes.onLinkChanged(peer);
    this.lanePeers.onLinkChanged(peer);
  }

  /** Returns the shards that may be storing a retained message for the filter, and that the subscription would not ask otherwise. */
  #writersOf(filter: string): readonly ShardId[] {
    const { peers, clock } = this.#parts;
    const senders = this.#senders === null || !isExactFilter(filter) ? NO_SHARDS : this.#senders.of(filter, clock.monotonicMs());
    return [...new Set([...(senders ?? peers.fronts.filter((shard) => this.mustConfirm(shard, filter))), ...this.lanePeers.writers])];
  }

  #answerRevisions(): void {
    const { broker, clock } = this.#parts;
    for (const waiting of this.#awaitingRevision.splice(0)) {
      if (broker.filters.versions.revision >= waiting.revision || clock.monotonicMs() >= waiting.untilMs) waiting.answer(this.#report());
      else this.#awaitingRevision.push(waiting);
    }
  }

  #report(): PeerReport {
    const { filters, retained } = this.#parts.broker;
    return { revision: filters.versions.revision, hasRetainedInFlight: retained.inFlight.count > 0 };
  }

  #lanes(): ShardId[] {
    return this.#parts.peers.leaders.map((group) => this.placement.ownerOf(group));
  }
}
