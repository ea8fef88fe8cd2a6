import { finishNow, runTask, type Task } from '../base/task.js';
import { DEFAULT_TENANT, tenantOfFilter } from '../base/tenant-names.js';
import type { CommitNumber, GroupId, GroupLog } from '../journal/ports.js';
import type { PayloadCheckers } from '../schemas/ports.js';
import type { LogTarget, ShardId } from './core/model.js';
import { serveRoundTrips } from './core/peers/round-trip.js';
import { coalesceRuns, TaskQueue } from './core/task-queue.js';
import { ShardWrites } from './core/writes/shard-writes.js';
import { clearDelayed } from './operator/delayed.js';
import { forgetOld } from './operator/follow.js';
import { ShardRelays } from './queues/relays/shard-relays.js';
import { ShardQueues } from './queues/shard-queues.js';
import type { TopicsPort } from './queues/topics-port.js';
import { CommittedReader } from './streams/committed-reader.js';
import { ShardIntake } from './streams/intake/shard-intake.js';
import { serveReads } from './streams/records/serve-reads.js';
import { ShardRecords } from './streams/records/shard-records.js';
import { ShardStreams } from './streams/shard-streams.js';
import { serveCatchUp } from './topics/catch-up.js';
import { CAUSE } from './topics/cause.js';
import { eachConnection } from './topics/clients/passes.js';
import type { Protocol } from './topics/clients/protocol.js';
import { type BrokerParts, ShardContext } from './topics/context.js';
import { serveCursors } from './topics/cursors/cursor-server.js';
import { pullAfterGaps } from './topics/cursors/pull-after-gaps.js';
import { serveReleases } from './topics/cursors/received-ids.js';
import { serveRepeated } from './topics/cursors/repeated-ids.js';
import { publishDue } from './topics/delayed/publish-due.js';
import { serveDelays } from './topics/delayed/serve-delay.js';
import { openFeatures } from './topics/features.js';
import { serveWatches } from './topics/filters/serve-watches.js';
import { watchOverload } from './topics/flow/shedding.js';
import { shareLimitsInCluster } from './topics/gate/cluster-limits.js';
import { ClusterStorage } from './topics/gate/cluster-storage.js';
import { countInTenant, countTenant, releaseTenants } from './topics/gate/connections.js';
import { measureStorage } from './topics/gate/storage.js';
import { intakeOn } from './topics/intake/ports.js';
import type { KeptBudget } from './topics/kept/kept-budget.js';
import { WaitingReaders } from './topics/kept/waiting-readers.js';
import { onAppends } from './topics/links/serve-append.js';
import type { RunRows } from './topics/messages/run-rows.js';
import { currentValues } from './topics/observe/current-values.js';
import { passedOver } from './topics/observe/drop-for.js';
import { type EventPart, type EventWants, LiveEvents } from './topics/observe/live-events.js';
import { publishServerMessage, type ServerMessage } from './topics/observe/server-message.js';
import { onCommitted, takeLostRuns } from './topics/publish/committed-runs.js';
import { gateOf } from './topics/publish/hand-out-pace.js';
import { releaseRuns } from './topics/publish/held-runs.js';
import { appendMadeBatch, serveBatches } from './topics/publish/publish-batch.js';
import { handlePublishes } from './topics/publish/publish-in-group.js';
import type { RemoteBatches } from './topics/publish/remote-batches.js';
import { NO_SLAB } from './topics/publish/staging.js';
import { handleCopies } from './topics/publish/store-copy.js';
import { handleMarks } from './topics/publish/transactions.js';
import { ForwardedRuns } from './topics/pushes/forwarded-runs.js';
import { LivePushes } from './topics/pushes/live-pushes.js';
import { PushDrain } from './topics/pushes/push-drain.js';
import { PushMarker } from './topics/pushes/push-marker.js';
import { serveMissed } from './topics/pushes/serve-missed.js';
import type { ClientQuota } from './topics/quotas/client-quotas.js';
import type { ReplayLogs } from './topics/replay/ports.js';
import { divideReplays } from './topics/replay/replay.js';
import { ReplayServer } from './topics/replay/serve-replay.js';
import { loadRetained, startRetained } from './topics/retained/retain.js';
import type { RetainedGroup } from './topics/retained/retained-group.js';
import type { RewriteSettings } from './topics/rewrite/rewrite-rule.js';
import { compileRewrites } from './topics/rewrite/rewrite-rules.js';
import { type BrokerRules, takeClientQuotas, takeRules } from './topics/rules.js';
import { followDownLanes } from './topics/sessions/down-lanes.js';
import { endBanned, endExpired, endUnwelcome, onIdentityChanged } from './topics/sessions/entry-checks.js';
import { serveExclusive } from './topics/sessions/exclusive.js';
import { relocateFilters } from './topics/sessions/follow.js';
import { isKeptFrom } from './topics/sessions/rights.js';
import { onDeadline } from './topics/sessions/session-end.js';
import { serveHomes } from './topics/sessions/take-over.js';
import { fitWindows } from './topics/shared/member-windows.js';
import { SessionQueueHost } from './topics/shared/queue-host.js';
import { leadQueues } from './topics/shared/taking.js';
import type { StreamRegistry } from './topics/streams/ports.js';
import type { StreamResolver } from './topics/streams/stream-resolver.js';
import { TenantChanges } from './topics/tenants/change-tenants.js';
import type { TenantFacts } from './topics/tenants/tenants.js';

