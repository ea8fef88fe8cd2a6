import { type AccessEvents, type Authenticator, type BanBook, NO_ACCESS_EVENTS, type Origin, type RightsBook } from '../../auth/ports.js';
import type { ArrivalClock } from '../../base/arrival-clock.js';
import { assert } from '../../base/assert.js';
import { BufferPool } from '../../base/buffer-pool.js';
import type { Clock } from '../../base/clock.js';
import { describeError } from '../../base/errors.js';
import type { Features } from '../../base/features.js';
import type { Logger } from '../../base/logger.js';
import type { Random } from '../../base/random.js';
import type { GroupId, GroupLog, Journal, JournalView } from '../../journal/ports.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import type { ShardMetrics } from '../../telemetry/metrics/shard-metrics.js';
import type { CommandSink, ConnectionId, Transport } from '../../transport/ports.js';
import { Leadership } from '../core/leadership/leadership.js';
import type { Observed } from '../core/observed.js';
import { Outboxes } from '../core/outbox/outboxes.js';
import { Peers } from '../core/peers/peers.js';
import type { Call } from '../core/peers/ports.js';
import { setAside } from '../core/set-aside.js';
import type { Extension, ShardCore } from '../core/shard-core.js';
import type { Connection } from './clients/connection.js';
import { DEFAULT_PROTOCOL, type Protocol } from './clients/protocol.js';
import type { Session } from './clients/session.js';
import type { FrontCursors } from './cursors/front-cursors.js';
import type { Delayed } from './delayed/ports.js';
import { StreamChanges } from './filters/stream-changes.js';
import { Watches } from './filters/watches.js';
import type { Flow } from './flow/flow.js';
import type { OverloadLimits } from './flow/overload.js';
import type { Gate } from './gate/ports.js';
import type { Gathering } from './gather/ports.js';
import type { PauseRules } from './gather/write-pause.js';
import type { ConsumerGroups, CoordinatedTransaction, GuestGroups } from './groups/ports.js';
import type { Homes } from './homes/ports.js';
import type { Latest } from './latest/ports.js';
import type { ShardLimits } from './limits.js';
import { RunView } from './messages/run-view.js';
import { Observers } from './observe/observers.js';
import type { SlowSettings } from './observe/slow-subscriptions.js';
import type { Broker, RunLinks } from './ports.js';
import type { BatchRequest, RunAppends, StoredBatch } from './publish/ports.js';
import type { Publishes } from './publish/publishes.js';
import { ClientQuotas } from './quotas/client-quotas.js';
import type { NodeQuotas } from './quotas/ports.js';
import type { LastValuePacing, ReplayLogs } from './replay/ports.js';
import type { RetainedStream } from './retained/outgoing-batches.js';
import { ClusterRoutes } from './routes/cluster/cluster-routes.js';
import type { Deliveries, Plans } from './routes/ports.js';
import type { Holder, SessionPlaces } from './sessions/ports.js';
import type { IsKeptFrom } from './shared/member-choice.js';
import { SharedFront } from './shared/shared-front.js';
import type { Partitions } from './streams/ports.js';
import type { StreamResolver } from './streams/stream-resolver.js';
import { type Tenant, Tenants } from './tenants/tenants.js';

/** Where an open connection came from. Makes objects and asks the kernel: once for each connection, not more. */
export type OriginOf = (connection: ConnectionId) => Origin;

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
  readonly lastValuePacing?: LastValuePacing | undefined;
  readonly storageUse: StorageUse;
  readonly features: Features;
  /** Where the retained message of a topic is kept, and all those places. */
  readonly retained: RetainedStream;
  readonly limits: ShardLimits;
  readonly quotas: NodeQuotas;
  readonly overload: OverloadLimits;
  /** Only the simulator sets them, because its few clients would never cause a pause. */
  readonly pauseRules?: PauseRules | undefined;
  /** Null if connections cannot move between the fronts. */
  readonly sessionPlaces?: SessionPlaces | null;
  /** Null: it is not measured how long deliveries take. */
  readonly slow: SlowSettings | null;
}

/** The services of one log group that this shard leads, for callers on its thread. They keep its log to themselves. */
export interface LedGroup {
  readonly appends: RunAppends;
  storeBatch(request: BatchRequest, done: (stored: StoredBatch) => void): void;
  readonly partitions: Partitions;
}

/** What decides whether a client may enter, and what it may do. */
export interface Access extends Required<Pick<BrokerParts, 'originOf' | 'authenticator' | 'rights' | 'bans' | 'accessEvents' | 'quotas'>> {
  readonly clientQuotas: ClientQuotas;
  storageUse: StorageUse;
  /** The connection at which the check for expired credentials goes on. */
  expiryAt: number;
}

/** The coordinators that protocols have added. Each is null if no protocol has one. */
export interface Coordinators {
  consumerGroups: ConsumerGroups | null;
  guestGroups: GuestGroups | null;
  /** Lists the open transactions that this shard coordinates. */
  openTransactions: (() => Iterable<CoordinatedTransaction>) | null;
}

/** The parts of the context that need the context themselves. features.ts makes them. */
export type ContextFeatures = Pick<
  ShardContext,
  'plans' | 'deliveries' | 'gathering' | 'homes' | 'holder' | 'led' | 'gate' | 'flow' | 'cursors' | 'publishes' | 'latest'
