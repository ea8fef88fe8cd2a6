import { type AccessEvents, type Authenticator, type BanBook, NO_ACCESS_EVENTS, type Origin, type RightsBook } from '../../auth/ports.js';
import type { ArrivalClock } from '../../base/arrival-clock.js';
import { assert } from '../../base/assert.js';
import { BufferPool } from '../../base/buffer-pool.js';
import type { Clock } from '../../base/clock.js';
import { DeadlineHeap } from '../../base/deadline-heap.js';
import { describeError } from '../../base/errors.js';
import type { Features } from '../../base/features.js';
import type { Logger } from '../../base/logger.js';
import type { Random } from '../../base/random.js';
import { RateLimitedLog } from '../../base/rate-limited-log.js';
import type { GroupId, GroupLog, Journal, JournalView } from '../../journal/ports.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import type { ShardMetrics } from '../../telemetry/metrics/shard-metrics.js';
import type { CommandSink, ConnectionId, Transport } from '../../transport/ports.js';
import { Leadership } from '../core/leadership/leadership.js';
import type { LogTarget } from '../core/model.js';
import type { Observed } from '../core/observed.js';
import { Outboxes } from '../core/outbox/outboxes.js';
import { Peers } from '../core/peers/peers.js';
import type { Call } from '../core/peers/ports.js';
import { setAside } from '../core/set-aside.js';
import type { Extension, ShardCore } from '../core/shard-core.js';
import type { Connection } from './clients/connection.js';
import { DEFAULT_PROTOCOL, type Protocol } from './clients/protocol.js';
import { Receipts } from './clients/receipts.js';
import type { Session } from './clients/session.js';
import type { TopicConnection } from './clients/topic-connection.js';
import { EndedSessions } from './cursors/ended-sessions.js';
import { LateProgress } from './cursors/late-progress.js';
import { LeftoverCounts } from './cursors/leftover-counts.js';
import { Pulls } from './cursors/pulls.js';
import { type PushGap, startOfGaps } from './cursors/push-gap.js';
import type { BacklogSurvey } from './cursors/survey.js';
import type { Delayed } from './delayed/ports.js';
import type { DirectAppends } from './direct/ports.js';
import { StreamChanges } from './filters/stream-changes.js';
import { Watches } from './filters/watches.js';
import { Overload, type OverloadLimits } from './flow/overload.js';
import type { Gate } from './gate/ports.js';
import type { ConsumerGroups, CoordinatedTransaction, GuestGroups } from './groups/ports.js';
import type { Homes } from './homes/ports.js';
import type { Intake } from './intake/ports.js';
import { LargeDeliveries } from './large/large-deliveries.js';
import { LargeLoads } from './large/large-loads.js';
import type { ShardLimits } from './limits.js';
import type { AppendLink, LinkThrottle } from './links/run-ports.js';
import { RunView } from './messages/run-view.js';
import type { StoredRun } from './messages/stored-run.js';
import { ConnectionRates } from './observe/connection-rates.js';
import type { Follows } from './observe/follows.js';
import type { LiveEvents } from './observe/live-events.js';
import { RecentEvents } from './observe/recent-events.js';
import { type SlowSettings, SlowSubscriptions } from './observe/slow-subscriptions.js';
import { TurnedAwayClients } from './observe/turned-away.js';
import type { Broker, RunLinks } from './ports.js';
import { CommitTimes } from './publish/commit-times.js';
import { LoggedRun } from './publish/logged-run.js';
import type { BatchRequest, RunAppends, StoredBatch, TopicFeed } from './publish/ports.js';
import { Staging } from './publish/staging.js';
import { WaitingRuns } from './publish/waiting-runs.js';
import { ClientQuotas } from './quotas/client-quotas.js';
import type { NodeQuotas } from './quotas/ports.js';
import type { ReplayLogs } from './replay/ports.js';
import { OutgoingBatches, type RetainedStream } from './retained/outgoing-batches.js';
import { ClusterRoutes } from './routes/cluster/cluster-routes.js';
import type { Deliveries, Plans, ReceiverLag } from './routes/ports.js';
import type { Holder } from './sessions/ports.js';
import { DoneLines } from './shared/done-lines.js';
import { type IsKeptFrom, MemberChoice } from './shared/member-choice.js';
import type { Share } from './shared/shares.js';
import type { Partitions } from './streams/ports.js';
import type { StreamResolver } from './streams/stream-resolver.js';
import { type Tenant, Tenants } from './tenants/tenants.js';
import type { PatientAnswer } from './waiting.js';

