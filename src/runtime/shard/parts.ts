import { AccessEventLog } from '../../auth/audit/access-events.js';
import { UserBook } from '../../auth/user-book.js';
import type { Clock } from '../../base/clock.js';
import { FRAME_BYTES_ROOM } from '../../base/packet-room.js';
import type { Session } from '../../broker/clients/session.js';
import { DelayedMessages } from '../../broker/delayed/delayed-messages.js';
import { BrokerEngine } from '../../broker/engine.js';
import { ShardBroker } from '../../broker/shard-broker.js';
import { StreamResolver } from '../../broker/streams/stream-resolver.js';
import type { ShardJournal } from '../../journal/shard-journal.js';
import { KafkaEngine } from '../../protocols/kafka/engine.js';
import { MqttEngine } from '../../protocols/mqtt/adapter.js';
import { CONNECT_BYTES_MAX } from '../../protocols/mqtt/limits.js';
import type { MqttRules } from '../../protocols/mqtt/rules.js';
import type { ProtocolEngine } from '../../protocols/ports.js';
import type { ListenerDefinition } from '../../settings/listeners.js';
import { CONNECTIONS_ROOM } from '../../settings/live-settings.js';
import { SpareTime } from '../../storage/wal/spare-time.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import { HISTOGRAM } from '../../telemetry/metrics/histogram.js';
import { ShardMetrics } from '../../telemetry/metrics/shard-metrics.js';
import type { ConnectionId, Transport } from '../../transport/ports.js';
import { Links } from '../links/links.js';
import { ListenerCells } from '../threads/listener-cells.js';
import { PortLogger } from '../threads/port-logger.js';
import type { ThreadCatalogue } from '../threads/thread-catalogue.js';
import { ThreadCells } from '../threads/thread-cells.js';
import { AccessBooks } from './access-books.js';
import { AuthLink } from './auth-link.js';
import { Connections } from './connections.js';
import { applySettings, openJournal, storageUse } from './journal-parts.js';
import { type CatalogueRequests, ShardCatalogue } from './kafka-catalogue.js';
import { AdvertisedNode } from './kafka-node.js';
import { StreamTopics } from './kafka-topics.js';
import { MainRequests } from './main-requests.js';
import type { ShardHandOver, ShardNotice } from './orders.js';
import { Origins } from './origins.js';
import type { ShardPlatform } from './platform.js';
import { replayLogs } from './replay-logs.js';
import { retainedLimits } from './retained-limits.js';
import { brokerLimits, delayedMax, mqttRules } from './settings.js';
import { sharedPolicies } from './shared-policies.js';
import type { StreamRequests } from './stream-requests.js';

/** Connections that are closed and not yet released still have a number. */
const CONNECTIONS_SPARE = 1024;

