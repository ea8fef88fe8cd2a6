import { AccessEventLog } from '../../../auth/audit/access-events.js';
import type { Origin } from '../../../auth/ports.js';
import { UserBook } from '../../../auth/user-book.js';
import type { ArrivalClock } from '../../../base/arrival-clock.js';
import type { Clock } from '../../../base/clock.js';
import { FRAME_BYTES_ROOM } from '../../../base/packet-room.js';
import { BrokerEngine } from '../../../broker/engine.js';
import type { ConnectorPort } from '../../../broker/queues/connectors/ports.js';
import { openConnectors } from '../../../broker/queues/connectors/shard-connectors.js';
import type { Session } from '../../../broker/topics/clients/session.js';
import { DelayedMessages } from '../../../broker/topics/delayed/delayed-messages.js';
import { NodeUsage } from '../../../broker/topics/retained/node-usage.js';
import { ShardBroker } from '../../../broker/topics/shard-broker.js';
import { StreamResolver } from '../../../broker/topics/streams/stream-resolver.js';
import type { ShardJournal } from '../../../journal/shard-journal.js';
import { featuresOf } from '../../../metadata/feature-level.js';
import { CONNECT_BYTES_MAX } from '../../../protocols/mqtt/limits.js';
import type { MqttRules } from '../../../protocols/mqtt/rules.js';
import type { ProtocolEngine } from '../../../protocols/ports.js';
import { payloadCheckersOf } from '../../../schemas/payload-checkers.js';
import { CONNECTIONS_ROOM } from '../../../settings/live-settings.js';
import type { SpareTime } from '../../../storage/wal/spare-time.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { HISTOGRAM } from '../../../telemetry/metrics/histogram.js';
import { ShardMetrics } from '../../../telemetry/metrics/shard-metrics.js';
import type { ConnectionId, Transport } from '../../../transport/ports.js';
import type { ClusterDirectory } from '../../cluster/member/directory-port.js';
import { Links } from '../../core/links/links.js';
import type { ShardLinks } from '../../core/links/ports.js';
import { BufferGarbage } from '../../core/threads/buffer-garbage.js';
import { ListenerCells } from '../../core/threads/listener-cells.js';
import { PlaceCells } from '../../core/threads/place-cells.js';
import { PortLogger } from '../../core/threads/port-logger.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import { ThreadCells } from '../../core/threads/thread-cells.js';
import { sinkInputsOf } from '../connectors/sink-inputs.js';
import { AccessBooks } from './access-books.js';
import { AmqpParts } from './amqp-parts.js';
import { AuthLink } from './auth-link.js';
import { Connections } from './connections.js';
import { deletedConnectors } from './deleted-connectors.js';
import { type Engines, openEngines } from './engines.js';
import { applySettings, storageUse } from './journal-parts.js';
import { type CatalogueRequests, ShardCatalogue } from './kafka-catalogue.js';
import { AdvertisedNode } from './kafka-node.js';
import { MainRequests } from './main-requests.js';
import { nodeQuotas } from './node-quotas.js';
import type { ShardHandOver, ShardNotice } from './orders.js';
import { Origins } from './origins.js';
import { connectOtherLanes } from './other-lanes.js';
import type { ShardPlatform } from './platform.js';
import { ShardReplayLogs } from './replay-logs.js';
import { retainedLimits } from './retained-limits.js';
import { retainedStream } from './retained-stream.js';
import { RocketMqListeners } from './rocketmq-parts.js';
import { brokerLimits, mqttRules } from './settings.js';
import { sharedPolicies } from './shared-policies.js';
import { type StreamRequests, streamRegistry } from './stream-requests.js';

/** Connections that are closed and not yet released still have a number. */
const CONNECTIONS_SPARE = 1024;