/** Where an open connection came from. Makes objects and asks the kernel: once for each connection, not more. */
export type OriginOf = (connection: ConnectionId) => Origin;

/** What `$SYS` says now, by topic. */
export type CurrentValues = ReadonlyMap<string, StoredRun>;

/** Bytes that this shard has in streams, by tenant. */
export type StorageUse = () => ReadonlyMap<string, number>;

/** What the broker of one shard is made of. */
export interface BrokerParts {
  readonly transport: Transport;
  readonly broker: Broker<Session>;
  readonly runLinks: RunLinks;
  /** The pool that the links take the memory of bulk messages from. */
  readonly buffers?: BufferPool;
  readonly journal: Journal;
  readonly clock: Clock;
  readonly arrivals: ArrivalClock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: ShardMetrics;
  /** The number of shards that lead log groups. */
  readonly shardCount: number;
  readonly originOf: OriginOf;
  readonly authenticator: Authenticator;
  readonly rights: RightsBook;
  readonly bans: BanBook;
  /** Hears of clients that were let in or refused; nothing does, unless said. */
  readonly accessEvents?: AccessEvents;
  readonly delayed: Delayed;
  readonly replayLogs: ReplayLogs;
  readonly storageUse: StorageUse;
  readonly features: Features;
  /** Where the retained message of a topic is kept, and all those places. */
  readonly retained: RetainedStream;
  readonly limits: ShardLimits;
  readonly quotas: NodeQuotas;
  readonly overload: OverloadLimits;
  /** Null: it is not measured how long deliveries take. */
  readonly slow: SlowSettings | null;
}

/** The services of one log group that this shard leads, for callers on its thread. They keep its log to themselves. */
export interface LedGroup {
  readonly appends: RunAppends;
  storeBatch(request: BatchRequest, done: (stored: StoredBatch) => void): void;
  readonly partitions: Partitions;
}

/** The parts of the context that need the context themselves. The engine makes them. */
export type ContextFeatures = Pick<
  ShardContext,
  'plans' | 'deliveries' | 'receiverLag' | 'homes' | 'holder' | 'led' | 'remoteAppends' | 'linkWaiters' | 'direct' | 'gate' | 'survey'
>;

