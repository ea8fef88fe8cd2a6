import type { Origin } from '../../auth/ports.js';
import { LoginDeadlines } from '../../base/before-login.js';
import { READS_TOO_SLOWLY, RefusalLog } from '../../base/refusal-log.js';
import { eachClientIn, runTask } from '../../base/task.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import type { ConnectionId, ConnectionOptions } from '../../transport/ports.js';
import { CLOSE, EVENT, FRAMING, ROW_CONNECTION, ROW_INTS, ROW_KIND, ROW_LENGTH, ROW_NUMBER, ROW_OFFSET } from '../../transport/ports.js';
import type { ProtocolEngine } from '../ports.js';
import { Http2Wire } from './grpc/http2-wire.js';
import { Session } from './model/session.js';
import type { RocketMqModel } from './model/shard-model.js';
import { PlainSends } from './remoting/plain/plain-sends.js';
import { RemotingWire } from './remoting/remoting-wire.js';
import { REMOTING_ROUTES } from './remoting/routes.js';
import type { SocketShard } from './socket.js';
import { RocketMqSocket } from './socket.js';

const MIB = 2 ** 20;
/** Silent clients are looked for once in this time. */
const SWEEP_MS = 10_000;

const REMOTING_OPTIONS: ConnectionOptions = {
  framing: FRAMING.u32be,
  frameBytesMax: 16 * MIB,
  gated: false,
  highMarkBytes: MIB,
  lowMarkBytes: MIB / 4,
  outputBytesMax: 256 * MIB,
};
const GRPC_OPTIONS: ConnectionOptions = { ...REMOTING_OPTIONS, framing: FRAMING.raw, frameBytesMax: MIB };

/** Both of RocketMQ's protocols on one shard. The name server and the broker are the same service on two ports. */
export class RocketMqEngine implements ProtocolEngine, SocketShard {
  readonly name = 'rocketmq';
  readonly connectionOptions: ConnectionOptions = REMOTING_OPTIONS;
  readonly model: RocketMqModel;
  onReleased: (connection: ConnectionId) => void = () => {};
  openBytes = 0;
  openBytesBeforeLogin = 0;
  readonly loginDeadlines: LoginDeadlines<RocketMqSocket> = new LoginDeadlines();
  readonly #sockets = new Map<ConnectionId, RocketMqSocket>();
  /** The connections of further sessions on a socket. They have no bytes of their own. */
  readonly #companions = new Map<ConnectionId, Session>();
  readonly #plainSends: PlainSends;
  #sweepAtMs = 0;
  readonly #closeLog: RefusalLog;

  constructor(model: RocketMqModel) {
    this.model = model;
    this.#closeLog = new RefusalLog(model.host.log, model.host.clock);
    this.#plainSends = new PlainSends(model);
  }

  get connectionCount(): number {
    return this.#sockets.size;
  }

  optionsOf(listenerTag: number): ConnectionOptions {
    return this.model.parts.isGrpc(listenerTag) ? GRPC_OPTIONS : REMOTING_OPTIONS;
  }

  onOpen(id: ConnectionId, listenerTag: number): void {
    const { host, parts } = this.model;
    const socket = new RocketMqSocket(id, listenerTag, this, (opened) =>
      parts.isGrpc(listenerTag) ? new Http2Wire(opened) : new RemotingWire(opened, REMOTING_ROUTES, this.#plainSends),
    );
    this.#sockets.set(id, socket);
    if (host.unavailable !== null) socket.close(host.unavailable);
  }

  onRows(from: number, to: number): void {
    const { transport, counts, clock } = this.model.host;
    const { rows, arena } = transport;
    const nowMs = clock.monotonicMs();
    this.#plainSends.beginRound(nowMs);
    for (let at = from * ROW_INTS; at < to * ROW_INTS; at += ROW_INTS) {
      const kind = rows[at + ROW_KIND];
      const socket = this.#sockets.get(rows[at + ROW_CONNECTION]);
      if (socket === undefined) {
        if (kind === EVENT.closed) this.#releaseCompanion(rows[at + ROW_CONNECTION]);
      } else if (kind === EVENT.frame) {
        counts[COUNT.rocketmqBytesReceived] += rows[at + ROW_LENGTH];
        socket.onInput(arena, rows[at + ROW_OFFSET], rows[at + ROW_LENGTH], nowMs);
      } else if (kind === EVENT.closed) {
        if (rows[at + ROW_NUMBER] === CLOSE.budget) this.logClosed(socket, READS_TOO_SLOWLY);
        socket.onGone();
      } else if (kind === EVENT.congested || kind === EVENT.relieved) socket.onCongestion(kind === EVENT.congested);
      else if (kind === EVENT.fault) socket.close('a frame is longer than 16 MiB; the client may be using TLS or gRPC on this port');
    }
  }

  onTick(): void {
    const { clock } = this.model.host;
    const nowMs = clock.monotonicMs();
    this.model.onTick();
    if (this.#sockets.size > 0) this.loginDeadlines.closeLate(nowMs);
    if (nowMs < this.#sweepAtMs) return;
    this.#sweepAtMs = nowMs + SWEEP_MS;
    this.#eachSocket((socket) => socket.dropSilent(clock.monotonicMs()));
  }

  beginDrain(): void {
    this.#eachSocket((socket) => socket.close(''));
  }

  sendAway(id: ConnectionId): void {
    this.#sockets.get(id)?.close('');
  }

  openCompanion(socket: RocketMqSocket, origin: Origin): Session | null {
    const id = this.model.parts.openCompanion(origin);
    if (id < 0) return null;
    const session = new Session(socket, id, socket.connection.listener);
    this.#companions.set(id, session);
    return session;
  }

  logClosed({ connection, peer }: RocketMqSocket, reason: string): void {
    const address = connection.identity?.address ?? peer.address; // A closed socket no longer has one.
    const fields = { address, tenant: connection.identity?.tenant ?? '', user: connection.identity?.user ?? '' };
    this.#closeLog.warn('rocketmq.connection-closed', `a RocketMQ connection was closed: ${reason}`, fields);
  }

  forget({ connection, logins }: RocketMqSocket): void {
    const { host } = this.model;
    for (const companion of logins.sessions.slice(1)) host.transport.commands.close(companion.connection.id, 0);
    this.#sockets.delete(connection.id);
    host.leave(connection);
    this.onReleased(connection.id);
  }

  #eachSocket(visit: (socket: RocketMqSocket) => void): void {
    runTask(this.model.host, eachClientIn(this.#sockets, visit));
  }

  #releaseCompanion(id: ConnectionId): void {
    const session = this.#companions.get(id);
    this.#companions.delete(id);
    if (session !== undefined) this.model.host.leave(session.connection);
  }
}