/** The rooms of one shard, built and wired, and not yet turning. */
export interface ShardParts {
  readonly cells: ThreadCells;
  readonly listenerCells: ListenerCells;
  /** Null unless this is one of several shards of a single node. */
  readonly places: PlaceCells | null;
  readonly log: PortLogger;
  readonly platform: ShardPlatform;
  readonly clock: Clock;
  readonly metrics: ShardMetrics;
  readonly transport: Transport;
  /** The rings to the other threads of the node; in a cluster only that from main. Null for the shard of a lane. */
  readonly rings: Links | null;
  readonly links: ShardLinks;
  /** Null unless the node is a member of a cluster. */
  readonly directory: ClusterDirectory | null;
  readonly broker: ShardBroker<Session>;
  readonly journal: ShardJournal;
  readonly resolver: StreamResolver;
  readonly engine: BrokerEngine;
  readonly engines: Engines;
  readonly amqp: AmqpParts;
  readonly connectors: ConnectorPort;
  readonly kafkaNode: AdvertisedNode;
  readonly rocketMqListeners: RocketMqListeners;
  readonly auth: AuthLink;
  readonly connections: Connections;
  readonly origins: Origins;
  readonly access: AccessBooks;
  readonly accessEvents: AccessEventLog;
  readonly delayed: DelayedMessages;
  readonly spareTime: SpareTime;
  readonly streamRequests: StreamRequests;
  readonly catalogueRequests: CatalogueRequests;
}

/** What the broker and the protocols stand on. */
type BaseParts = Omit<ShardParts, 'broker' | 'engine' | 'engines' | 'amqp' | 'connectors' | 'connections'>;

/** The place of a shard in a cluster. */
export interface ClusterSite {
  readonly links: ShardLinks;
  readonly directory: ClusterDirectory | null;
  /** Null for a front. The shard of a lane shares with its thread's front what belongs to the thread. */
  readonly lane: { readonly front: ShardParts } | null;
}

/** Opens a protocol on a shard. `take` gives it one of its connections, within a turn. */
export type OpenProtocol = (
  broker: BrokerEngine,
  take: (connection: ConnectionId) => void,
  amqp: Pick<AmqpParts, 'topology' | 'access' | 'model'>,
  connectors: ConnectorPort,
  engines: Engines,
) => ProtocolEngine;

