import type { Identity } from '../../../src/auth/ports.js';
import { DEFAULT_TENANT, routingFilter, sessionKey } from '../../../src/base/tenant-names.js';
import type { Receiver } from '../../../src/broker/core/model.js';
import type { BrokerEngine } from '../../../src/broker/engine.js';
import { CAUSE, type Cause } from '../../../src/broker/topics/cause.js';
import type { FanOut, Protocol } from '../../../src/broker/topics/clients/protocol.js';
import type { Receipt } from '../../../src/broker/topics/clients/receipts.js';
import { ANY_PACKET_BYTES, Session } from '../../../src/broker/topics/clients/session.js';
import { TopicConnection } from '../../../src/broker/topics/clients/topic-connection.js';
import type { ShardContext } from '../../../src/broker/topics/context.js';
import type { Delivery } from '../../../src/broker/topics/messages/stored-run.js';
import { APPENDED } from '../../../src/broker/topics/publish/appended.js';
import { publishRun } from '../../../src/broker/topics/publish/publish.js';
import { publishBatch } from '../../../src/broker/topics/publish/publish-batch.js';
import { takeFrame } from '../../../src/broker/topics/publish/spread.js';
import { replayRetained } from '../../../src/broker/topics/retained/retained-replay.js';
import { routeOf } from '../../../src/broker/topics/routes/route.js';
import { connectSession } from '../../../src/broker/topics/sessions/connect.js';
import { FanOutByQueue } from '../../../src/broker/topics/sessions/deliver.js';
import { detachSession } from '../../../src/broker/topics/sessions/disconnect.js';
import { drainSession } from '../../../src/broker/topics/sessions/drain.js';
import { AWAITS_PUBACK } from '../../../src/broker/topics/sessions/outbound.js';
import { subscribeSession } from '../../../src/broker/topics/sessions/subscribe.js';
import { BatchView } from '../../../src/journal/batch/batch-view.js';
import { validateBatch } from '../../../src/journal/batch/validate.js';
import type { ProtocolEngine } from '../../../src/protocols/ports.js';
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
} from '../../../src/transport/ports.js';
import { buildPublish } from '../../../src/wire/frame/build-frame.js';
import { frameLength } from '../../../src/wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../../src/wire/frame/frame-view.js';

/*
  A protocol as small as can be, to show what one has to bring, and to test that the broker asks for no more. Frames are u32be, then text:

    hello NAME                             -> ok               its session outlives the connection by an hour
    publish QOS RETAIN TOPIC\nPAYLOAD      -> ok | no CAUSE    in the order in which they came
    subscribe QOS FILTER                   -> ok | no CAUSE
    batch TOPIC\nBATCH                     -> ok OFFSET | no CAUSE     a record batch of version 2, to the log of the topic
    ack ID
                                              message ID TOPIC\nPAYLOAD     0: nobody waits for an ack
*/

const EXPIRY_SECONDS = 3600;
const BYTES_MAX = 4 * 2 ** 20;
const LENGTH_BYTES = 4;
const NOTHING = new Uint8Array(0);
const OPTIONS: ConnectionOptions = {
  ...{ framing: FRAMING.u32be, frameBytesMax: BYTES_MAX, gated: false },
  ...{ highMarkBytes: 2 ** 20, lowMarkBytes: 2 ** 18, outputBytesMax: 2 ** 26 },
};
const view = new PublishView();
const batch = new BatchView();

class LineSession extends Session {
  readonly protocol: Protocol;
  declare connection: LineConnection | null;
  readonly #context: ShardContext;

  constructor(key: string, context: ShardContext, protocol: Protocol) {
    super(key);
    this.#context = context;
    this.protocol = protocol;
  }

  drain(): void {
    drainSession(this.#context, this);
  }

  transmit({ run }: Delivery, bytes: Uint8Array, offset: number, _length: number, count: number, firstId: number): boolean {
    for (let i = 0, at = offset; i < count; i += 1, at += frameLength(bytes, at))
      this.connection?.sayMessage(bytes, at, run.version, firstId === 0 ? 0 : firstId + i);
    return true;
  }

  transmitOpened(id: number, delivery: Delivery, offset: number): void {
    this.transmit(delivery, delivery.run.bytes, offset, 0, 1, id);
  }

  sendHeld(publishes: readonly number[]): void {
    for (const id of publishes) this.resend(id);
  }

  resend(id: number): void {
    const kept = this.outbound?.keptOf(id) ?? null;
    if (kept !== null) this.transmit(kept.delivery, kept.delivery.run.bytes, kept.offset, 0, 1, id);
  }

  onReceivedReleased(): void {}
}

class LineConnection extends TopicConnection {
  readonly version = 1;
  declare session: LineSession | null;
  readonly receiveMax = 65535;
  readonly #context: ShardContext;

