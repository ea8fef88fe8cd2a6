import { assert } from '../../base/assert.js';
import { eachInSteps, PASS_STEP, runTask } from '../../base/task.js';
import type { Receiver } from '../../broker/core/model.js';
import type { BrokerEngine } from '../../broker/engine.js';
import { MS_PER_TICK } from '../../broker/topics/clients/keep-alive.js';
import type { FanOut, Protocol } from '../../broker/topics/clients/protocol.js';
import type { Session } from '../../broker/topics/clients/session.js';
import { REFUSAL } from '../../telemetry/metrics/refusals.js';
import { COUNT, LISTENERS_MAX } from '../../telemetry/metrics/slots.js';
import { type ConnectionId, type ConnectionOptions, FRAMING } from '../../transport/ports.js';
import type { ProtocolEngine } from '../ports.js';
import { type AutoSubscription, groupAutoSubscriptions } from './auto-subscribe.js';
import { endConnection, refuseConnect } from './close.js';
import { MqttConnection } from './connection.js';
import { REASON } from './constants.js';
import { type ConnectionMoves, MqttContext, type MqttParts } from './context.js';
import { fanOutOf, fanOutToOne } from './fan-out.js';
import { onRows } from './hot-path.js';
import { CONNECT_BYTES_MAX } from './limits.js';
import { redirectionOf } from './offer.js';
import { connectionMarks, type MqttRules, takeRules } from './rules.js';
import { MqttSession } from './session.js';
import { setTraces } from './trace/set-traces.js';
import type { TracePart, TraceSpec } from './trace/trace.js';

const STOPPING = { reasonCode: REASON.serverShuttingDown, sentence: 'the server is shutting down', serverReference: null };
const EVACUATING = { reasonCode: REASON.useAnotherServer, sentence: 'the server is being evacuated', serverReference: null };

/** When a network fails, thousands of keep-alives expire in one tick. One piece of work closes at most this many connections. */
const EXPIRED_PER_PIECE = 16;

/** MQTT 3.1, 3.1.1 and 5.0 on one shard. */
export class MqttEngine implements ProtocolEngine, Protocol {
  readonly name = 'mqtt';
  readonly connectionOptions: ConnectionOptions;
  readonly #context: MqttContext;
  /** Connections whose keep-alive has expired, and which are not closed yet. */
  readonly #expired: MqttConnection[] = [];

  constructor(broker: BrokerEngine, parts: MqttParts) {
    this.#context = new MqttContext(broker.context, this, parts);
    broker.addProtocol(this);
    const { limits } = parts;
    this.connectionOptions = {
      framing: FRAMING.mqtt,
      frameBytesMax: CONNECT_BYTES_MAX,
      gated: true,
      ...connectionMarks(limits),
    };
  }

