import { READS_TOO_SLOWLY, RefusalLog } from '../../base/refusal-log.js';
import { eachClientIn, runTask, type Task } from '../../base/task.js';
import { TimingWheel } from '../../base/timing-wheel.js';
import type { ProtocolHost } from '../../broker/host/ports.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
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
import type { ProtocolEngine } from '../ports.js';
import type { OpenSocket, WireParts } from './ports.js';
import { AmqpSocket, type SocketShard } from './socket.js';

const MIB = 2 ** 20;
const TICK_MS = 100;
const WHEEL_SLOTS = 1024;
/** A later timer is checked again after this time. */
const TIMER_MS_MAX = 24 * 3_600_000;
/** However little memory the shard has, two of the largest messages can be on their way in. */
const KEPT_MESSAGES_MIN = 2.5;
const KEPT_BYTES_MIN = 40 * MIB;
const SHUTDOWN = "broker forced connection closure with reason 'shutdown'";
const EVACUATION = 'the node is being evacuated; connect to another one';
const OPTIONS: ConnectionOptions = {
  framing: FRAMING.raw,
  frameBytesMax: MIB,
  gated: false,
  highMarkBytes: MIB,
  lowMarkBytes: MIB / 4,
  outputBytesMax: 256 * MIB,
};

/** Both versions of AMQP on one shard. It brings rows, timers and alarms to the sockets, and flushes the model after each of them. */
export class AmqpEngine implements ProtocolEngine, SocketShard {
  readonly name = 'amqp';
  readonly connectionOptions: ConnectionOptions = OPTIONS;
  readonly host: ProtocolHost;
  readonly parts: WireParts;
  onReleased: (connection: ConnectionId) => void = () => {};
  alarm: string | null = null;
  keptBytes = 0;
  readonly #sockets = new Map<ConnectionId, AmqpSocket>();
  /** Keyed by connection. Its ticks count from `#startMs`. */
  readonly #timers = new TimingWheel(WHEEL_SLOTS);
  readonly #startMs: number;
  /** The transport's arena as a Buffer. */
  #arena: Buffer = Buffer.alloc(0);
  #arenaSource: Uint8Array | null = null;
  readonly #closeLog: RefusalLog;
  #isRefusing = false;

  constructor(host: ProtocolHost, parts: WireParts) {
    this.host = host;
    this.#closeLog = new RefusalLog(host.log, host.clock);
    this.parts = parts;
    this.#startMs = host.clock.monotonicMs();
  }

  get connectionCount(): number {
    return this.#sockets.size;
  }

  get keptBytesMax(): number {
    return Math.max(KEPT_BYTES_MIN, KEPT_MESSAGES_MIN * this.parts.settings().messageBytesMax, this.host.transport.inputBudget.bytesMax);
  }

  sockets(): Iterable<OpenSocket> {
    return this.#sockets.values();
  }

  onOpen(id: ConnectionId, listenerTag: number): void {
    const socket = new AmqpSocket(id, listenerTag, this);
    this.#sockets.set(id, socket);
    const refusal = this.host.unavailable ?? this.parts.whyUnavailable();
    if (refusal !== null) socket.close(refusal);
  }

  onRows(from: number, to: number): void {
    const { transport, counts } = this.host;
    const { rows, arena } = transport;
    if (arena !== this.#arenaSource) {
      this.#arenaSource = arena;
      this.#arena = Buffer.from(arena.buffer, arena.byteOffset, arena.length);
    }
    for (let at = from * ROW_INTS; at < to * ROW_INTS; at += ROW_INTS) {
      const socket = this.#sockets.get(rows[at + ROW_CONNECTION]);
      if (socket === undefined) continue;
      const kind = rows[at + ROW_KIND];
      if (kind === EVENT.frame) {
        counts[COUNT.amqpBytesReceived] += rows[at + ROW_LENGTH];
        socket.onBytes(this.#arena, rows[at + ROW_OFFSET], rows[at + ROW_OFFSET] + rows[at + ROW_LENGTH]);
      } else if (kind === EVENT.closed) {
        if (rows[at + ROW_NUMBER] === CLOSE.budget) this.logClosed(socket, READS_TOO_SLOWLY);
        socket.onGone();
      } else if (kind === EVENT.congested || kind === EVENT.relieved) socket.onCongestion(kind === EVENT.congested);
      else if (kind === EVENT.fault) socket.close('the transport could not read its input');
    }
    this.parts.model.flush();
  }

  onTick(): void {
    const tick = Math.floor((this.host.clock.monotonicMs() - this.#startMs) / TICK_MS);
    this.#timers.advance(tick, (id) => this.#sockets.get(id)?.onDue());
    if (this.#sockets.size > 0 || this.alarm !== null) this.#watchAlarm();
    const refusal = this.#sockets.size > 0 ? this.parts.whyUnavailable() : null;
    if (refusal !== null && !this.#isRefusing) runTask(this.host, this.#refuseAll(refusal));
    this.parts.onTick();
    this.parts.model.flush();
  }

  beginDrain(): void {
    const endAll = this.#eachSocket((socket) => socket.end(SHUTDOWN));
    runTask(this.host, endAll);
  }

  sendAway(id: ConnectionId): void {
    this.#sockets.get(id)?.end(EVACUATION);
    this.parts.model.flush();
  }

  schedule({ connection }: AmqpSocket, atMs: number): void {
    const timers = this.#timers;
    if (atMs === Number.POSITIVE_INFINITY) timers.cancel(connection.id);
    else timers.schedule(connection.id, Math.min(Math.ceil((atMs - this.#startMs) / TICK_MS), timers.nowTick + TIMER_MS_MAX / TICK_MS));
  }

  serveLater(socket: AmqpSocket): void {
    const { model } = this.parts;
    model.whenReady(() =>
      this.host.later(() => {
        socket.serveKept();
        model.flush();
      }),
    );
  }

  logClosed({ connection, peer }: AmqpSocket, reason: string): void {
    const address = connection.identity?.address ?? peer.address; // A closed socket no longer has one.
    const fields = { address, tenant: connection.identity?.tenant ?? '', user: connection.identity?.user ?? '' };
    this.#closeLog.warn('amqp.connection-closed', `an AMQP connection was closed: ${reason}`, fields);
  }

  forget({ connection }: AmqpSocket): void {
    this.#sockets.delete(connection.id);
    this.host.leave(connection);
    this.onReleased(connection.id);
    this.parts.model.flush();
  }

  #watchAlarm(): void {
    const shortage = this.parts.whyUnavailable() === null ? this.host.watchShortage() : null;
    const alarm = shortage === null ? null : `low on ${shortage}`;
    if (alarm === this.alarm) return;
    this.alarm = alarm;
    const tellAll = this.#eachSocket((socket) => socket.onFlowChanged());
    runTask(this.host, tellAll);
  }

  *#refuseAll(reason: string): Task {
    this.#isRefusing = true;
    yield* this.#eachSocket((socket) => socket.close(reason));
    this.#isRefusing = false;
  }

  /** Visits the sockets, and flushes the model after each step. */
  *#eachSocket(visit: (socket: AmqpSocket) => void): Task {
    for (const _ of eachClientIn(this.#sockets, visit)) {
      this.parts.model.flush();
      yield;
    }
    this.parts.model.flush();
  }
}