/** The core of a shard, and the state of its topics, connections and sessions. Take `ShardCore` instead where that is enough. */
export class ShardContext implements ShardCore {
  readonly transport: Transport;
  /** The transport's; while there are traces one that notes what passes. */
  commands: CommandSink;
  readonly broker: Broker<Session>;
  readonly runLinks: RunLinks;
  readonly buffers: BufferPool;
  readonly journal: JournalView;
  readonly limits: ShardLimits;
  readonly clock: Clock;
  /** Stamps publishes: what waited in several logs goes out in that order. */
  readonly arrivals: ArrivalClock;
  readonly random: Random;
  readonly log: Logger;
  /** Names the rule that a refused client lacks, because most of Kafka's responses have no room for a message. */
  readonly ruleAdvice: RateLimitedLog;
  /** Of a connection that is open. */
  readonly originOf: OriginOf;
  readonly authenticator: Authenticator;
  readonly rights: RightsBook;
  readonly bans: BanBook;
  readonly accessEvents: AccessEvents;
  /** By name. */
  readonly protocols: Map<string, Protocol> = new Map();
  /** Null: no protocol has any. */
  consumerGroups: ConsumerGroups | null = null;
  readonly streams: Pick<StreamResolver, 'find'>;
  guestGroups: GuestGroups | null = null;
  /** Lists the open transactions that this shard coordinates. Null: no protocol has transactions. */
  openTransactions: (() => Iterable<CoordinatedTransaction>) | null = null;
  readonly staging: Staging;
  /** The acknowledgements that this shard owes, the run that is being logged, and the runs that wait for its commits. */
  readonly receipts: Receipts = new Receipts();
  readonly loggedRun: LoggedRun = new LoggedRun();
  readonly waiting: WaitingRuns;
  readonly remoteAppends: AppendLink;
  /** By number; null where there is none. */
  readonly connections: (Connection | null)[] = [];
  readonly sessions: Map<string, Session> = new Map();
  readonly overload: Overload;
  /** Why this shard serves no clients now, or null if it does. */
  unavailable: string | null = null;
  /** This lane is about to close. It could not count the waiting messages of a session, so it leaves expiry to its successor. */
  isDraining = false;
  /** Null: it is not measured how long deliveries take. */
  slow: SlowSubscriptions | null;
  /** Null: no message is followed. */
  follows: Follows | null = null;
  readonly recentEvents: RecentEvents = new RecentEvents();
  readonly turnedAway: TurnedAwayClients = new TurnedAwayClients();
  readonly rates: ConnectionRates;
  /** Null: nobody listens to events of clients, or to messages. */
  live: LiveEvents | null = null;
  /** Null while no queue is bound to a topic, and none has been. */
  feed: TopicFeed | null = null;
  /** Origins, stored events and bound schemas. The engine sets it before the shard starts. */
  intake: Intake | null = null;
  readonly extensions: Extension[] = [];
  readonly observed: Observed = { queues: [], delayed: [] };
  readonly survey: BacklogSurvey;
  /** What `$SYS` says now. */
  currentValues: CurrentValues = new Map();
  /** The tenants of the node. */
  readonly tenants: Tenants;
  readonly gate: Gate;
  readonly quotas: NodeQuotas;
  readonly clientQuotas: ClientQuotas = new ClientQuotas();
  readonly plans: Plans;
  readonly routes: ClusterRoutes;
  readonly deliveries: Deliveries;
  readonly receiverLag: ReceiverLag;
  nowMs: number;
  readonly run: RunView = new RunView();
  readonly memberChoice: MemberChoice;
  /** Members of shared subscriptions on this shard, by what owners of queues call them. */
  readonly members: Map<number, { readonly session: Session; readonly share: Share }> = new Map();
  /** Those whose windows are being divided among the owners (shared/member-windows.ts). */
  readonly busyMembers: Set<number> = new Set();
  memberLast = 0;
  readonly doneLines: DoneLines;
  readonly endedSessions: EndedSessions;
  /** Wills that wait and sessions that end. */
  readonly deadlines: DeadlineHeap<Session> = new DeadlineHeap();
  /** Where the look at credentials that end goes on: a number of a connection. */
  expiryAt = 0;
  /** Sessions whose publishers are held back. */
  readonly throttling: Set<Session> = new Set();
  readonly linkWaiters: LinkThrottle;
  readonly direct: DirectAppends;
  /** Connections held back by their rates, and when they are read again. */
  readonly meterWaiters: DeadlineHeap<Connection> = new DeadlineHeap();
  /** Sessions whose queue waits for their rate. */
  readonly slowedSessions: Set<Session> = new Set();
  /** Connections held back until the journal has caught up. */
  readonly journalWaiters: ConnectionId[] = [];
  /** Sessions whose progress is written now and then. */
  readonly lateProgress: LateProgress = new LateProgress();
  /** Answers to clients that wait for the disk, the oldest first. */
  readonly lateAnswers: Set<PatientAnswer> = new Set();
  /** The groups that this shard leads, requests to the leader of any group, and the way from one group into another. */
  readonly leadership: Leadership;
  readonly peers: Peers;
  readonly outbox: Outboxes;
  readonly led: ReadonlyMap<GroupId, LedGroup>;
  /** The sessions whose homes this shard leads, and those that its front holds. */
  readonly homes: Homes;
  readonly holder: Holder;
  /** Messages that wait here to be published. */
  readonly delayed: Delayed;
  storageUse: StorageUse;
  /** The filters of the sessions whose homes are here, changes of streams, and the publishes that wait for those. */
  readonly watches: Watches = new Watches(this);
  readonly streamChanges: StreamChanges;
  readonly heldRuns: Map<TopicConnection | null, { readonly orderUs: number; maybeRelease(): boolean }[]> = new Map();
  readonly resolveRetained: (topic: string) => LogTarget;
  readonly features: Features;
  readonly retainedBatches: OutgoingBatches;
  readonly pulls: Pulls = new Pulls(this);
  readonly leftoverCounts: LeftoverCounts = new LeftoverCounts(this);
  lastPushGap: PushGap = startOfGaps();
  /** The sessions that have a replay running. */
  readonly replaying: Set<Session> = new Set();
  readonly largeDeliveries: LargeDeliveries;
  readonly largeLoads: LargeLoads = new LargeLoads(this);
  /** Work that can wait, in pieces that are short: see `later`. */
  readonly spare: (() => void)[] = [];
  /** Set by the engine: there is some. */
  onSpareWork: () => void = () => {};
  readonly metrics: ShardMetrics;
  readonly counts: Float64Array;
  readonly commitTimes: CommitTimes = new CommitTimes();
  /** From anywhere: what a shard that died had asked may still be answered to this one. */
  #ticketLast: number;