>;

/**
 * The core of a shard, and the state of its topics, connections and sessions. Take `ShardCore` instead where that is enough. New state
 * belongs in the class of its folder.
 */
export class ShardContext implements ShardCore {
  readonly journal: JournalView;
  readonly leadership: Leadership;
  readonly peers: Peers;
  readonly outbox: Outboxes;
  readonly features: Features;
  readonly clock: Clock;
  nowMs: number;
  readonly log: Logger;
  readonly counts: Float64Array;
  readonly buffers: BufferPool;
  readonly extensions: Extension[] = [];
  readonly observed: Observed = { queues: [], delayed: [] };

  readonly transport: Transport;
  /** The transport's commands. While there are traces, a sink that records what passes. */
  commands: CommandSink;
  readonly broker: Broker<Session>;
  readonly runLinks: RunLinks;
  readonly limits: ShardLimits;
  /** Stamps publishes: what waited in several logs goes out in that order. */
  readonly arrivals: ArrivalClock;
  readonly random: Random;
  readonly metrics: ShardMetrics;
  /** Why this shard serves no clients now, or null if it does. */
  unavailable: string | null = null;
  /** This lane is about to close. It could not count the waiting messages of a session, so it leaves expiry to its successor. */
  isDraining = false;
  /** Short pieces of work that can wait: see `later`. */
  readonly spare: (() => void)[] = [];
  /** Set by the engine. Called when `spare` is no longer empty. */
  onSpareWork: () => void = () => {};

  /** By name. */
  readonly protocols: Map<string, Protocol> = new Map();
  readonly coordinators: Coordinators = { consumerGroups: null, guestGroups: null, openTransactions: null };
  /** By number; null where there is none. */
  readonly connections: (Connection | null)[] = [];
  readonly sessions: Map<string, Session> = new Map();
  /** The sessions whose homes this shard leads, and those that its front holds. */
  readonly homes: Homes;
  readonly holder: Holder;
  readonly tenants: Tenants;
  readonly access: Access;
  readonly gate: Gate;

  /** The run that is being published or delivered. */
  readonly run: RunView = new RunView();
  readonly publishes: Publishes;
  readonly streams: Pick<StreamResolver, 'find'>;
  readonly led: ReadonlyMap<GroupId, LedGroup>;
  /** Messages that wait here to be published. */
  readonly delayed: Delayed;
  /** The filters of the sessions whose homes are here. */
  readonly watches: Watches = new Watches(this);
  readonly streamChanges: StreamChanges;
  readonly routes: ClusterRoutes;
  readonly plans: Plans;
  readonly gathering: Gathering;
  readonly deliveries: Deliveries;
  readonly flow: Flow;
  readonly shared: SharedFront;
  readonly cursors: FrontCursors;
  readonly latest: Latest;
  readonly observers: Observers;
  /** It begins anywhere, because this shard may still get answers to the requests of its predecessor. */
  #ticketLast: number;

  constructor(
    parts: BrokerParts & { readonly resolver: StreamResolver },
    isKeptFrom: IsKeptFrom,
    openFeatures: (context: ShardContext) => ContextFeatures,
  ) {
    const { transport, journal, broker, clock, random, originOf, authenticator, rights, bans, quotas, storageUse } = parts;
    const { accessEvents = NO_ACCESS_EVENTS } = parts;
    this.transport = transport;
    this.commands = transport.commands;
    this.broker = broker;
    this.runLinks = parts.runLinks;
    this.buffers = parts.buffers ?? new BufferPool();
    this.journal = journal;
    this.limits = parts.limits;
    this.clock = clock;
    this.nowMs = clock.nowMs();
    this.arrivals = parts.arrivals;
    this.random = random;
    this.#ticketLast = random.nextU32() >>> 1;
    this.log = parts.log;
    this.metrics = parts.metrics;
    this.counts = parts.metrics.counts;
    this.delayed = parts.delayed;
    this.streams = parts.resolver;
    this.features = parts.features;
    this.access = {
      originOf,
      authenticator,
      rights,
      bans,
      accessEvents,
      quotas,
      clientQuotas: new ClientQuotas(),
      storageUse,
      expiryAt: 0,
    };
    this.observers = new Observers(parts);
    this.tenants = new Tenants({
      quotas: parts.quotas,
      topicGenerations: parts.transport.topicGenerations,
      features: parts.features,
      isStreamDeleted: (stream) => parts.journal.isStreamDeleted(stream),
      nowMs: () => this.nowMs,
    });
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
    this.shared = new SharedFront(this.peers, isKeptFrom);
    const onUnreadable = (source: GroupId, error: unknown): void =>
      setAside(this, 'message between log groups', `from group ${source}`, describeError(error));
    this.outbox = new Outboxes({ leads: this.leadership, peers: this.peers, journal, clock, random, onUnreadable });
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
    this.plans = features.plans;
    this.gathering = features.gathering;
    this.deliveries = features.deliveries;
    this.homes = features.homes;
    this.holder = features.holder;
    this.led = features.led;
    this.flow = features.flow;
    this.cursors = features.cursors;
    this.publishes = features.publishes;
    this.latest = features.latest;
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
