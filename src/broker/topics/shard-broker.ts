import { assert } from '../../base/assert.js';
import { SILENT_LOGGER } from '../../base/logger.js';
import type {
  HeldSubscription,
  LogTarget,
  Receiver,
  RetainedPlace,
  ShardId,
  StoredMessage,
  SubscribeRequest,
  SubscribeResult,
} from '../core/model.js';
import type { PeerRequestMessage } from '../core/peers/ports.js';
import { ShardFilters, type ShardFiltersParts } from './filters/shard-filters.js';
import type { PeerMessage } from './peer-messages.js';
import type { Audience, Broker, PeerLinks, RouteWithReceivers } from './ports.js';
import { RetainedMessages } from './retained/retained-messages.js';
import { Announcements } from './routes/announcements.js';
import { FilterPlaces } from './routes/filter-places.js';
import { Interest, NO_SHARDS, unionOf } from './routes/interest.js';
import type { ExactInterest, InterestScope } from './routes/interest-scope.js';
import { countVoters } from './routes/lagging-receivers.js';
import { describeRoute } from './routes/route.js';
import { BY_TURNS, SharedGroups } from './routes/shared-groups.js';
import { NO_ANSWER, SubscribeOrder, SubscribeRounds } from './routes/subscribe-rounds.js';
import type { Subscription } from './routes/subscription.js';
import { Subscriptions } from './routes/subscriptions.js';
import type { BrokerLimits, ShardBrokerOptions } from './shard-broker-options.js';
import type { SharedChoice } from './shared/ports.js';
import { isShared, partsOfShared } from './shared/shared-keys.js';
import { SharedQueues } from './shared/shared-queues.js';

const NOTHING_RETAINED: readonly StoredMessage[] = [];
const NO_PLACES: readonly RetainedPlace[] = [];
const NO_FILTERS: readonly string[] = [];

/** One shard's broker: its own subscriptions, what its peers told it, and the conversations with them. No timers, no I/O. */
export class ShardBroker<S> implements Broker<S> {
  readonly shard: ShardId;
  readonly hashSeed: number;
  readonly filters: ShardFilters;
  readonly queues: SharedQueues;
  readonly retained: RetainedMessages;
  latestSubscribedMs = 0;
  onSubscribed: Broker<S>['onSubscribed'] = () => {};
  onFilterChanged: Broker<S>['onFilterChanged'] = () => {};
  onSubscribersChanged: Broker<S>['onSubscribersChanged'] = () => {};
  onAllFiltersChanged: () => void = () => {};
  onShapedAdded: () => void = () => {};
  onLagEased: () => void = () => {};
  onPeerSubscribed: Broker<S>['onPeerSubscribed'] = () => {};
  onLaneSkipped: Broker<S>['onLaneSkipped'] = () => {};
  onRequestMessage: Broker<S>['onRequestMessage'] = () => assert(false, 'the engine sets it');
  readonly #links: PeerLinks;
  readonly #clock: ShardBrokerOptions['clock'];
  readonly #groups: SharedGroups<S>;
  readonly #subscriptions: Subscriptions<S>;
  readonly #announcements: Announcements<S>;
  readonly #interest: Interest;
  readonly #lagging: Interest;
  readonly #rounds: SubscribeRounds;
  readonly #resolveLog: (topic: string) => LogTarget | null;
  #lacksLiveInterest: boolean;
  /** Null while every shard is told every filter. */
  #scope: InterestScope | null = null;