  constructor(
    parts: BrokerParts & { readonly resolver: StreamResolver },
    isKeptFrom: IsKeptFrom,
    openFeatures: (context: ShardContext) => ContextFeatures,
  ) {
    this.transport = parts.transport;
    this.commands = parts.transport.commands;
    this.largeDeliveries = new LargeDeliveries(parts.transport);
    this.rates = new ConnectionRates(parts.transport);
    this.broker = parts.broker;
    this.runLinks = parts.runLinks;
    this.buffers = parts.buffers ?? new BufferPool();
    this.journal = parts.journal;
    this.staging = new Staging(parts.transport);
    this.waiting = new WaitingRuns(this.staging);
    this.limits = parts.limits;
    this.clock = parts.clock;
    this.arrivals = parts.arrivals;
    this.random = parts.random;
    this.#ticketLast = parts.random.nextU32() >>> 1;
    this.log = parts.log;
    this.ruleAdvice = new RateLimitedLog(parts.log, parts.clock, { lines: 5, periodMs: 10_000 });
    this.metrics = parts.metrics;
    this.counts = parts.metrics.counts;
    this.originOf = parts.originOf;
    this.authenticator = parts.authenticator;
    this.rights = parts.rights;
    this.bans = parts.bans;
    this.accessEvents = parts.accessEvents ?? NO_ACCESS_EVENTS;
    this.quotas = parts.quotas;
    this.overload = new Overload(parts.overload, parts.clock.monotonicMs());
    this.tenants = new Tenants({
      quotas: parts.quotas,
      topicGenerations: parts.transport.topicGenerations,
      features: parts.features,
      isStreamDeleted: (stream) => parts.journal.isStreamDeleted(stream),
      nowMs: () => this.nowMs,
    });
    this.nowMs = parts.clock.nowMs();
    this.slow = parts.slow === null ? null : new SlowSubscriptions(parts.slow);
    this.delayed = parts.delayed;
    this.storageUse = parts.storageUse;
    this.streams = parts.resolver;
    this.resolveRetained = parts.retained.resolve;
    this.features = parts.features;
    this.memberChoice = new MemberChoice(isKeptFrom);
    const { journal, broker, clock, random } = parts;
    this.leadership = new Leadership(journal.groups);
    this.peers = new Peers({
      self: broker.shard,
      members: () => broker.members,
      isDown: (shard) => parts.runLinks.isDown?.(shard) === true,
      isLinked: (shard) => parts.runLinks.isLinked?.(shard) !== false,
      journal,
      send: (to, message) => broker.sendRequestMessage(to, message),
      takeTicket: () => this.takeTicket(),
      onUnknownKind: (name, from) => parts.log.error('shard.unknown-request', 'a request of an unknown kind was refused', { name, from }),
    });
    this.doneLines = new DoneLines(this.peers);
    this.endedSessions = new EndedSessions(this.peers);
    const onUnreadable = (source: GroupId, error: unknown): void =>
      setAside(this, 'message between log groups', `from group ${source}`, describeError(error));
    this.outbox = new Outboxes({ leads: this.leadership, peers: this.peers, journal, clock, random, onUnreadable });
    const { inFlight } = broker.retained;
    this.retainedBatches = new OutgoingBatches({
      stream: parts.retained,
      outbox: this.outbox,
      peers: this.peers,
      inFlight,
      limits: parts.limits,
    });
    this.routes = new ClusterRoutes({
      peers: this.peers,
      broker,
      links: parts.runLinks,
      layout: journal,
      retained: parts.retained,
      clock,
      topicsMax: parts.transport.topicsMax,
      topicGenerations: parts.transport.topicGenerations,
      onUnheard: (count) => {
        this.counts[DROP.noSubscriber] += count;
      },
    });
    const features = openFeatures(this);
    this.gate = features.gate;
    this.survey = features.survey;
    this.plans = features.plans;
    this.deliveries = features.deliveries;
    this.receiverLag = features.receiverLag;
    this.homes = features.homes;
    this.holder = features.holder;
    this.led = features.led;
    this.remoteAppends = features.remoteAppends;
    this.linkWaiters = features.linkWaiters;
    this.direct = features.direct;
    this.streamChanges = new StreamChanges(this);
  }