/** Opens and wires everything of one shard around its journal. What follows from the catalogue is told afterwards: catalogue-changes.ts. */
export function buildShard(
  handOver: ShardHandOver,
  catalogue: ThreadCatalogue,
  post: (notice: ShardNotice) => void,
  platform: ShardPlatform,
  protocols: readonly OpenProtocol[],
  { journal, spareTime }: Pick<ShardParts, 'journal' | 'spareTime'>,
  site: ClusterSite | null = null,
): ShardParts {
  const { settings, peers, placeCells } = handOver;
  const front = site?.lane?.front;
  const cells = new ThreadCells(handOver.cells);
  const log = new PortLogger(post, cells);
  const { clock } = platform;
  const transport = openTransport(handOver, platform, front === undefined);
  const resolver = new StreamResolver(journal, catalogue.streams, (tenant) => sinkInputsOf(catalogue.reader, tenant, clock.nowMs()));
  applySettings(journal, catalogue.streams);
  const rings = front === undefined ? openRings(handOver, platform, cells, transport, site === null) : null;
  const links = site?.links ?? (rings as Links);
  const directory = site?.directory ?? null;
  const base: BaseParts = {
    cells,
    listenerCells: new ListenerCells(handOver.listenerCells, peers.length),
    places: site === null && peers.length > 1 && placeCells !== undefined ? new PlaceCells(placeCells, handOver.shard) : null,
    log,
    platform,
    clock,
    metrics: front?.metrics ?? new ShardMetrics(handOver.metrics),
    transport,
    spareTime,
    rings,
    links,
    directory,
    journal,
    resolver,
    auth: new AuthLink({
      auth: settings.auth,
      profile: settings.security.profile,
      users: new UserBook(() => catalogue.reader),
      clock,
    }),
    origins: new Origins(),
    access: new AccessBooks(catalogue),
    accessEvents: new AccessEventLog(settings.mqtt.flapping.enabled),
    delayed: new DelayedMessages(journal, settings.mqtt.delayed_messages_max),
    streamRequests: front?.streamRequests ?? new MainRequests((ticket, change) => post({ kind: 'change-stream', ticket, change })),
    catalogueRequests:
      front?.catalogueRequests ?? new MainRequests((ticket, changes) => post({ kind: 'change-catalogue', ticket, changes })),
    rocketMqListeners: new RocketMqListeners(),
    kafkaNode: front?.kafkaNode ?? new AdvertisedNode(catalogue, () => handOver.settings.kafka, directory),
  };
  if (directory === null) base.delayed.countWith(new NodeUsage(nodeQuotas(handOver).rows, 'delayed'));
  const broker = openBroker(base, handOver, catalogue);
  const rules = mqttRules(handOver);
  const arrivals = front?.engine.context.arrivals ?? platform.openArrivals(handOver.clockAnchor);
  const engine = openEngine(base, handOver, catalogue, broker, rules, arrivals);
  const amqp = new AmqpParts({ broker: engine, catalogue, books: base.access, settings: () => handOver.settings });
  const engines = openEngines({
    broker: engine,
    amqp,
    rocketMq: {
      catalogue,
      listeners: base.rocketMqListeners,
      settings: () => handOver.settings,
      openCompanion: (origin) => openCompanion(parts, origin),
    },
    mqttRules: rules,
    connectionsOfNode: () => base.listenerCells.total,
    kafkaNode: base.kafkaNode,
    kafkaCatalogue: new ShardCatalogue(catalogue.reader, base.catalogueRequests),
  });
  const isDeleted = deletedConnectors(catalogue.reader);
  const { context, topics, streams, reader, records, relays } = engine;
  const garbage = new BufferGarbage(2); // A page for a sink is joined and packed.
  const onRead = (bytes: number): void => garbage.onReceived(bytes);
  const connectors = openConnectors({ context, topics, streams, reader, records, relays, isDeleted, onRead });
  const others: ProtocolEngine[] = protocols.map((open, i) =>
    open(engine, (connection) => connections.open(connection, others[i], 0), amqp, connectors, engines),
  );
  const connections: Connections = new Connections([...Object.values(engines), ...others]);
  const parts: ShardParts = { ...base, broker, engine, engines, amqp, connectors, connections };
  wire(parts, post);
  connectOtherLanes(journal.tiering, context);
  return parts;
}

/** Opens a connection without a socket, for a further user on the socket of a RocketMQ client. */
function openCompanion({ transport, engines, origins, connections }: ShardParts, origin: Origin): ConnectionId {
  const connection = transport.openVirtual(engines.rocketmq.connectionOptions, { onOutput() {}, onReadable() {}, onClose() {} });
  if (connection < 0) return connection;
  origins.lend(connection, origin);
  connections.assign(connection, engines.rocketmq);
  return connection;
}

function openBroker(parts: BaseParts, handOver: ShardHandOver, catalogue: ThreadCatalogue): ShardBroker<Session> {
  const { links, clock, log, journal, resolver } = parts;
  return new ShardBroker<Session>({
    links,
    clock,
    limits: brokerLimits(handOver.settings),
    log,
    hashSeed: handOver.hashSeed,
    features: featuresOf(catalogue),
    awaitsHolds: true,
    resolveLog: (topic) => resolver.resolve(topic),
    // In a cluster the other shards may always be older than this one.
    replacesDead: handOver.replacesDead || parts.directory !== null,
    durableLogs: { journal, resolver, revision: catalogue.streamsRevision },
    sharedPolicies: sharedPolicies(() => handOver.settings.mqtt),
    retainedLimitsOf: retainedLimits(catalogue),
    batchesInterest: parts.directory === null,
    quotaRows: parts.directory === null ? nodeQuotas(handOver).rows : null,
  });
}