/** The rooms of one shard, built and wired, and not yet turning. */
export interface ShardParts {
  readonly cells: ThreadCells;
  readonly listenerCells: ListenerCells;
  readonly log: PortLogger;
  readonly platform: ShardPlatform;
  readonly clock: Clock;
  readonly metrics: ShardMetrics;
  readonly transport: Transport;
  readonly links: Links;
  readonly broker: ShardBroker<Session>;
  readonly journal: ShardJournal;
  readonly resolver: StreamResolver;
  readonly engine: BrokerEngine;
  readonly mqtt: MqttEngine;
  readonly kafka: KafkaEngine;
  readonly kafkaNode: AdvertisedNode;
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
type BaseParts = Omit<ShardParts, 'broker' | 'engine' | 'mqtt' | 'kafka' | 'connections'>;

/** Opens a protocol on a shard. `take` gives it one of its connections, within a turn. */
export type OpenProtocol = (broker: BrokerEngine, take: (connection: ConnectionId) => void) => ProtocolEngine;

/** Indexes of engines in `connections`; others follow. */
export const ENGINES: Readonly<Record<ListenerDefinition['protocol'], number>> = { mqtt: 0, kafka: 1 };
const FURTHER_ENGINES = 2;

/** Opens and wires everything of one shard. What follows from the catalogue is told afterwards: catalogue-changes.ts. */
export function buildShard(
  handOver: ShardHandOver,
  catalogue: ThreadCatalogue,
  post: (notice: ShardNotice) => void,
  platform: ShardPlatform,
  protocols: readonly OpenProtocol[],
): ShardParts {
  const { settings, shard, peers } = handOver;
  const cells = new ThreadCells(handOver.cells);
  const log = new PortLogger(post, cells);
  const { clock, waits, linkLimits: limits } = platform;
  const transport = openTransport(handOver, platform);
  const spareTime = new SpareTime();
  const journal = openJournal(handOver, (stream) => catalogue.isDeleted(stream), platform, log, spareTime);
  const resolver = new StreamResolver(journal, catalogue.streams);
  applySettings(journal, catalogue.streams);
  const base: BaseParts = {
    cells,
    listenerCells: new ListenerCells(handOver.listenerCells, peers.length),
    log,
    platform,
    clock,
    metrics: new ShardMetrics(handOver.metrics),
    transport,
    spareTime,
    links: new Links({ self: shard, peers, fromMain: handOver.fromMain, cells, spaces: transport, arena: transport.arena, waits, limits }),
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
    delayed: new DelayedMessages(journal, delayedMax(settings, peers.length)),
    streamRequests: new MainRequests((ticket, change) => post({ kind: 'change-stream', ticket, change })),
    catalogueRequests: new MainRequests((ticket, changes) => post({ kind: 'change-catalogue', ticket, changes })),
    kafkaNode: new AdvertisedNode(catalogue, () => handOver.settings.kafka),
  };
  const broker = openBroker(base, handOver, catalogue);
  const rules = mqttRules(handOver);
  const engine = openEngine(base, broker, rules, handOver);
  const mqtt = new MqttEngine(engine, { ...rules, connectionsOfNode: () => base.listenerCells.total });
  const kafka = new KafkaEngine(
    engine,
    new StreamTopics(resolver, base.streamRequests, catalogue, () => handOver.settings.journal),
    base.kafkaNode,
    new ShardCatalogue(catalogue.reader, base.catalogueRequests),
  );
  const others = protocols.map((open, i) => open(engine, (connection) => connections.open(connection, FURTHER_ENGINES + i, 0)));
  const connections: Connections = new Connections([mqtt, kafka, ...others]);
  const parts: ShardParts = { ...base, broker, engine, mqtt, kafka, connections };
  wire(parts, post);
  return parts;
}

function openBroker(parts: BaseParts, handOver: ShardHandOver, catalogue: ThreadCatalogue): ShardBroker<Session> {
  const { links, clock, log, journal, resolver } = parts;
  return new ShardBroker<Session>({
    links,
    clock,
    limits: brokerLimits(handOver.settings),
    log,
    hashSeed: handOver.hashSeed,
    awaitsHolds: true,
    resolveLog: (topic) => resolver.resolve(topic),
    replacesDead: handOver.replacesDead,
    durableLogs: { journal, resolver, revision: catalogue.streamsRevision },
    sharedPolicies: sharedPolicies(() => handOver.settings.mqtt),
    retainedLimitsOf: retainedLimits(catalogue),
  });
}

function openEngine(parts: BaseParts, broker: ShardBroker<Session>, rules: MqttRules, handOver: ShardHandOver): BrokerEngine {
  const { transport, journal, resolver, links, clock, log, metrics, auth, access, accessEvents, origins, delayed, platform } = parts;
  return new BrokerEngine({
    ...rules,
    transport,
    broker,
    journal,
    runLinks: links,
    buffers: links.buffers,
    clock,
    arrivals: platform.openArrivals(handOver.clockAnchor),
    random: platform.random,
    log,
    metrics,
    shardCount: handOver.peers.length,
    authenticator: auth,
    rights: access.rules,
    bans: access.bans,
    accessEvents,
    originOf: (connection) => origins.of(connection),
    delayed,
    replayLogs: replayLogs(journal, resolver),
    streams: resolver,
    storageUse: storageUse(journal, resolver),
    retained: { resolve: (topic) => resolver.retained(topic), targets: () => resolver.retainedTargets() },
  });
}

/** What other shards and the journal say goes to the broker, the protocol and the metrics. */
function wire({ links, journal, engine, metrics, log }: ShardParts, post: (notice: ShardNotice) => void): void {
  const tellBroker = links.onPeerReplaced;
  links.onPeerReplaced = (peer) => {
    log.info('shard.peer-replaced', 'another shard was replaced', { peer });
    engine.onPeerReplaced(peer);
    tellBroker(peer);
    engine.onSessionsReturned(peer);
  };
  links.onRun = (from, run) => engine.onForwarded(from, run);
  links.onAppend = (from, request) => engine.onAppend(from, request);
  links.onRunDropped = (count) => {
    metrics.counts[DROP.linkFull] += count;
  };
  links.onPeerStuck = (peer) => post({ kind: 'peer-stuck', peer });
  journal.onFlushed = (milliseconds) => metrics.observe(HISTOGRAM.walFsync, milliseconds);
}

function openTransport(handOver: ShardHandOver, platform: ShardPlatform): Transport {
  const { mqtt } = handOver.settings;
  return platform.openTransport({
    connectionsMax: Math.max(mqtt.connections_max, CONNECTIONS_ROOM) + CONNECTIONS_SPARE,
    topicsMax: mqtt.topics_max,
    frameBytesMax: Math.max(mqtt.packet_bytes_max, FRAME_BYTES_ROOM, CONNECT_BYTES_MAX),
    counters: new Float64Array(handOver.counters),
  });
}
