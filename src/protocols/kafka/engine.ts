import { assert } from '../../base/assert.js';
import { PACKET_BYTES_ROOM } from '../../base/packet-room.js';
import type { BrokerEngine } from '../../broker/engine.js';
import { leaveQuotas } from '../../broker/flow/entry.js';
import { COUNT, LISTENERS_MAX } from '../../telemetry/metrics/slots.js';
import {
  type ConnectionId,
  type ConnectionOptions,
  EVENT,
  FRAMING,
  ROW_CONNECTION,
  ROW_INTS,
  ROW_KIND,
  ROW_LENGTH,
  ROW_OFFSET,
} from '../../transport/ports.js';
import { WireViolation } from '../../wire/violation.js';
import type { ProtocolEngine } from '../ports.js';
import { createAclsRoute, deleteAclsRoute, describeAclsRoute } from './answers/acls.js';
import { describeClusterRoute, leaderEpochRoute, reassignmentsRoute } from './answers/cluster.js';
import { configResourcesRoute } from './answers/config-resources.js';
import { alterConfigsRoute, describeConfigsRoute, incrementalAlterConfigsRoute } from './answers/configs.js';
import { consumerGroupRoutes } from './answers/consumer-groups.js';
import { deleteRecordsRoute } from './answers/delete-records.js';
import { electLeadersRoute } from './answers/elections.js';
import { WaitingFetches } from './answers/fetch.js';
import { FetchSessions } from './answers/fetch-sessions.js';
import { offsetRoutes } from './answers/group-offsets.js';
import { coordinatorRoute, groupRoutes } from './answers/groups.js';
import { listOffsetsRoute } from './answers/list-offsets.js';
import { logDirectoriesRoute } from './answers/log-directories.js';
import { metadataRoute } from './answers/metadata.js';
import { offsetDeleteRoute } from './answers/offset-delete.js';
import { produceRoute } from './answers/produce.js';
import { describeProducersRoute } from './answers/producers.js';
import { alterQuotasRoute, describeQuotasRoute } from './answers/quotas.js';
import { saslRoutes } from './answers/sasl.js';
import { alterScramRoute, describeScramRoute } from './answers/scram-users.js';
import { topicPagesRoute } from './answers/topic-pages.js';
import { createPartitionsRoute, createTopicsRoute, deleteTopicsRoute } from './answers/topics.js';
import { checkGroupRoute, settleOffsetsRoute, transactionRoutes } from './answers/transactions.js';
import { versionsAnswer, versionsRoute } from './answers/versions.js';
import { KafkaConnection, type Place } from './connection.js';
import { ERROR } from './error-codes.js';
import { Coordinator } from './groups/coordinator.js';
import { API_VERSIONS, SASL_AUTHENTICATE, SASL_HANDSHAKE } from './messages/connection.js';
import { Peers } from './peers.js';
import type { KafkaCatalogue, KafkaNode, KafkaTopics } from './ports.js';
import { RequestCounts } from './request-counts.js';
import type { Exchange, KafkaContext, Route } from './route.js';
import { boundRequest, meterRequest, meterResponse } from './throttle.js';
import { TransactionCoordinator } from './transactions/coordinator.js';
import { type Ask, marksRoute } from './transactions/marks.js';
import { AnswerWriter } from './wire/answer-writer.js';
import type { Draft, Fields } from './wire/fields.js';
import { type RequestHeader, readRequestHeader, writeResponseHeader } from './wire/headers.js';
import { KafkaReader } from './wire/kafka-reader.js';

const LENGTH_BYTES = 4;
const MIB = 2 ** 20;
/** A producer may send batches for many partitions at once. */
const FRAME_BYTES_MAX = PACKET_BYTES_ROOM;
/** Who connects says something within. */
const SILENT_MS_MAX = 30_000;
/** What a client asks before it says who it is. */
const FIRST_KEYS: ReadonlySet<number> = new Set([API_VERSIONS, SASL_HANDSHAKE, SASL_AUTHENTICATE].map(({ definition }) => definition.key));
const OPTIONS: ConnectionOptions = {
  ...{ framing: FRAMING.u32be, frameBytesMax: FRAME_BYTES_MAX, gated: false },
  ...{ highMarkBytes: 16 * MIB, lowMarkBytes: 4 * MIB, outputBytesMax: 128 * MIB },
};