function openEngine(
  parts: BaseParts,
  handOver: ShardHandOver,
  catalogue: ThreadCatalogue,
  broker: ShardBroker<Session>,
  rules: MqttRules,
  arrivals: ArrivalClock,
): BrokerEngine {
  const { transport, journal, resolver, links, clock, log, metrics, auth, access, accessEvents, origins, delayed, platform } = parts;
  return new BrokerEngine({
    ...rules,
    transport,
    broker,
    journal,
    runLinks: links,
    buffers: links.buffers,
    clock,
    arrivals,
    random: platform.random,
    pauseRules: platform.pauseRules,
    sessionPlaces: parts.places,
    log,
    metrics,
    shardCount: links.shardCount,
    authenticator: auth,
    rights: access.rules,
    bans: access.bans,
    accessEvents,
    originOf: (connection) => origins.of(connection),
    delayed,
    replayLogs: new ShardReplayLogs(journal, resolver),
    lastValuePacing: platform,
    resolver,
    registry: streamRegistry(parts.streamRequests, catalogue, () => handOver.settings.journal),
    checkers: payloadCheckersOf(catalogue.reader, clock),
    nodeName: handOver.settings.node.id,
    features: featuresOf(catalogue),
    storageUse: storageUse(journal, resolver),
    retained: retainedStream(resolver),
  });
}

/** What other shards and the journal say goes to the broker, the protocol and the metrics. */
function wire({ rings, links, directory, journal, broker, engine, metrics, log }: ShardParts, post: (notice: ShardNotice) => void): void {
  const tellBroker = links.onPeerReplaced;
  links.onPeerReplaced = (peer, hasKeptMemory) => {
    if (directory === null) {
      log.info('shard.peer-replaced', 'another shard was replaced', { peer });
      broker.discardUnsent(peer);
    }
    engine.onPeerReplaced(peer, hasKeptMemory);
    tellBroker(peer);
    engine.onSessionsReturned(peer);
  };
  links.onRuns = (from, rows, first, end) => engine.onForwarded(from, rows, first, end);
  links.onAppends = (from, rows, first, end) => engine.onAppends(from, rows, first, end);
  links.onRunDropped = (count) => {
    metrics.counts[DROP.linkFull] += count;
  };
  if (rings !== null) rings.onPeerStuck = (peer) => post({ kind: 'peer-stuck', peer });
  journal.onFlushed = (milliseconds) => metrics.observe(HISTOGRAM.walFsync, milliseconds);
}

/** @param hasPeers false in a cluster, where shards reach each other through the hub. */
function openRings(handOver: ShardHandOver, platform: ShardPlatform, cells: ThreadCells, transport: Transport, hasPeers: boolean): Links {
  const { shard, peers, fromMain } = handOver;
  const { waits, linkLimits: limits } = platform;
  const place = hasPeers ? { self: shard, peers } : { self: 0, peers: [null] };
  return new Links({ ...place, fromMain, cells, spaces: transport, waits, limits });
}

/** The shard of a lane has no connections, but uses a transport's topics and memory. */
function openTransport(handOver: ShardHandOver, platform: ShardPlatform, hasConnections: boolean): Transport {
  const { mqtt } = handOver.settings;
  const sizes = { topicsMax: mqtt.topics_max, frameBytesMax: Math.max(mqtt.packet_bytes_max, FRAME_BYTES_ROOM, CONNECT_BYTES_MAX) };
  if (!hasConnections) return platform.openBareTransport({ ...sizes, connectionsMax: 1 });
  return platform.openTransport({
    ...sizes,
    connectionsMax: Math.max(mqtt.connections_max, CONNECTIONS_ROOM) + CONNECTIONS_SPARE,
    counters: new Float64Array(handOver.counters),
  });
}
