import { LOGIN_BYTES_MAX, LoginDeadlines } from '../../base/before-login.js';
import { isTlsHandshake, READS_TOO_SLOWLY, RefusalLog, TLS_ON_PLAIN_PORT } from '../../base/refusal-log.js';
import { eachClientIn, runTask } from '../../base/task.js';
import type { Admission } from '../../broker/admission/ports.js';
import type { BrokerEngine } from '../../broker/engine.js';
import type { Shares } from '../../broker/queues/shares/ports.js';
import type { Streams } from '../../broker/topics/streams/ports.js';
import { COUNT, LISTENERS_MAX } from '../../telemetry/metrics/slots.js';
import {
  CLOSE,
  type ConnectionId,
  type ConnectionOptions,
  EVENT,
  FRAMING,
  ROW_CONNECTION,
  ROW_INTS,
  ROW_KIND,
  ROW_LENGTH,
  ROW_NUMBER,
  ROW_OFFSET,
} from '../../transport/ports.js';
import { WireViolation } from '../../wire/violation.js';
import type { ProtocolEngine } from '../ports.js';
import { noteRequest } from './activity.js';
import { versionsAnswer } from './answers/versions.js';
import { budgetOf } from './api-budgets.js';
import type { Client } from './client.js';
import { type FrameReader, KafkaConnection, LONG_FRAME_BYTES, type Place } from './connection.js';
import { ERROR } from './error-codes.js';
import { FetchRoom } from './fetch-room.js';
import { serveInPieces, serveLarge } from './large-requests.js';
import { API_VERSIONS, SASL_AUTHENTICATE, SASL_HANDSHAKE } from './messages/connection.js';
import { PRODUCE } from './messages/records.js';
import { METADATA } from './messages/topics.js';
import type { KafkaCatalogue, KafkaNode } from './ports.js';
import { RequestCounts } from './request-counts.js';
import type { Exchange, KafkaContext, Route } from './route.js';
import { Routes } from './routes.js';
import { boundRequest, isFetch, meterRequest, meterResponse } from './throttle.js';
import { AnswerWriter } from './wire/answer-writer.js';
import { BudgetExceeded, LARGE_REQUEST_COST, REQUEST_COST_MAX } from './wire/budget.js';
import type { Draft, Fields } from './wire/fields.js';
import { type RequestHeader, readRequestHeader, writeResponseHeader } from './wire/headers.js';
import { KafkaReader } from './wire/kafka-reader.js';

const LENGTH_BYTES = 4;
const MIB = 2 ** 20;
/** An estimate of the memory of one decoded element. */
const ELEMENT_BYTES = 256;
/** These requests change nothing, so they are dropped when their client has gone. */
const READING_APIS = /^(Fetch|List|Describe)/;
/** What a client asks before it says who it is. */
const FIRST_KEYS: ReadonlySet<number> = new Set([API_VERSIONS, SASL_HANDSHAKE, SASL_AUTHENTICATE].map(({ definition }) => definition.key));
const OPTIONS: ConnectionOptions = {
  framing: FRAMING.u32be,
  frameBytesMax: LENGTH_BYTES + LOGIN_BYTES_MAX.kafka,
  gated: false,
  highMarkBytes: MIB,
  lowMarkBytes: MIB / 4,
  outputBytesMax: 128 * MIB,
};