/** A spare turn starts no further piece of deferred work after this time. A piece takes about a millisecond. */
const SPARE_MS = 2;
/** The interval at which withheld messages are counted for each session. */
const WITHHELD_TICKS = 10;
/** The interval at which the disk space of published delayed messages is freed. */
const TRIM_TICKS = 50;
/** Limits the rounds of delivery in one turn to members of shared subscriptions that do not acknowledge. */
const QUEUE_ROUNDS_MAX = 8;

export interface BrokerEngineParts extends BrokerParts {
  readonly resolver: StreamResolver;
  readonly registry: StreamRegistry;
  readonly checkers: PayloadCheckers;
  readonly nodeName: string;
}

/**
 * Builds the layers of one shard's broker, and passes turns, ticks and commits to them. All calls come on the shard's thread. After each of
 * them the runtime calls `transport.submit()`.
 */
export class BrokerEngine {
  readonly context: ShardContext;
  readonly topics: TopicsPort;
  readonly streams: ShardStreams;
  readonly reader: CommittedReader;
  readonly replayLogs: ReplayLogs;
  readonly writes: ShardWrites;
  readonly records: ShardRecords;
  readonly queues: ShardQueues;
  readonly relays: ShardRelays;
  /** Work remains that no event will trigger, so the runtime must schedule another turn. */
  wantsTurn = false;
  #ticks = 0;
  /** Null until `load` has ended. */
  #retainedGroups: Map<GroupId, RetainedGroup> | null = null;
  readonly #relocations = new TaskQueue({ later: (run) => this.context.later(run) });
  readonly #tenantChanges: TenantChanges;
  readonly #replays: ReplayServer;
  readonly #readers: WaitingReaders;
  readonly #pushes: LivePushes;
  readonly #forwarded: ForwardedRuns;
  readonly #marks: PushMarker;
  readonly #batches: RemoteBatches;
  readonly #storage: ClusterStorage;
  readonly #retained: () => readonly LogTarget[];