/** Kafka's protocol on one shard. */
export class KafkaEngine implements ProtocolEngine {
  readonly name = 'kafka';
  readonly connectionOptions: ConnectionOptions = OPTIONS;
  onReleased: (connection: ConnectionId) => void = () => {};
  readonly #context: KafkaContext;
  readonly #connections = new Map<ConnectionId, KafkaConnection>();
  /** Who has not said who it is, and until when it may be silent. */
  readonly #strangers = new Map<KafkaConnection, number>();
  readonly #fetches = new WaitingFetches();
  readonly #sessions = new FetchSessions();
  readonly #coordinator: Coordinator;
  readonly #transactions: TransactionCoordinator;
  readonly #routes: ReadonlyMap<number, Route>;
  readonly #peers: Peers;
  /** Whoever has no Kafka clients has nothing of theirs to look after. */
  #isUsed = false;
  /** There is one shard. */
  readonly #isAlone: boolean;
  readonly #reader = new KafkaReader(new Uint8Array(0), 0, 0);
  readonly #writer = new AnswerWriter();
  readonly #requests: RequestCounts;

  constructor({ context: broker }: BrokerEngine, topics: KafkaTopics, node: KafkaNode, catalogue: KafkaCatalogue) {
    this.#context = { broker, topics, node, catalogue };
    this.#coordinator = new Coordinator(broker, topics);
    broker.consumerGroups = this.#coordinator;
    const settleRoute = settleOffsetsRoute(this.#coordinator);
    const ask: Ask = (...asked) => this.#dispatch(...asked);
    this.#transactions = new TransactionCoordinator(this.#context, ask, settleRoute);
    const checkRoute = checkGroupRoute(this.#transactions);
    this.#requests = new RequestCounts(broker.metrics);
    const routes = [
      ...[versionsRoute(() => this.#routes.values()), ...saslRoutes((connection) => this.#welcome(connection)), metadataRoute],
      ...[createTopicsRoute, deleteTopicsRoute, createPartitionsRoute, topicPagesRoute],
      ...[describeConfigsRoute, alterConfigsRoute, incrementalAlterConfigsRoute, configResourcesRoute],
      ...[describeClusterRoute, reassignmentsRoute, leaderEpochRoute],
      ...[logDirectoriesRoute, electLeadersRoute, offsetDeleteRoute(this.#coordinator)],
      ...[describeScramRoute, alterScramRoute, describeQuotasRoute, alterQuotasRoute],
      ...[describeAclsRoute, createAclsRoute, deleteAclsRoute],
      ...[produceRoute, this.#sessions.routeTo((...asked) => this.#dispatch(this.#fetches.route, ...asked))],
      ...[listOffsetsRoute, deleteRecordsRoute, coordinatorRoute],
      ...[...groupRoutes(this.#coordinator), ...consumerGroupRoutes(this.#coordinator), ...offsetRoutes(this.#coordinator)],
      ...[describeProducersRoute, ...transactionRoutes(this.#transactions, this.#coordinator, ask, checkRoute)],
    ];
    this.#routes = new Map(routes.map((route) => [route.api.definition.key, route]));
    // Shards ask each other for more than clients are offered.
    this.#peers = new Peers(
      this.#context,
      new Map([...routes, marksRoute, settleRoute, checkRoute, this.#fetches.route].map((each) => [each.api.definition.key, each])),
    );
    this.#isAlone = broker.shards.length === 1;
    broker.protocolPeers.set(this.name, this.#peers);
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  onOpen(id: ConnectionId, listenerTag: number): void {
    const { broker } = this.#context;
    const { commands, connections, counts, clock } = broker;
    const opened = new KafkaConnection(id, Math.min(listenerTag, LISTENERS_MAX - 1), broker.originOf(id).address, commands);
    this.#connections.set(id, opened);
    this.#strangers.set(opened, clock.monotonicMs() + SILENT_MS_MAX);
    this.#isUsed = true;
    while (connections.length <= id) connections.push(null);
    assert(connections[id] === null, 'a number is not given out before it is released');
    connections[id] = opened;
    counts[COUNT.connections + opened.listener] += 1;
    counts[COUNT.kafkaConnectionsAccepted] += 1;
  }

  onTick(): void {
    const { clock, nowMs: epochMs } = this.#context.broker;
    this.#transactions.onTick(epochMs); // Whether anybody is connected or not: what is left open keeps readers of every protocol waiting.
    if (!this.#isUsed && !this.#peers.wereAsked && !this.#coordinator.hasGroups) return;
    const nowMs = clock.monotonicMs();
    for (const [connection, untilMs] of this.#strangers) {
      if (untilMs > nowMs) break; // They are in the order in which they came.
      this.#strangers.delete(connection);
      connection.close();
    }
    this.#fetches.onTick(nowMs);
    this.#coordinator.onTick();
  }

  beginDrain(): void {
    for (const connection of this.#connections.values()) connection.close();
  }

  onRows(from: number, to: number): void {
    const { transport, counts } = this.#context.broker;
    const { rows, arena } = transport;
    this.#requests.beginTurn();
    for (let at = from * ROW_INTS; at < to * ROW_INTS; at += ROW_INTS) {
      const connection = this.#connections.get(rows[at + ROW_CONNECTION]);
      if (connection === undefined) continue;
      const kind = rows[at + ROW_KIND];
      const offset = rows[at + ROW_OFFSET];
      if (kind === EVENT.frame) counts[COUNT.kafkaBytesReceived] += rows[at + ROW_LENGTH];
      if (kind === EVENT.closed) this.#forget(connection);
      else if (kind === EVENT.fault) connection.close();
      else if (kind === EVENT.frame && !connection.isClosing)
        this.#onFrame(connection, arena, offset + LENGTH_BYTES, offset + rows[at + ROW_LENGTH]);
    }
  }

  #forget(connection: KafkaConnection): void {
    const { broker } = this.#context;
    connection.phase = 'closing';
    connection.login.abandon();
    this.#connections.delete(connection.id);
    this.#strangers.delete(connection);
    if (connection.identity !== null) broker.authenticator.letGo(connection.id);
    leaveQuotas(broker, connection);
    broker.connections[connection.id] = null;
    broker.counts[COUNT.connections + connection.listener] -= 1;
    broker.commands.release(connection.id);
    this.onReleased(connection.id);
  }

  /** What cannot be read, or is not offered, ends the connection, as Kafka does it; but for the question of what is offered. */
  #onFrame(connection: KafkaConnection, arena: Uint8Array, from: number, to: number): void {
    if (connection.held !== null) {
      connection.held.push(arena.slice(from, to));
      return;
    }
    if (connection.login.isBare) {
      this.#onBareWord(connection, arena.slice(from, to));
      return;
    }
    const reader = this.#reader;
    reader.reset(arena, from, to);
    try {
      const header = readRequestHeader(reader, (asked, of) => this.#routeOf(asked, of)?.api.isFlexible(of) === true);
      const { key, version, correlationId } = header;
      const route = this.#routeOf(key, version);
      if (connection.identity === null && !FIRST_KEYS.has(key)) this.#letIn(connection, header.clientId ?? '', arena.slice(from, to));
      else if (route !== null) this.#serve(connection, route, header);
      else if (key === API_VERSIONS.definition.key) this.#sayVersions(connection, correlationId);
      else connection.close();
    } catch (error) {
      if (!(error instanceof WireViolation)) throw error;
      connection.close();
    }
  }

  /** It does not say who it is, and wants something. @param frame what: it is answered when the client may be here. */
  #letIn(connection: KafkaConnection, clientId: string, frame: Uint8Array): void {
    const { broker } = this.#context;
    connection.hold();
    connection.held?.push(frame);
    connection.login.withoutWords(broker, connection, clientId, (outcome) => {
      if ('refusal' in outcome) connection.close();
      else this.#welcome(connection);
    });
  }

  /** Whoever is in is no stranger, and what it asked meanwhile is answered. */
  #welcome(connection: KafkaConnection): void {
    if (connection.identity !== null) this.#strangers.delete(connection);
    connection.serveHeld((frame) => this.#onFrame(connection, frame, 0, frame.length));
  }

  #onBareWord(connection: KafkaConnection, bytes: Uint8Array): void {
    const place = connection.expectAnswer();
    connection.hold();
    connection.login.step(this.#context.broker, connection, '', bytes, (outcome) => {
      if ('refusal' in outcome) {
        connection.close(); // There are no words for it.
        return;
      }
      connection.login.isBare = !outcome.isIn;
      const answer = Buffer.alloc(LENGTH_BYTES + outcome.bytes.length);
      answer.writeUInt32BE(outcome.bytes.length);
      answer.set(outcome.bytes, LENGTH_BYTES);
      connection.answer(place, [answer]);
      this.#welcome(connection);
    });
  }

  /** Null: it is not offered. */
  #routeOf(key: number, version: number): Route | null {
    const route = this.#routes.get(key);
    if (route === undefined) return null;
    const [first, last] = route.api.definition.versions;
    return first <= version && version <= last ? route : null;
  }

  #serve(connection: KafkaConnection, route: Route, { version, correlationId, clientId }: RequestHeader): void {
    const { api } = route;
    const request = api.readRequest(this.#reader, version);
    const place = connection.expectAnswer();
    const startedMs = this.#requests.begin(api.definition.key);
    const hasTags = api.isFlexible(version) && api.definition.key !== API_VERSIONS.definition.key;
    const { broker } = this.#context;
    const waitMs = meterRequest(broker, connection, api.definition.key, request);
    const exchange: Exchange<Draft<Fields>> = {
      kafka: this.#context,
      client: connection,
      version,
      clientId: clientId ?? '',
      answer: (response) => {
        if (connection.isClosing) return;
        this.#answer(connection, place, correlationId, hasTags, () =>
          api.writeResponse(this.#writer, version, meterResponse(broker, connection, api.definition.key, waitMs, response)),
        );
        this.#requests.end(api.definition.key, startedMs, this.#writer.hasError);
      },
      isKept: false,
      answerNothing: () => connection.answer(place, null),
      onHurry: () => {},
    };
    this.#dispatch(route, boundRequest(connection, api.definition.key, request), exchange);
  }

  /** Here, or where what it is about is. */
  #dispatch(route: Route, request: object, exchange: Exchange<Draft<Fields>>): void {
    if (this.#isAlone) route.serve(request, exchange);
    else this.#peers.serve(route, request, exchange);
  }

  /** Their answer has the form of version 0, for no other is agreed on. */
  #sayVersions(connection: KafkaConnection, correlationId: number): void {
    const own = [...this.#routes.values()].filter(({ api }) => api.definition.key === API_VERSIONS.definition.key);
    const response = versionsAnswer(ERROR.unsupportedVersion, own);
    this.#answer(connection, connection.expectAnswer(), correlationId, false, () => API_VERSIONS.writeResponse(this.#writer, 0, response));
  }

  #answer(connection: KafkaConnection, place: Place, correlationId: number, hasTags: boolean, writeBody: () => void): void {
    if (connection.isClosing) return;
    const writer = this.#writer;
    writer.reset();
    writer.writeI32(0);
    writeResponseHeader(writer, correlationId, hasTags);
    writeBody();
    writer.bytes.writeUInt32BE(writer.length - LENGTH_BYTES);
    this.#context.broker.counts[COUNT.kafkaBytesSent] += writer.length;
    connection.answer(place, writer.parts());
  }
}
