import type { Origin } from '../../auth/ports.js';
import { LOGIN_BYTES_MAX, LOGIN_POOL_BYTES, type LoginDeadlines } from '../../base/before-login.js';
import type { Task } from '../../base/task.js';
import { wait } from '../../base/task.js';
import type { Connection } from '../../broker/host/ports.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import type { ConnectionId, PeerAddress } from '../../transport/ports.js';
import { Logins } from './model/logins.js';
import { Refusal } from './model/refusal.js';
import type { SessionSocket } from './model/session.js';
import { Session } from './model/session.js';
import type { RocketMqModel } from './model/shard-model.js';

const MIB = 2 ** 20;
/** Further requests wait while a socket has so many bytes of messages that are not stored yet, or of output that its client has not read. */
const UNSTORED_BYTES_MAX = 8 * MIB;
const OUTPUT_BYTES_MAX = 16 * MIB;
/** The memory for the open requests of one socket, and of all sockets of a shard. Further requests are refused. */
const OPEN_BYTES_MAX = 48 * MIB;
const OPEN_BYTES_OF_SHARD_MAX = 256 * MIB;
/** What an open request costs beside its own bytes. */
export const REQUEST_OVERHEAD_BYTES = 2048;
/** Reads of the log that one socket has under way. Each may bring megabytes. */
const READS_MAX = 16;
/** Clients send a heartbeat every 10 or 30 s. Like RocketMQ, the broker drops a client or a socket that is silent for this long. */
const SILENCE_MS = 120_000;
const LONG_OUTPUT_BYTES = 64 * 1024;
const LINGER_MS = 2000;

/** One of RocketMQ's two protocols on a socket. */
export interface Wire {
  /** A frame of remoting, or any bytes of HTTP/2. They are the wire's from now on. */
  onInput(bytes: Buffer): void;
  /** Serves a frame where it lies, if that is possible. No earlier request is waiting. @returns false if it must go to `onInput`. */
  takeInPlace?(bytes: Uint8Array, at: number, length: number): boolean;
  /** The client has read its output again. */
  onRelieved(): void;
  onClosed(): void;
}

/** What the sockets of one shard share. */
export interface SocketShard {
  readonly model: RocketMqModel;
  openBytes: number;
  /** The open requests of sockets that have yet to log in. They are no part of `openBytes`. */
  openBytesBeforeLogin: number;
  readonly loginDeadlines: LoginDeadlines<RocketMqSocket>;
  openCompanion(socket: RocketMqSocket, origin: Origin): Session | null;
  logClosed(socket: RocketMqSocket, reason: string): void;
  forget(socket: RocketMqSocket): void;
}

/** One connection between the transport and its wire. It starts requests in their order, and stops reading while they have to wait. */
export class RocketMqSocket implements SessionSocket {
  readonly model: RocketMqModel;
  readonly protocolVersion: string;
  readonly connection: Connection;
  readonly peer: PeerAddress;
  readonly logins: Logins;
  readonly wire: Wire;
  isCongested = false;
  readonly #shard: SocketShard;
  /** The requests that have not started, oldest first. */
  readonly #backlog = new Set<() => void>();
  readonly #waitingReads = new Set<() => void>();
  #reads = 0;
  #holds = 0;
  #unstoredBytes = 0;
  #openBytes = 0;
  #isPaused = false;
  #isStepArranged = false;
  /** gone: the transport has closed the socket, and the requests that came before are still started. */
  #state: 'open' | 'closing' | 'gone' | 'closed' = 'open';
  #pausedMsAtSweep = 0;
  #heardAtMs: number;
  /** The listener asks for credentials, and no request has had good ones yet. */
  #awaitsLogin: boolean;