/** Kafka's protocol on one shard. */
export class KafkaEngine implements ProtocolEngine {
  readonly name = 'kafka';
  readonly connectionOptions: ConnectionOptions = OPTIONS;
  onReleased: (connection: ConnectionId) => void = () => {};
  readonly #context: KafkaContext;
  readonly #admission: Admission;
  readonly #connections = new Map<ConnectionId, KafkaConnection>();
  readonly #loginDeadlines = new LoginDeadlines<KafkaConnection>();
  readonly #routes: Routes;
  /** Whoever has no Kafka clients has nothing of theirs to look after. */
  #isUsed = false;
  #wasLeaving = false;
  readonly #reader = new KafkaReader(new Uint8Array(0), 0, 0);
  readonly #writer = new AnswerWriter(true);
  readonly #frameReader: FrameReader = {
    serve: (connection, bytes, from, to) => this.#onFrame(connection, bytes, from, to),
    forget: (connection) => this.#forget(connection),
    logClosed: (connection, reason) => this.#logClosed(connection, reason),
  };
  readonly #closeLog: RefusalLog;
  readonly #requests: RequestCounts;
  readonly #fetchRoom = new FetchRoom();

  constructor(
    { context: broker }: BrokerEngine,
    admission: Admission,
    topics: Streams,
    node: KafkaNode,
    catalogue: KafkaCatalogue,
    shares: Shares,
  ) {
    this.#admission = admission;
    this.#closeLog = new RefusalLog(broker.log, broker.clock);
    this.#context = { broker, topics, node, catalogue, shares };
    this.#requests = new RequestCounts(broker.metrics);
    this.#routes = new Routes(
      this.#context,
      (connection) => this.#welcome(connection),
      (client, reason) => this.#refuse(client, reason),
    );
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  onOpen(id: ConnectionId, listenerTag: number): void {
    const { broker } = this.#context;
    // A client that needs no SASL logs in with its first request, whatever that is.
    const needsLogin = this.#admission.needsSasl(id);
    const opened = new KafkaConnection(id, Math.min(listenerTag, LISTENERS_MAX - 1), broker, this.#admission, this.#frameReader);
    this.#connections.set(id, opened);
    this.#loginDeadlines.add(opened, needsLogin, broker.clock.monotonicMs());
    if (!needsLogin) this.#allowLongRequests(opened);
    this.#isUsed = true;
    if (broker.unavailable !== null) opened.close(broker.unavailable);
  }

  onTick(): void {
    this.#fetchRoom.onTick();
    if (this.#isUsed) this.#loginDeadlines.closeLate(this.#context.broker.clock.monotonicMs());
    this.#routes.onTick(this.#isUsed);
    // An idle client may know no other broker. Most clients ask for metadata when they reconnect; redirects.ts reaches the busy ones.
    const { isLeaving } = this.#context.node;
    if (isLeaving && !this.#wasLeaving) this.beginDrain();
    this.#wasLeaving = isLeaving;
  }

  beginDrain(): void {
    const closeAll = eachClientIn(this.#connections, (connection) => connection.close());
    runTask(this.#context.broker, closeAll);
  }

  sendAway(id: ConnectionId): void {
    this.#connections.get(id)?.close();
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
      if (kind === EVENT.closed && rows[at + ROW_NUMBER] === CLOSE.budget) this.#logClosed(connection, READS_TOO_SLOWLY);
      if (kind === EVENT.closed) connection.onClosed();
      else if (kind === EVENT.frame) connection.onFrame(arena, offset + LENGTH_BYTES, offset + rows[at + ROW_LENGTH]);
      else if (kind === EVENT.fault) this.#refuseLong(connection, rows[at + ROW_LENGTH] - LENGTH_BYTES);
      else if (kind === EVENT.congested || kind === EVENT.relieved) connection.onCongestion(kind === EVENT.congested);
    }
  }

  #forget(connection: KafkaConnection): void {
    this.#connections.delete(connection.id);
    this.#loginDeadlines.delete(connection);
    this.#routes.onClosed(connection);
    this.#routes.unreadHeartbeats.onClosed(connection);
    this.#admission.leave(connection);
    this.onReleased(connection.id);
  }

  /** What cannot be read, or is not offered, ends the connection, as Kafka does it; but for the question of what is offered. */
  #onFrame(connection: KafkaConnection, arena: Uint8Array, from: number, to: number): void {
    if (connection.isSaslBare) {
      this.#onBareWord(connection, arena.slice(from, to));
      return;
    }
    const reader = this.#reader;
    reader.reset(arena, from, to);
    reader.beginBudget(REQUEST_COST_MAX);
    try {
      const header = readRequestHeader(reader, (asked, of) => this.#routes.find(asked, of)?.api.isFlexible(of) === true);
      const { key, version, correlationId } = header;
      const route = this.#routes.find(key, version);
      if (connection.identity === null && !FIRST_KEYS.has(key) && !this.#letIn(connection, header.clientId ?? '')) {
        if (!connection.isClosing) connection.requeue(arena, from, to);
      } else if (route !== null) this.#serve(connection, route, header);
      else if (key === API_VERSIONS.definition.key) this.#sayVersions(connection, correlationId);
      else connection.close(`version ${version} of the request with API key ${key} is not supported`);
    } catch (error) {
      if (!(error instanceof WireViolation)) throw error;
      if (error instanceof BudgetExceeded) this.#refuse(connection, error.message);
      else connection.close(`a request is malformed: ${error.message}`);
    }
  }

  #allowLongRequests(connection: KafkaConnection): void {
    const { broker, node } = this.#context;
    connection.requestBytesMax = node.settings.requestBytesMax;
    broker.transport.setFrameLimit(connection.id, LENGTH_BYTES + connection.requestBytesMax);
  }

  #refuseLong(connection: KafkaConnection, bytes: number): void {
    const { requestBytesMax } = connection;
    const limit =
      requestBytesMax === null ? `${LOGIN_BYTES_MAX.kafka} are allowed before login` : `kafka.request_bytes_max is ${requestBytesMax}`;
    const isTls = connection.identity === null && isTlsHandshake(bytes >>> 16);
    this.#refuse(connection, isTls ? TLS_ON_PLAIN_PORT : `its request has ${bytes} bytes, and ${limit}`);
  }

  /** Closes the connection of a request that is over a limit. Kafka's protocol has no error for that, so the log says why. */
  #refuse(client: Client, reason: string): void {
    if (!client.isClosing) this.#logClosed(client, reason, true);
    client.close();
  }

  #logClosed({ address, tenantName, identity }: Client, reason: string, isOverLimit = false): void {
    const { nowMs } = this.#context.broker;
    const { turnedAway } = this.#context.broker.observers;
    if (identity !== null) turnedAway.note('ended', identity, reason, nowMs);
    const sentence = `a Kafka connection was closed: ${reason}`;
    const fields = { address: identity?.address ?? address, tenant: tenantName, user: identity?.user ?? '' };
    if (isOverLimit) this.#closeLog.warn('kafka.request-refused', sentence, fields);
    else this.#closeLog.info('kafka.connection-closed', sentence, fields);
  }

  /** Logs in a client that sends a request without SASL. @returns whether it is in already; otherwise the connection is held or closed. */
  #letIn(connection: KafkaConnection, clientId: string): boolean {
    connection.hold();
    connection.login.withoutSasl(clientId, (outcome) => {
      if ('refusal' in outcome) connection.close();
      else this.#welcome(connection);
    });
    return connection.identity !== null;
  }

  /** Whoever is in is no stranger, and what it asked meanwhile is answered. */
  #welcome(connection: KafkaConnection): void {
    if (connection.identity !== null && !connection.isClosing) {
      this.#loginDeadlines.delete(connection);
      this.#allowLongRequests(connection);
    }
    connection.release();
  }

  #onBareWord(connection: KafkaConnection, bytes: Uint8Array): void {
    const place = connection.expectAnswer();
    connection.hold();
    connection.login.step('', bytes, (outcome) => {
      if ('refusal' in outcome) {
        connection.close(); // There are no words for it.
        return;
      }
      connection.isSaslBare = !outcome.isIn;
      const answer = Buffer.alloc(LENGTH_BYTES + outcome.bytes.length);
      answer.writeUInt32BE(outcome.bytes.length);
      answer.set(outcome.bytes, LENGTH_BYTES);
      connection.answer(place, [answer]);
      this.#welcome(connection);
    });
  }

  #serve(connection: KafkaConnection, route: Route, { version, correlationId, clientId }: RequestHeader): void {
    const { api } = route;
    const { key, name } = api.definition;
    const reader = this.#reader;
    const bodyBytes = reader.remaining;
    const budget = budgetOf(key);
    if (connection.isGone && READING_APIS.test(name)) return;
    if (bodyBytes > budget.requestBytesMax) throw new BudgetExceeded(`its ${name} request has more than ${budget.requestBytesMax} bytes`);
    reader.beginBudget(budget.costMax);
    const request = api.readRequest(reader, version);
    const place = connection.expectAnswer(bodyBytes + reader.cost * ELEMENT_BYTES + budget.responseBytes);
    const startedMs = this.#requests.begin(key);
    const hasTags = api.isFlexible(version) && key !== API_VERSIONS.definition.key;
    const { broker } = this.#context;
    noteRequest(connection, key, request, clientId ?? '', broker.nowMs);
    const waitMs = meterRequest(broker, connection, key, request);
    const heldBytes = key === PRODUCE.definition.key && bodyBytes > LONG_FRAME_BYTES ? bodyBytes : 0;
    broker.transport.inputBudget.hold(heldBytes); // No further long frames are read while too many wait for the disk.
    const bounded = boundRequest(broker, connection, this.#fetchRoom, key, request);
    const leaveRoom = isFetch(key) ? this.#fetchRoom.enter() : null;
    const exchange: Exchange<Draft<Fields>> = {
      kafka: this.#context,
      client: connection,
      version,
      clientId: clientId ?? '',
      answer: (response) => {
        leaveRoom?.();
        broker.transport.inputBudget.release(heldBytes);
        if (connection.isClosing) return;
        this.#routes.unreadHeartbeats.onResponse(connection, key, request, response);
        this.#answer(connection, place, correlationId, hasTags, () =>
          api.writeResponse(this.#writer, version, meterResponse(broker, connection, key, waitMs, response)),
        );
        this.#requests.end(key, startedMs, this.#writer.hasError);
      },
      isKept: false,
      answerNothing: () => {
        broker.transport.inputBudget.release(heldBytes);
        connection.answer(place, null);
      },
      onHurry: () => {},
    };
    const serve = (part: object, ofPart: Exchange<Draft<Fields>>): void => {
      // An answer that waited behind a Fetch could name a former leader. If the next one corrects it at once, librdkafka 2.0
      // keeps fetching from the former leader for good.
      if (key === METADATA.definition.key) connection.serveWhenFirst(place, () => this.#routes.dispatch(route, part, ofPart));
      else this.#routes.dispatch(route, part, ofPart);
    };
    if (reader.cost <= LARGE_REQUEST_COST || reader.hasViews || key === PRODUCE.definition.key) serve(bounded, exchange);
    else if (budget.isDivisible) serveInPieces(connection, bounded, exchange, serve, (reason) => this.#refuse(connection, reason));
    else serveLarge(connection, bounded, exchange, serve);
  }

  /** Their answer has the form of version 0, for no other is agreed on. */
  #sayVersions(connection: KafkaConnection, correlationId: number): void {
    const own = this.#routes.find(API_VERSIONS.definition.key, 0);
    const response = versionsAnswer(ERROR.unsupportedVersion, own === null ? [] : [own]);
    this.#answer(connection, connection.expectAnswer(), correlationId, false, () => API_VERSIONS.writeResponse(this.#writer, 0, response));
  }

  #answer(connection: KafkaConnection, place: Place, correlationId: number, hasTags: boolean, writeBody: () => void): void {
    if (connection.isClosing) return;
    const writer = this.#writer;
    writer.reset();
    writer.writeI32(0);
    writeResponseHeader(writer, correlationId, hasTags);
    try {
      writeBody();
    } catch (error) {
      if (!(error instanceof BudgetExceeded)) throw error;
      this.#refuse(connection, error.message);
      return;
    }
    writer.bytes.writeUInt32BE(writer.length - LENGTH_BYTES);
    this.#context.broker.counts[COUNT.kafkaBytesSent] += writer.length;
    connection.answer(place, writer.partsWithFiles());
  }
}