  constructor(id: ConnectionId, context: ShardContext) {
    super(id, 0);
    this.#context = context;
  }

  get protocol(): string {
    return 'line';
  }

  say(text: string, body: Uint8Array = NOTHING): void {
    const bytes = Buffer.concat([Buffer.alloc(LENGTH_BYTES), Buffer.from(text), body]);
    bytes.writeUInt32BE(bytes.length - LENGTH_BYTES);
    this.#context.commands.sendCopy(this.id, bytes);
  }

  sayMessage(bytes: Uint8Array, offset: number, version: 4 | 5, id: number): void {
    decodePublishProperties(bytes, offset, frameLength(bytes, offset), version, view);
    const topic = Buffer.from(bytes.subarray(view.topicOffset, view.topicOffset + view.topicLength)).toString();
    this.say(`message ${id} ${topic}\n`, bytes.subarray(view.payloadOffset, view.payloadOffset + view.payloadLength));
  }

  end(cause: Cause): void {
    this.refuseRun(cause);
    this.close();
  }

  close(): void {
    if (this.phase === 'closing') return;
    this.phase = 'closing';
    detachSession(this.#context, this, false);
    this.#context.commands.close(this.id, 0);
  }

  acceptRun(): void {
    this.say('ok');
  }

  refuseRun(cause: Cause): void {
    this.say(`no ${cause}`);
  }

  acknowledge(receipt: Receipt): void {
    for (let i = 0; i < receipt.count; i += 1) this.say('ok');
  }

  refuse(_receipt: Receipt, cause: Cause): void {
    this.refuseRun(cause);
  }
}

export class LineEngine implements ProtocolEngine, Protocol {
  readonly name = 'line';
  readonly connectionOptions: ConnectionOptions = OPTIONS;
  connectionCount = 0;
  onReleased: (connection: ConnectionId) => void = () => {};
  readonly #context: ShardContext;
  readonly #connections: Map<ConnectionId, LineConnection> = new Map();

  constructor(broker: BrokerEngine) {
    this.#context = broker.context;
    broker.addProtocol(this);
  }