  constructor(id: ConnectionId, listenerTag: number, shard: SocketShard, openWire: (socket: RocketMqSocket) => Wire) {
    this.#shard = shard;
    this.model = shard.model;
    this.protocolVersion = shard.model.parts.isGrpc(listenerTag) ? 'grpc' : 'remoting';
    const first = new Session(this, id, listenerTag);
    const { origin } = first.entry;
    this.connection = first.connection;
    this.peer = origin;
    this.logins = new Logins(this, first, () => shard.openCompanion(this, origin));
    this.#heardAtMs = shard.model.host.clock.monotonicMs();
    this.#awaitsLogin = !first.entry.takesAnonymous;
    if (this.#awaitsLogin) shard.loginDeadlines.add(this, true, this.#heardAtMs);
    this.wire = openWire(this);
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  /** The bytes are valid during the call. */
  onInput(bytes: Uint8Array, at: number, length: number, nowMs: number): void {
    this.#heardAtMs = nowMs;
    if (!this.isOpen) return;
    // This goes on in a turn that is spent, because it costs no more than copying the frame for a later one.
    if (this.#backlog.size === 0 && !this.#mustWait && this.wire.takeInPlace?.(bytes, at, length) === true) return;
    this.wire.onInput(Buffer.from(bytes.subarray(at, at + length)));
  }

  onLoggedIn(): void {
    if (!this.#awaitsLogin) return;
    this.#awaitsLogin = false;
    this.#shard.loginDeadlines.delete(this);
    this.#shard.openBytesBeforeLogin -= this.#openBytes;
    this.#shard.openBytes += this.#openBytes;
  }

  /** Starts a request now, or behind those that wait. */
  enqueue(start: () => void): void {
    if (this.#state === 'closing' || this.#state === 'closed') return;
    if (this.#backlog.size === 0 && !this.#mustWait && !this.model.host.isTurnSpent) start();
    else {
      this.#backlog.add(start);
      this.#pause(true);
      this.#arrangeStep();
    }
  }

  /** Counts the memory of an open request. @returns false if there is no room for it. */
  reserve(bytes: number): boolean {
    const own = this.#openBytes + bytes;
    const hasRoom = this.#awaitsLogin
      ? own <= LOGIN_BYTES_MAX.rocketmq || this.#shard.openBytesBeforeLogin + bytes <= LOGIN_POOL_BYTES
      : own <= OPEN_BYTES_MAX && this.#shard.openBytes + bytes <= OPEN_BYTES_OF_SHARD_MAX;
    if (!hasRoom) return false;
    this.unreserve(-bytes);
    return true;
  }

  unreserve(bytes: number): void {
    this.#openBytes -= bytes;
    if (this.#awaitsLogin) this.#shard.openBytesBeforeLogin -= bytes;
    else this.#shard.openBytes -= bytes;
  }

  /** Runs a task that reads the log, when the client has room for the result. */
  *read<Result>(task: Task<Result>): Task<Result> {
    if (this.#waitingReads.size === 0 && this.#mayRead) this.#reads += 1;
    else yield* wait((resume) => this.#waitingReads.add(resume));
    try {
      if (this.#state === 'closed') throw new Refusal('unavailable', 'the connection is closed');
      return yield* task;
    } finally {
      this.#reads -= 1;
      this.#arrangeStep();
    }
  }

  hold(): void {
    this.#holds += 1;
  }

  release(): void {
    this.#holds -= 1;
    this.#arrangeStep();
  }

  countUnstored(bytes: number): void {
    const { inputBudget } = this.model.host.transport;
    this.#unstoredBytes += bytes;
    if (bytes > 0) inputBudget.hold(bytes);
    else {
      inputBudget.release(-bytes);
      this.#arrangeStep();
    }
  }

  /** The bytes are copied or written within the call. */
  send(bytes: Uint8Array): void {
    if (!this.isOpen) return;
    const { transport, counts } = this.model.host;
    if (bytes.length < LONG_OUTPUT_BYTES) transport.commands.sendCopy(this.connection.id, bytes);
    else transport.commands.sendParts(this.connection.id, [bytes]);
    counts[COUNT.rocketmqBytesSent] += bytes.length;
  }

  /** @param reason for the log; empty if it is no fault of the client. */
  close(reason = ''): void {
    this.#backlog.clear();
    this.#arrangeStep();
    if (!this.isOpen) return;
    if (reason !== '') this.#shard.logClosed(this, reason);
    this.#state = 'closing';
    for (const { connection } of this.logins.sessions) connection.phase = 'closing';
    this.model.host.transport.commands.close(this.connection.id, LINGER_MS);
  }

  onCongestion(isCongested: boolean): void {
    this.isCongested = isCongested;
    if (isCongested) return;
    this.wire.onRelieved();
    this.#arrangeStep();
  }

  /** A client may send one-way requests and close its socket at once. */
  onGone(): void {
    this.#state = 'gone';
    this.isCongested = false;
    this.#step();
  }

  dropSilent(nowMs: number): void {
    // The time in which the broker does not read is no silence, unless the client has caused the pause by not reading its responses.
    const pausedMs = this.connection.pausedMs(nowMs);
    const unreadMs = this.isCongested ? 0 : pausedMs - this.#pausedMsAtSweep;
    this.#pausedMsAtSweep = pausedMs;
    this.#heardAtMs = Math.min(nowMs, this.#heardAtMs + unreadMs);
    if (nowMs > this.#heardAtMs + SILENCE_MS) {
      this.close('');
      return;
    }
    for (const { clients } of this.logins.sessions)
      for (const client of clients.values()) {
        client.seenAtMs = Math.min(nowMs, client.seenAtMs + unreadMs);
        if (nowMs > client.seenAtMs + SILENCE_MS) this.model.clients.remove(client);
      }
  }

  get #mayRead(): boolean {
    return this.#reads < READS_MAX && !this.isCongested;
  }

  get #mustWait(): boolean {
    const { transport } = this.model.host;
    if (this.#holds > 0 || this.#unstoredBytes > (transport.inputBudget.isFull ? 0 : UNSTORED_BYTES_MAX)) return true;
    return this.isCongested && transport.outputBytesOf(this.connection.id) > OUTPUT_BYTES_MAX;
  }

  #arrangeStep(): void {
    if (this.#isStepArranged) return;
    const hasRequest = this.#backlog.size > 0 ? !this.#mustWait : this.#state === 'gone' && !this.logins.isLoggingIn;
    if (!hasRequest && !(this.#waitingReads.size > 0 && this.#mayRead)) return;
    this.#isStepArranged = true;
    this.model.host.later(() => {
      this.#isStepArranged = false;
      this.#step();
    });
  }

  #step(): void {
    const { host } = this.model;
    for (const resume of this.#waitingReads) {
      if (!this.#mayRead) break;
      this.#waitingReads.delete(resume);
      this.#reads += 1;
      resume();
      if (host.isTurnSpent) break;
    }
    for (const start of this.#backlog) {
      if (this.#mustWait) break;
      this.#backlog.delete(start);
      start();
      if (host.isTurnSpent) break;
    }
    if (this.#backlog.size === 0) this.#pause(false);
    if (this.#backlog.size === 0 && this.#state === 'gone' && !this.logins.isLoggingIn) this.#finish();
    this.#arrangeStep();
  }

  #pause(isPaused: boolean): void {
    if (isPaused === this.#isPaused || !this.isOpen) return;
    this.#isPaused = isPaused;
    if (isPaused) this.model.host.pause(this.connection);
    else this.model.host.resume(this.connection);
  }

  #finish(): void {
    this.#state = 'closed';
    for (const session of this.logins.sessions) {
      session.isClosed = true;
      session.connection.phase = 'closing';
      for (const client of session.clients.values()) this.model.clients.remove(client);
    }
    this.wire.onClosed();
    this.#shard.loginDeadlines.delete(this);
    this.#shard.forget(this);
  }
}