  makeSession(key: string): MqttSession {
    return new MqttSession(key, this.#context);
  }

  fanOut(receivers: readonly Receiver<Session>[]): FanOut {
    return fanOutOf(this.#context, receivers);
  }

  fanOutToOne(receiver: Receiver<Session>): FanOut {
    return fanOutToOne(this.#context, receiver);
  }

  /** Within a turn, after the broker has taken them: what operators set is other from now on. */
  takeRules(rules: MqttRules): void {
    takeRules(this.#context, rules, this.connectionOptions);
  }

  /** Within a turn. Traces that there are from now on. */
  setTraces(specs: readonly TraceSpec[]): void {
    setTraces(this.#context, specs);
  }

  /** What traces have noted since the last time. */
  takeTraces(): readonly TracePart[] {
    return this.#context.tracing?.take() ?? [];
  }

  /** Auto-subscriptions: all there are. Clients get them when they connect. */
  onAutoSubscriptionsChanged(rules: readonly AutoSubscription[]): void {
    this.#context.autoSubscriptions = groupAutoSubscriptions(rules);
  }

  set onReleased(tell: (connection: ConnectionId) => void) {
    this.#context.onReleased = tell;
  }

  set moves(moves: ConnectionMoves) {
    this.#context.moves = moves;
  }

  get connectionCount(): number {
    return this.#context.connectionCount;
  }

  onOpen(connection: ConnectionId, listenerTag: number): void {
    const context = this.#context;
    const opened = new MqttConnection(context, connection, Math.min(listenerTag, LISTENERS_MAX - 1));
    opened.openedUs = context.shard.arrivals.next();
    put(context.connections, opened);
    put(context.shard.connections, opened);
    context.shard.observers.rates.begin(connection, context.shard.clock.monotonicMs());
    context.counts[COUNT.connections + opened.listener] += 1;
    context.connectionCount += 1;
    if (context.moves?.hasMoved(connection) !== true) context.counts[COUNT.connectionsAccepted] += 1;
    context.silence.schedule(connection, context.transport.now() + Math.ceil(context.limits.connectTimeoutMs / MS_PER_TICK));
    // Over the limit nobody is read: a CONNECT would only cost us. The close tells.
    if (context.connectionsOfNode() > context.limits.connectionsMax) {
      context.counts[REFUSAL.quota] += 1;
      endConnection(context, opened, REASON.quotaExceeded, 'too many connections');
    }
  }

  onRows(from: number, to: number): void {
    onRows(this.#context, from, to);
  }

  onTick(): void {
    const context = this.#context;
    const isClosingExpired = this.#expired.length > 0;
    context.silence.advance(context.transport.now(), (connection) => this.#onSilence(connection));
    if (!isClosingExpired && this.#expired.length > 0) this.#closeExpired();
  }

  beginDrain(): void {
    const context = this.#context;
    if (context.isDraining) return;
    context.isDraining = true;
    const { reasonCode, sentence, serverReference } = redirectionOf(context.limits.offer, true) ?? STOPPING;
    const endAll = eachInSteps(context.connections, PASS_STEP, (connection) => {
      if (connection !== null) endConnection(context, connection, reasonCode, sentence, serverReference);
    });
    runTask(context.shard, endAll);
  }

  sendAway(id: ConnectionId, willDelaySeconds: number): void {
    const context = this.#context;
    const connection = context.connections[id] ?? null;
    if (connection === null) return;
    // Dropping the will would leave a device that never returns online for ever. Its return cancels a delayed one [MQTT-3.1.3-9].
    const { will } = connection;
    if (will !== null) connection.will = { ...will, delaySeconds: Math.max(will.delaySeconds, willDelaySeconds) };
    const { reasonCode, sentence, serverReference } = redirectionOf(context.limits.offer, true) ?? EVACUATING;
    endConnection(context, connection, reasonCode, sentence, serverReference);
  }

  /** The deadline of a connection came up: it may have spoken since it was set. */
  #onSilence(id: ConnectionId): void {
    const context = this.#context;
    const connection = context.connections[id];
    if (connection === null || connection === undefined) return;
    if (connection.phase === 'authenticating') {
      refuseConnect(context, connection, REASON.serverBusy, 'the authentication took too long');
      return;
    }
    if (connection.phase !== 'connected') {
      endConnection(context, connection, REASON.unspecifiedError, 'timed out waiting for CONNECT');
      return;
    }
    // A client that is reading a large message is alive. Its PINGRESP waits behind the message, so it may not ping again until then.
    const { clock } = context.shard;
    const { largeDeliveries } = context.shard.flow;
    const readSince = context.transport.now() - Math.floor(connection.silenceMsMax(clock.monotonicMs()) / MS_PER_TICK);
    const aliveAt = Math.max(context.transport.activity[id], largeDeliveries.downloadTickOf(id), readSince);
    const due = aliveAt + connection.silenceTicksMax;
    if (due > context.transport.now()) {
      context.silence.schedule(id, due);
      return;
    }
    this.#expired.push(connection);
  }

  #closeExpired(): void {
    const context = this.#context;
    for (const connection of this.#expired.splice(-EXPIRED_PER_PIECE)) {
      if (connection.phase !== 'connected') continue;
      context.counts[COUNT.keepAliveExpired] += 1;
      endConnection(context, connection, REASON.keepAliveTimeout, 'keep-alive timeout');
    }
    if (this.#expired.length > 0) context.shard.later(() => this.#closeExpired());
  }
}

function put<C extends { readonly id: ConnectionId }>(connections: (C | null)[], opened: C): void {
  while (connections.length <= opened.id) connections.push(null);
  assert(connections[opened.id] === null, 'a number is not given out before it is released');
  connections[opened.id] = opened;
}