  makeSession(key: string): Session {
    return new LineSession(key, this.#context, this);
  }

  fanOut(receivers: readonly Receiver<Session>[]): FanOut {
    return new FanOutByQueue(this.#context, receivers);
  }

  fanOutToOne(receiver: Receiver<Session>): FanOut {
    return new FanOutByQueue(this.#context, [receiver]);
  }

  onOpen(id: ConnectionId): void {
    const connection = new LineConnection(id, this.#context);
    this.#connections.set(id, connection);
    while (this.#context.connections.length <= id) this.#context.connections.push(null);
    this.#context.connections[id] = connection;
    this.connectionCount += 1;
  }

  onTick(): void {}

  beginDrain(): void {
    for (const connection of this.#connections.values()) connection.close();
  }

  sendAway(id: ConnectionId): void {
    this.#connections.get(id)?.close();
  }

  onRows(from: number, to: number): void {
    const { rows, arena } = this.#context.transport;
    for (let at = from * ROW_INTS; at < to * ROW_INTS; at += ROW_INTS) {
      const connection = this.#connections.get(rows[at + ROW_CONNECTION]);
      if (connection === undefined) continue;
      const offset = rows[at + ROW_OFFSET];
      if (rows[at + ROW_KIND] === EVENT.closed) this.#forget(connection);
      else if (rows[at + ROW_KIND] === EVENT.fault) connection.close();
      else if (rows[at + ROW_KIND] === EVENT.frame && connection.phase !== 'closing')
        this.#onFrame(connection, Buffer.from(arena.slice(offset + LENGTH_BYTES, offset + rows[at + ROW_LENGTH])));
    }
  }

  #forget(connection: LineConnection): void {
    const { id } = connection;
    connection.close();
    this.#connections.delete(id);
    this.#context.connections[id] = null;
    this.#context.commands.release(id);
    this.connectionCount -= 1;
  }

  #onFrame(connection: LineConnection, frame: Buffer): void {
    const end = frame.indexOf('\n');
    const [verb, ...words] = frame.toString('utf8', 0, end < 0 ? frame.length : end).split(' ');
    const body = end < 0 ? NOTHING : frame.subarray(end + 1);
    const { session } = connection;
    if (verb === 'hello' && session === null) this.#onHello(connection, words[0]);
    else if (session === null) connection.end(CAUSE.notAuthorized);
    else if (verb === 'publish') this.#onPublish(connection, Number(words[0]) as 0 | 1 | 2, words[1] === '1', words[2], body);
    else if (verb === 'subscribe') this.#onSubscribe(connection, session, Number(words[0]) as 0 | 1 | 2, words[1]);
    else if (verb === 'batch') this.#onBatch(connection, words[0], body);
    else if (verb === 'ack') {
      session.outbound?.finish(Number(words[0]), 1, AWAITS_PUBACK);
      session.drain();
    }
  }

  #onHello(connection: LineConnection, name: string): void {
    const context = this.#context;
    const identity: Identity = {
      ...{ tenant: DEFAULT_TENANT, user: '', clientId: name, address: '' },
      ...{ isSuperuser: true, source: '', expiresAtMs: 0, rules: null },
    };
    const key = sessionKey(DEFAULT_TENANT, `line-${name}`);
    connection.tenant = context.tenantOf(DEFAULT_TENANT);
    connectSession(context, connection, () => ({
      protocol: this,
      key,
      identity,
      origin: context.access.originOf(connection.id),
      discard: false,
      refuse: () => connection.end(CAUSE.notAuthorized),
      attach: () => ({ version: 5, packetBytesMax: ANY_PACKET_BYTES, isMetered: false, expirySeconds: EXPIRY_SECONDS }),
      *prepare() {},
      admit: () => connection.say('ok'),
      resend: ({ outbound }) => outbound?.forEach((id) => void connection.session?.resend(id)),
      finish() {},
    }));
  }

  #onPublish(connection: LineConnection, qos: 0 | 1 | 2, isRetained: boolean, topic: string, payload: Uint8Array): void {
    const topicBytes = Buffer.from(topic);
    const fields = { version: 5, topic: topicBytes, qos, isRetained, isDuplicate: false, packetId: qos === 0 ? 0 : 1 } as const;
    const frame = buildPublish({ ...fields, properties: NOTHING, payload });
    publishRun(this.#context, connection, takeFrame(this.#context, connection, topicBytes, frame, 5));
    if (qos === 0) connection.say('ok');
  }

  #onSubscribe(connection: LineConnection, session: LineSession, qos: 0 | 1 | 2, filter: string): void {
    const options = { qos, noLocal: false, retainAsPublished: false, retainHandling: 0, identifier: 0 } as const;
    const request = { filter: routingFilter(DEFAULT_TENANT, filter), options };
    subscribeSession(this.#context, session, [request], ([result]) => {
      if (result.status === 'granted') connection.say('ok');
      else connection.refuseRun(CAUSE.quotaExceeded);
      replayRetained(this.#context, session, request, result);
    });
  }

  #onBatch(connection: LineConnection, topic: string, bytes: Uint8Array): void {
    const { log } = routeOf(this.#context, this.#context.tenantOf(DEFAULT_TENANT), Buffer.from(topic));
    if (log === null) {
      connection.refuseRun(CAUSE.topicInvalid);
      return;
    }
    let maxTimestampMs = 0;
    try {
      maxTimestampMs = validateBatch(batch, bytes, 0, bytes.length);
    } catch {
      connection.refuseRun(CAUSE.notStored);
      return;
    }
    const request = {
      tenant: DEFAULT_TENANT,
      target: log,
      bytes,
      recordCount: batch.recordCount,
      maxTimestampMs,
      topics: { own: null, hasOthers: true },
    };
    publishBatch(this.#context, request, ({ outcome, baseOffset }) => {
      if (outcome === APPENDED.durable) connection.say(`ok ${baseOffset}`);
      else connection.refuseRun(CAUSE.notStored);
    });
  }
}