  tenantOf(name: string): Tenant {
    return this.tenants.of(name);
  }

  /** A session of an earlier process or another shard. @param protocol its name; not there in rows of earlier versions, which knew one. */
  makeSession(key: string, protocol: string = DEFAULT_PROTOCOL): Session {
    const known = this.protocols.get(protocol);
    assert(known !== undefined, 'sessions are restored when their protocol is there');
    return known.makeSession(key);
  }

  later(run: () => void): void {
    this.spare.push(run);
    if (this.spare.length === 1) this.onSpareWork();
  }

  whenLeadConfirmed(log: GroupLog, done: () => void): void {
    if (!this.peers.isClustered || !this.journal.hasReserve) {
      done();
      return;
    }
    log.onDisk.confirmLead();
    this.leadership.whenCommitted(log.onDisk, done, () => this.whenLeadConfirmed(log, done));
  }

  /** Work that commit callbacks pass to extensions must still join the open entries. @returns whether there may be more to do. */
  endTurnOfLeads(): boolean {
    for (const extension of this.extensions) extension.endTurn();
    const wasAnyCalled = this.leadership.endTurn();
    let hasSent = false;
    for (const extension of this.extensions) if (extension.endTurn()) hasSent = true;
    return wasAnyCalled || hasSent;
  }

  isLinkFull({ from }: Pick<Call<never>, 'from'>): boolean {
    return this.runLinks.isFull(from);
  }

  takeTicket(): number {
    this.#ticketLast = this.#ticketLast === 0x7fff_ffff ? 1 : this.#ticketLast + 1;
    return this.#ticketLast;
  }
}