  constructor(options: ShardBrokerOptions) {
    const { links, clock, limits, log = SILENT_LOGGER, hashSeed = 0, awaitsHolds = false, resolveLog = () => null, durableLogs } = options;
    const { self } = links;
    const members = (): readonly ShardId[] => links.members;
    assert(links.members.includes(self), 'a shard is a member of its links');
    this.shard = self;
    this.hashSeed = hashSeed;
    this.#links = links;
    this.#clock = clock;
    this.#resolveLog = resolveLog;
    this.#groups = new SharedGroups(self, hashSeed, options.sharedPolicies);
    this.#subscriptions = new Subscriptions(limits.subscriptionsMax, this.#groups, hashSeed);
    this.#announcements = new Announcements(this.#subscriptions, this.#groups, links);
    if (options.batchesInterest === true) this.#announcements.useBatches();
    this.#interest = new Interest(hashSeed, awaitsHolds ? links.members : null);

    this.#lagging = new Interest(hashSeed);
    const post = (to: ShardId, message: PeerMessage): void => this.#post(to, message);
    const { quotaRows = null, retainedLimitsOf = () => null } = options;
    this.retained = new RetainedMessages(clock, limits.retained, retainedLimitsOf, hashSeed, quotaRows);
    this.#rounds = new SubscribeRounds({
      self,
      shardsOf: (filter) => this.#announcements.shardsOf(filter),
      scope: () => this.#scope,
      onSkipped: (lane) => this.onLaneSkipped(lane),
      members: () => links.members.filter((shard) => links.isDown?.(shard) !== true),
      post,
      announce: (filter, ticket) => this.#announcements.of(filter, ticket),
      retained: this.retained,
    });
    const filterParts: ShardFiltersParts = {
      self,
      members,
      post,
      postShaped: (to, shaped) => post(to, { kind: 'shared-loads', loads: [], shaped }),
      seed: hashSeed,
      onChanged: (filter) => this.#changed(filter),
      onLoaded: () => this.onAllFiltersChanged(),
      onShapedAdded: () => this.onShapedAdded(),
      isQueued: (group, filter) => this.queues.isQueued(group, filter),
      knowsShapedFilters: () => this.#interest.isComplete && options.features?.has('shaped-filters') !== false,
    };
    this.filters = new ShardFilters(filterParts, durableLogs);
    const policies = options.sharedPolicies ?? BY_TURNS;
    this.queues = new SharedQueues({ log, seed: hashSeed, filters: this.filters, policies });
    this.#lacksLiveInterest = options.replacesDead === true;
    links.onMessage = (from, message) => this.#onMessage(from, message);
    links.onPeerReplaced = (peer) => this.#onPeerReplaced(peer);
  }

  /** Other limits from now on, and other policies of shared subscriptions: those that the runtime gave are asked again. */
  takeRules({ subscriptionsMax, retained }: BrokerLimits): void {
    this.#subscriptions.limit = subscriptionsMax;
    this.retained.take(retained);
    for (const asked of [this.#groups, this.queues]) asked.onPoliciesChanged();
  }

  useScope(scope: InterestScope): void {
    this.#scope = scope;
    this.#announcements.usePlacement(scope.placement);
    this.filters.interest.places = new FilterPlaces(scope.placement);
  }

  endTurn(): void {
    this.#announcements.sendBatches();
  }

  /** Drops the unsent batch for a shard that died. Its replacement reuses the request numbers, and would take the answers as its own. */
  discardUnsent(peer: ShardId): void {
    this.#announcements.discardBatch(peer);
  }

  exactInterestOf(routing: string): ExactInterest {
    const own = this.#subscriptions.hasFilter(routing) ? [this.shard] : NO_SHARDS;
    return [unionOf(own, this.#interest.shardsWith(routing)), this.filters.interest.has(routing)];
  }

  knownFilters(): Iterable<string> {
    return new Set([...this.#subscriptions.filters(), ...this.#interest.filters(), ...this.filters.interest.filters()]);
  }

  pushesTo(shard: ShardId): boolean {
    return this.#interest.countOf(shard) > 0 || this.#outdated.includes(shard);
  }

  isLaggingAmong(routing: string, others: readonly ShardId[], countsThisShard = false): boolean {
    const { shards, shared, hasReceivers } = this.audienceOf(routing);
    const voters = countVoters(this.shard, { shards: unionOf(shards, others), shared, hasReceivers });
    return (this.#lagging.shardsOf(routing).length + Number(countsThisShard)) * 2 > voters;
  }

  get members(): readonly ShardId[] {
    return this.#links.members;
  }

  get hasSubscribers(): boolean {
    return this.#subscriptions.count > 0 || this.#interest.filterCount > 0 || this.#mayLackFilters || !this.filters.isEmpty;
  }

  get knowsLiveInterest(): boolean {
    return !this.#lacksLiveInterest;
  }

  get subscriptionCount(): number {
    return this.#subscriptions.count;
  }

  /** The part of `subscriptionCount` that is shared. */
  get sharedSubscriptionCount(): number {
    return this.#groups.memberCount;
  }

  /** Of the topics this shard owns. */
  retainedBytesOf(tenant: string): number {
    return this.retained.bytesOf(tenant);
  }

  get retainedCount(): number {
    return this.retained.count;
  }

  isHeard(routing: string): boolean {
    return (
      this.#subscriptions.matching(routing).length > 0 ||
      this.#interest.shardsOf(routing).length > 0 ||
      this.#groups.groupsOf(routing).length > 0
    );
  }

  compileRoute(routing: string): RouteWithReceivers<S> {
    const log = this.#resolveLog(routing);
    const audience = this.audienceOf(routing);
    const durable = log === null ? NO_FILTERS : this.filters.indexed.among(audience.indexed, log.group);
    return { ...describeRoute(this.filters, routing, audience, log, durable), receivers: this.#subscriptions.receiversOf(routing) };
  }

  audienceOf(routing: string): Audience<S> {
    const shared = this.#groups.groupsOf(routing);
    const hasReceivers = this.#subscriptions.matching(routing).length > 0;
    const shards = unionOf(this.#outdated, this.#interest.shardsOf(routing));
    const lagging = this.#lagging.shardsOf(routing).length;
    const voters = countVoters(this.shard, { shards, shared, hasReceivers });
    const { indexed, mayBeIndexed, shapes } = this.filters.audienceOf(routing);
    return {
      hasReceivers,
      shards,
      shared,
      isLagging: lagging * 2 > voters,
      lagsWithThisShard: (lagging + 1) * 2 > voters,
      indexed,
      // A queue tells its filter only after it has begun, which may be later than the SUBACK of its member.
      mayBeIndexed: this.#mayLackFilters || shared.length > 0 || mayBeIndexed,
      shapes,
    };
  }

  subscribedFiltersOf(routing: string): string[] {
    return this.#subscriptions.matching(routing).map(({ filter }) => filter);
  }

  ringsOf(filters: readonly string[]): Subscription<S>[] {
    return filters.map((filter) => this.#subscriptions.ringOf(filter)).filter((ring) => ring !== undefined);
  }

  subscriptionOf(subscriber: S, filter: string): Subscription<S> | undefined {
    return this.#subscriptions.find(subscriber, filter);
  }

  /**
   * Who of this shard gets a message that another shard's broker sent to a shared subscription's group here (its `numberOn`).
   * Null if the last member left while the message was under way.
   */
  sharedMember(number: number, choice: SharedChoice<S>): Receiver<S> | null {
    return this.#groups.memberFor(number, choice);
  }

  sharedGroup: Broker<S>['sharedGroup'] = (number) => this.#groups.byNumber(number);
  sharedGroupOf: Broker<S>['sharedGroupOf'] = (key) => this.#groups.get(key);

  tellLagging(filters: readonly string[]): void {
    this.#announcements.sendToPeers(this.#links.members, { kind: 'shared-loads', loads: [], lagging: filters });
  }

  tellSharedLoads(choice: SharedChoice<S>): void {
    for (const [shard, loads] of this.#groups.loadsOf(choice)) this.#announcements.send(shard, { kind: 'shared-loads', loads });
  }

  subscribe(subscriber: S, requests: readonly SubscribeRequest[], done: (results: readonly SubscribeResult[]) => void): void {
    if (requests.length === 0) {
      done([]);
      return;
    }
    const order = new SubscribeOrder(requests.length, done);
    for (let index = 0; index < requests.length; index += 1) this.#subscribeOne(subscriber, requests[index], order, index);
    // A publish that follows in the same turn must not overtake the filters. In a cluster, push marks see to that.
    if (this.#scope === null) this.#announcements.sendBatches();
  }

  unsubscribe(subscriber: S, filters: readonly string[]): readonly boolean[] {
    return filters.map((filter) => {
      const subscription = this.#subscriptions.find(subscriber, filter);
      if (subscription === undefined) return false;
      this.#withdraw(subscription);
      return true;
    });
  }

  forget(subscriber: S): void {
    for (const subscription of this.#subscriptions.of(subscriber)) this.#withdraw(subscription);
  }

  subscriptionsOf(subscriber: S): readonly HeldSubscription[] {
    return this.#subscriptions.of(subscriber).map(({ filter, options, sinceMs }) => ({ filter, options, sinceMs }));
  }

  filtersOf: Broker<S>['filtersOf'] = (subscriber) => this.#subscriptions.filtersOf(subscriber);
  subscriptionCountOf: Broker<S>['subscriptionCountOf'] = (subscriber) => this.#subscriptions.countOf(subscriber);
  filterCharactersOf: Broker<S>['filterCharactersOf'] = (subscriber) => this.#subscriptions.charactersOf(subscriber);

  receiverOf: Broker<S>['receiverOf'] = (subscriber, routing, isMeant) => this.#subscriptions.receiverOf(subscriber, routing, isMeant);

  firstRetained: Broker<S>['firstRetained'] = (filter) => this.retained.first(filter);

  forgetTenant: Broker<S>['forgetTenant'] = (tenant) => this.retained.forgetTenant(tenant);

  /** Topics may go to other logs from now on. */
  onStreamsChanged(revision: number): void {
    this.filters.versions.add(revision);
    this.#announcements.onStreamsChanged();
    this.filters.interest.onStreamsChanged();
    this.queues.onStreamsChanged();
  }

  endAnnouncements(): void {
    this.filters.shaped.tell();
    for (const shard of this.#links.members) this.#endTelling(shard);
  }

  onLaneDown(lane: ShardId): void {
    this.#rounds.onLaneDown(lane);
    this.#noteLiveInterest();
  }

  awaitLanes(lanes: readonly ShardId[]): void {
    for (const lane of lanes) this.#interest.forget(lane);
    this.onAllFiltersChanged();
  }

  sendRequestMessage(to: ShardId, message: PeerRequestMessage): void {
    this.#post(to, message);
  }

  onTick(nowMs: number): void {
    this.retained.onTick(nowMs);
    this.queues.onTick(nowMs);
    this.filters.shaped.tell();
  }

  /** What waits for an answer of another shard; 0 at rest. */
  get waitingCount(): number {
    return this.#rounds.openCount + this.retained.inFlight.count;
  }

  get #outdated(): readonly ShardId[] {
    return this.#scope?.outdated ?? NO_SHARDS;
  }

  get #mayLackFilters(): boolean {
    return !this.#interest.isComplete || this.#outdated.length > 0;
  }

  #endTelling(peer: ShardId): void {
    const { revision } = this.filters.versions;
    this.#post(peer, this.#scope === null ? { kind: 'interest-told' } : { kind: 'interest-told', revision });
  }

  #subscribeOne(subscriber: S, request: SubscribeRequest, order: SubscribeOrder, index: number): void {
    const { filter, options } = request;
    const shared = isShared(filter);
    const known = this.#subscriptions.find(subscriber, filter);
    const isNew = known === undefined;
    // A shared subscription's peers count its members, so each new one is news to them.
    const isAnnounced = !isNew || (!shared && this.#subscriptions.hasFilter(filter));
    const isFirst = !this.#isSubscribed(filter);
    const nowMs = this.#clock.nowMs();
    const beginsToAcknowledge = known?.options.qos === 0 && options.qos > 0;
    if (isNew || beginsToAcknowledge) this.latestSubscribedMs = Math.max(this.latestSubscribedMs, nowMs);
    if (known !== undefined) {
      if (beginsToAcknowledge) known.sinceMs = nowMs;
      this.#subscriptions.replaceOptions(known, options);
    } else if (this.#subscriptions.add(subscriber, filter, options, request.sinceMs ?? nowMs) === null) {
      order.settle(index, 'quota-exceeded', true, NOTHING_RETAINED, NO_PLACES);
      return;
    } else this.onSubscribed(filter, 1);
    if (!isAnnounced) this.#announcements.onFirstSubscription(filter);
    this.#subscribersChanged(filter, isFirst);

    // §3.3.1.3: 0 always, 1 if the subscription is new, 2 never; §4.8.2: none for shared subscriptions.
    const wantsRetained = !shared && (options.retainHandling === 0 || (options.retainHandling === 1 && isNew));
    this.#rounds.start(filter, isAnnounced, wantsRetained, (retained, more) => order.settle(index, 'granted', isNew, retained, more));
  }

  #withdraw(subscription: Subscription<S>): void {
    const filter = subscription.filter;
    this.#subscriptions.remove(subscription);
    this.onSubscribed(filter, -1);
    this.#subscribersChanged(filter, !this.#isSubscribed(filter));
    this.#announcements.onWithdrawn(filter);
    // Until the peers hear of it, they choose this shard for the messages of a shared subscription.
    if (this.#scope === null && isShared(filter)) this.#announcements.sendBatches();
  }

  /** Whether this shard has a subscriber of the filter, which may be that of a shared subscription. */
  #isSubscribed(filter: string): boolean {
    return isShared(filter) ? (this.#groups.get(filter)?.members.length ?? 0) > 0 : this.#subscriptions.hasFilter(filter);
  }

  /** Only the first and the last subscriber of a shard change the audience. */
  #subscribersChanged(filter: string, isFirstOrLast: boolean): void {
    this.onSubscribersChanged(filter);
    if (isFirstOrLast) this.#changed(filter);
  }

  #changed(subscribed: string, isLinkLost = false): void {
    const filter = isShared(subscribed) ? partsOfShared(subscribed).filter : subscribed;
    const exists =
      this.#subscriptions.hasFilter(filter) ||
      this.#interest.has(filter) ||
      this.#lagging.has(filter) ||
      this.#groups.hasFilter(filter) ||
      this.filters.has(filter);
    this.onFilterChanged(filter, exists);
    this.#scope?.onFilterChanged(filter, isLinkLost);
  }

  /** A message to this shard itself is handled at once. */
  #post(to: ShardId, message: PeerMessage): void {
    if (to === this.shard) this.#onMessage(to, message);
    else this.#announcements.send(to, message);
  }

  #onMessage(from: ShardId, message: PeerMessage): void {
    switch (message.kind) {
      case 'interest-add':
        this.#onInterestAdd(from, message);
        return;
      case 'interest-added':
        this.#rounds.onInterestAdded(from, message);
        return;
      case 'interest-remove':
        if (isShared(message.filter)) this.#groups.setPeer(from, message.filter, 0, 0);
        else this.#interest.remove(from, message.filter);
        this.#changed(message.filter);
        return;
      case 'shared-loads':
        for (const [group, free, load] of message.loads) this.#groups.byNumber(group)?.onLoad(from, free, load);
        if (message.lagging !== undefined) this.#onLagging(from, message.lagging);
        if (message.shaped !== undefined) this.filters.shaped.onMessage(from, message.shaped);
        return;
      case 'interest-batch':
        for (const one of message.messages) this.#onMessage(from, one);
        return;
      case 'interest-told':
        if (message.revision !== undefined) this.#scope?.onTold(from, message.revision);
        this.#onAllTold(from);
        return;
      case 'durable-interest':
        this.filters.interest.onMessage(from, message);
        return;
      default:
        this.onRequestMessage(from, message);
        return;
    }
  }

  #onInterestAdd(from: ShardId, message: Extract<PeerMessage, { kind: 'interest-add' }>): void {
    const { filter, ticket, members, group, wantsRetained } = message;
    if (isShared(filter)) {
      assert(members > 0 && group > 0, 'an announced group has members and a number');
      const isFirst = this.#groups.get(filter)?.peers.includes(from) !== true;
      this.#groups.setPeer(from, filter, members, group);
      if (isFirst) this.#changed(filter);
    } else if (!wantsRetained) {
      // The look-up of retained messages is a second request, which may go to a lane that does not need the filter.
      if (this.#interest.add(from, filter)) this.#changed(filter);
      this.onPeerSubscribed(from);
    }
    if (ticket !== NO_ANSWER) this.#rounds.answer(from, message);
  }

  #onLagging(from: ShardId, filters: readonly string[]): void {
    const before = new Set(this.#lagging.forget(from));
    for (const filter of filters) {
      this.#lagging.add(from, filter);
      if (!before.delete(filter)) this.#changed(filter);
    }
    for (const filter of before) this.#changed(filter);
    if (before.size > 0) this.onLagEased();
  }

  #onPeerReplaced(peer: ShardId): void {
    assert(peer !== this.shard, 'a shard does not see itself replaced');
    for (const filter of [...this.#interest.forget(peer), ...this.#groups.forgetPeer(peer)]) this.#changed(filter, true);
    this.onAllFiltersChanged();
    this.#onLagging(peer, []);
    this.retained.inFlight.forgetAsker(peer);
    const isMember = this.#links.members.includes(peer);
    if (isMember) this.#rounds.onPeerReplaced(peer, this.#announcements.filtersFor(peer));
    else this.#rounds.onPeerGone(peer);
    this.filters.interest.onPeerReplaced(peer);
    this.filters.shaped.onPeerReplaced(peer);
    this.queues.onFrontLost(peer);
    if (isMember) this.#endTelling(peer);
    else this.#onAllTold(peer);
  }

  #onAllTold(peer: ShardId): void {
    if (this.#interest.onAllTold(peer)) this.onAllFiltersChanged();
    this.#noteLiveInterest();
  }

  /** A lane that is down has no connected subscribers. Its durable interest stays unknown, so the interest is not complete. */
  #noteLiveInterest(): void {
    if (this.#interest.untold.every((shard) => this.#links.isDown?.(shard) === true)) this.#lacksLiveInterest = false;
  }
}