  constructor(parts: BrokerEngineParts) {
    const context: ShardContext = new ShardContext(
      parts,
      (session, message) => isKeptFrom(context, session, message),
      (opening) => openFeatures(opening, parts, (group) => parts.journal.ownerOf(group)),
    );
    this.context = context;
    this.#retained = parts.retained.targets;
    const { broker, runLinks, resolver, checkers, nodeName } = parts;
    context.observers.rates.onPassedOver = (connection, count) => passedOver(context, connection, count);
    broker.onSubscribed = (filter, amount) => countInTenant(context, tenantOfFilter(filter), 'subscriptions', amount);
    broker.queues.host = new SessionQueueHost(context);
    broker.onRequestMessage = (from, message) => context.peers.onMessage(from, message);
    context.tenants.recount = (tenant, sign) => countTenant(context, tenant, sign);
    parts.bans.onAdded = coalesceRuns(context, () => endBanned(context));
    parts.authenticator.onIdentityChanged = (owner, now) => onIdentityChanged(context, owner, now);
    runLinks.onAppended = (_from, firstTicket, count, outcome) => context.publishes.remoteAppends.onAnswer(firstTicket, count, outcome);
    runLinks.onLinkRelieved = (shard) => {
      context.flow.linkWaiters.release(shard);
      context.flow.answerWaits.review();
      this.wantsTurn = true; // The answers that have waited for the link come too late for this turn.
    };
    serveReleases(context);
    pullAfterGaps(context);
    serveHomes(context);
    followDownLanes(context);
    serveCursors(context);
    this.#readers = new WaitingReaders(context);
    parts.journal.keepFor(this.#readers);
    this.#tenantChanges = new TenantChanges(context, (tenant) => void clearDelayed(context, { tenant, isDeleted: true, filter: '#' }));
    this.replayLogs = parts.replayLogs;
    this.#replays = new ReplayServer(context, parts.replayLogs, parts.lastValuePacing);
    this.#pushes = new LivePushes(context);
    this.#forwarded = new ForwardedRuns(context, this.#pushes);
    this.#marks = new PushMarker(context);
    new PushDrain(context.peers, [...context.led.keys()], (run) => context.routes.lanePeers.whenInformed(run));
    serveMissed(context, resolver);
    this.#batches = serveBatches(context);
    this.#storage = new ClusterStorage(context.peers);
    serveRoundTrips(context);
    serveDelays(context);
    shareLimitsInCluster(context);
    handlePublishes(context);
    handleCopies(context);
    handleMarks(context);
    serveExclusive(context);
    context.streamChanges.onActive = () => {
      releaseRuns(context);
      context.outbox.onTick();
      publishDue(context);
    };
    serveRepeated(context);
    serveWatches(context);
    leadQueues(context);
    serveCatchUp(context);
    broker.queues.onStreamsChanged(); // Their parts in memory are new.

    this.streams = new ShardStreams(context, resolver, parts.registry);
    this.reader = new CommittedReader(context, this.streams);
    serveReads(context, this.reader);
    this.writes = new ShardWrites(context, context.random);
    this.records = new ShardRecords(context, this.streams, resolver, this.writes);
    context.publishes.intake = new ShardIntake({ context, resolver, records: this.records, checkers, nodeName });
    this.topics = topicsPortOf(context);
    this.queues = new ShardQueues(context, this.writes);
    this.relays = new ShardRelays(context, this.topics, this.records, this.queues, this.writes);
  }

  /** Call it before `start`, because a protocol restores its own stored sessions. */
  addProtocol(protocol: Protocol): void {
    this.context.protocols.set(protocol.name, protocol);
  }

  /** Set once by the runtime: there is work that can wait, and it calls `onSpareTurn` soon. */
  set onSpareWork(tell: () => void) {
    this.context.onSpareWork = tell;
    if (this.context.spare.length > 0) tell();
  }

  /** Applies changed settings, within a turn. */
  takeRules(rules: BrokerRules): void {
    takeRules(this.context, rules);
  }

  /** Checks the connected clients again, within a turn. */
  onLoginRulesChanged(): void {
    runTask(this.context, endUnwelcome(this.context));
  }

  /** Within a turn. With a reason, all clients are disconnected and new ones are refused. Null lets them in again. */
  setUnavailable(why: string | null): void {
    this.context.unavailable = why;
    if (why === null) return;
    this.context.gathering.flushAll();
    this.writes.abandon(eachConnection(this.context, (connection) => connection.end(CAUSE.unavailable, why)));
  }

  /** Takes the current tenants. Deleted tenants lose their sessions, retained messages and delayed messages. */
  onTenantsChanged(tenants: ReadonlyMap<string, TenantFacts>): void {
    this.#tenantChanges.take(tenants);
  }

  /** Within a turn. */
  onClientQuotasChanged(quotas: readonly ClientQuota[]): void {
    takeClientQuotas(this.context, quotas);
  }

  /** Replaces all topic rewrite rules. */
  onRewritesChanged(rules: readonly RewriteSettings[]): void {
    this.context.tenants.updateRewrites(compileRewrites(rules, this.context.log));
  }

  /** Publishes the main thread's messages to their subscribers on this node, within a turn. */
  publishServerMessages(messages: readonly ServerMessage[]): void {
    for (const { topic, text } of messages) publishServerMessage(this.context, DEFAULT_TENANT, topic, () => text);
  }

  /** Sets the values that new subscribers of `$SYS` topics receive. */
  setCurrentValues(values: readonly ServerMessage[]): void {
    this.context.observers.currentValues = currentValues(values, this.context.nowMs);
  }

  /** Chooses the live events to collect, within a turn. Events that `takeEvents` has not returned yet are dropped. */
  listen(wants: EventWants): void {
    const { context } = this;
    context.observers.live = wants.clients || wants.taps.length > 0 ? new LiveEvents(wants) : null;
  }

  takeEvents(): EventPart | null {
    return this.context.observers.live?.take(this.context.clock.monotonicMs()) ?? null;
  }

  get shedLevel(): number {
    return this.context.flow.overload.level;
  }

  /** Topics may be stored in other log groups now, so the filters of persistent sessions follow them. */
  onStreamsChanged(): void {
    this.context.routes.onStreamsChanged();
    this.context.homes.relocate(this.context.broker.filters.versions.testOfLatestChange());
    this.context.streamChanges.onChange();
  }

  /** Reads the stored filters, sessions and retained messages. Each step runs within a turn, and no client or other shard may be served before `start`. */
  *load(): Task<Map<GroupId, RetainedGroup>> {
    if (this.#retainedGroups === null) {
      yield* this.context.broker.filters.indexed.load();
      yield* this.context.homes.load();
      this.#retainedGroups = yield* loadRetained(this.context, this.#retained);
    }
    return this.#retainedGroups;
  }

  /** Opens what the groups of this shard have stored, and finishes `load` if the caller has not. It waits for no other shard. */
  start(): void {
    const retainedGroups = finishNow(this.load());
    const { context } = this;
    const { broker, peers } = context;
    this.#marks.onTick();
    startRetained(context, this.#retained, retainedGroups);
    context.routes.start();
    // Only the successor of a dead shard meets fronts that have outlived the previous leader of its groups.
    const replacesDead = !broker.knowsLiveInterest;
    context.homes.start((front) => replacesDead && front !== peers.self && peers.fronts.includes(front));
    context.holder.endReport(broker.filters.groupsOnDisk);
    context.streamChanges.start();
    broker.endAnnouncements();
    context.outbox.onTick();
    publishDue(context);
  }

  /** This lane will close soon, and then gets no answers. Its successor delivers the shared messages and expires the sessions. */
  beginDraining(): void {
    this.context.isDraining = true;
  }

  get isDrained(): boolean {
    return this.context.broker.queues.isDrained && this.context.cursors.leftoverCounts.isIdle;
  }

  /** The engine is thrown away while its thread lives on. What it has counted leaves the node's quotas. */
  close(): void {
    this.#tenantChanges.close();
    releaseTenants(this.context);
    this.context.gate.close();
    this.#readers.close();
  }

  /** Whether an orderly stop should wait for sessions, consumers or publishes. Without a majority or disk space nothing is committed. */
  get isSaving(): boolean {
    const { broker, holder, journal, unavailable } = this.context;
    const isDeleting = !this.#tenantChanges.isIdle || broker.retained.isPurging;
    const isBusy = !holder.saves.isIdle || !holder.offline.isIdle || isDeleting || this.queues.isClosingConsumers || !this.writes.isIdle;
    return isBusy && unavailable === null && journal.state === 'writable';
  }

  get keptBudget(): Pick<KeptBudget, 'bytes' | 'useOf'> {
    return this.#readers.budget;
  }

  get sessionCount(): number {
    return this.context.sessions.size + this.context.homes.sleeping.total.sessions;
  }

  get subscriptionCount(): number {
    return this.context.broker.subscriptionCount + this.context.homes.sleeping.total.subscriptions;
  }

  /** Before anything else of a turn: the commands of the turn before have been executed. */
  beginTurn(): void {
    const { context } = this;
    context.nowMs = context.clock.nowMs(); // Also of turns without rows: records that other shards send get it.
    context.publishes.receipts.open = null;
    context.publishes.staging.beginTurn();
    context.plans.releaseDropped();
    context.gathering.beginTurn();
  }

  /** At the end of a turn, before what it appended goes to the journal. */
  endTurn(): void {
    const { context } = this;
    const { broker } = context;
    const { doneLines } = context.shared;
    context.flow.answerWaits.endTurn();
    context.gathering.endTurn();
    this.wantsTurn = true;
    for (let round = 0; this.wantsTurn && round < QUEUE_ROUNDS_MAX; round += 1) {
      doneLines.flush();
      this.wantsTurn = broker.queues.turn(this.context.isDraining) || !doneLines.isEmpty;
    }
    context.holder.offline.endTurn();
    context.holder.saves.flush();
    if (context.endTurnOfLeads()) this.wantsTurn = true; // They may have changed something.
    if (context.routes.endTurn() || context.flow.answerWaits.hasPassingRuns) this.wantsTurn = true;
    broker.endTurn();
  }

  /** Delivers push rows of another shard. Their frames are in a registered space, and are valid until the next `submit`. */
  onForwarded(from: ShardId, rows: RunRows, first: number, end: number): void {
    this.#forwarded.take(from, rows, first, end);
  }

  /** Appends the runs of another shard's clients, and answers them with `RunLinks.answerAppend`. */
  onAppends(from: ShardId, rows: RunRows, first: number, end: number): void {
    onAppends(this.context, from, rows, first, end);
  }

  /** A commit of the journal is durable. */
  onCommitted(commit: CommitNumber): void {
    const { context } = this;
    context.nowMs = context.clock.nowMs();
    onCommitted(context, commit);
    context.leadership.onCommitted();
    context.outbox.onCommitted();
    this.#replays.onCommitted();
    context.flow.throttle.releaseJournal();
  }

  /** A commit was lost, so its bytes no longer hold publishers back. */
  onCommitFailed(_commit: CommitNumber): void {
    this.context.flow.throttle.releaseJournal();
  }

  /** These groups have dropped what was not durable. Their leads end, and begin again from their tables. */
  onReopened(logs: readonly GroupLog[], why: 'full' | 'failed'): void {
    const { context } = this;
    const { peers, outbox, leadership } = context;
    context.gathering.flushAll();
    // Callbacks may write to any group, so none is called before all groups have their new roles.
    const callbacks = [...logs.map((log) => takeLostRuns(context, log, why)), ...logs.map((log) => outbox.endLead(log))];
    const repeatCalls = peers.endLeads(logs);
    leadership.reopen(logs);
    for (const call of [repeatCalls, ...callbacks]) call();
    context.flow.throttle.releaseJournal();
  }

  /** See `PeerLinks.onPeerReplaced`. @param hasKeptMemory the new link leads to the same leader of a lane as the one before. */
  onPeerReplaced(peer: ShardId, hasKeptMemory = false): void {
    const { context } = this;
    context.gathering.flushAll(); // A new leader numbers the records of a log group in memory from the start.
    context.broker.retained.inFlight.forgetAsker(peer); // What follows must not answer the old link's questions on the new one.
    context.peers.onShardReplaced(peer, hasKeptMemory);
    context.publishes.remoteAppends.onShardReplaced(peer);
    if (context.peers.leadsGroups(peer)) this.#relocations.add(relocateFilters(context));
    context.flow.linkWaiters.release(peer);
  }

  /** See `GroupRequests.isDown`. */
  onLaneDown(lane: ShardId): void {
    this.context.peers.onLaneDown(lane);
    this.context.broker.onLaneDown(lane);
  }

  /** Log groups have moved to new lanes. `onPeerReplaced` follows for those, and for the lanes that they came from. */
  onSplit(): void {
    this.context.broker.awaitLanes(this.context.peers.onSplit());
    divideReplays(this.context);
    this.context.latest.onSplit();
  }

  /** After the routes know too: the homes restore the sessions that the dead shard held. */
  onSessionsReturned(peer: ShardId): void {
    this.context.peers.onFrontReplaced(peer);
  }

  /** Every 100 ms. `nowMs` is milliseconds since the epoch. */
  onTick(nowMs: number): void {
    const { context } = this;
    context.nowMs = nowMs;
    context.homes.onTick(nowMs);
    context.holder.deadlines.advance(nowMs, (session) => onDeadline(context, session));
    context.holder.offline.onTick();
    context.streamChanges.onTick();
    context.watches.onTick();
    releaseRuns(context);
    context.flow.answerWaits.onTick();
    context.publishes.waiting.releaseFinished();
    context.publishes.loggedRun.slab = NO_SLAB; // The last run may have had a slab of its own for a large packet.
    context.gathering.onTick();
    context.flow.throttle.releaseStalled();
    watchOverload(context);
    context.flow.largeDeliveries.onTick();
    context.flow.largeLoads.onTick();
    context.observers.rates.onTick(context.clock.monotonicMs());
    context.cursors.survey.onTick(context);
    context.observers.slow?.onTick(nowMs);
    if (context.observers.follows !== null) forgetOld(context);
    endExpired(context);
    context.flow.patience.onTick();
    context.flow.throttle.releaseMetered();
    context.cursors.lateProgress.onTick(context.holder.saves);
    context.routes.onTick();
    context.cursors.endedSessions.onTick();
    this.#readers.onTick();
    this.#pushes.onTick();
    this.#marks.onTick();
    context.outbox.onTick();
    for (const extension of context.extensions) extension.onTick();
    gateOf(context).onTick();
    this.#batches.onTick();
    publishDue(context);
    if (this.#ticks % TRIM_TICKS === 0) context.delayed.trim();
    if (this.#ticks % WITHHELD_TICKS === 0) context.observers.settleWithheld();
    context.delayed.reportCount();
    context.gate.onTick();
    measureStorage(context, this.#storage, this.#ticks);
    this.#ticks += 1;
    context.shared.memberChoice.askForAny();
    context.broker.tellSharedLoads(context.shared.memberChoice);
    fitWindows(context);
  }

  /** Runs deferred work for up to `SPARE_MS`. @returns whether there is more. */
  onSpareTurn(): boolean {
    const { spare, clock } = this.context;
    const endMs = clock.monotonicMs() + SPARE_MS;
    for (let left = spare.length; left > 0 && clock.monotonicMs() < endMs; left -= 1) spare.shift()?.();
    return spare.length > 0;
  }
}

function topicsPortOf(context: ShardContext): TopicsPort {
  return {
    gate: context.gate,
    intake: intakeOn(context),
    hasTenant: (name) => context.tenants.facts.has(name),
    tenants: context.tenants,
    knowsSubscribers: () => context.broker.knowsLiveInterest,
    appendBatch: (log, request) => appendMadeBatch(context, log.holderOf(request.target.stream), request),
    setFeed: (feed) => {
      context.publishes.feed = feed;
    },
  };
}
