import { assert } from '../../base/assert.js';
import { LOGIN_BYTES_MAX } from '../../base/before-login.js';
import { isTlsHandshake, TLS_ON_PLAIN_PORT } from '../../base/refusal-log.js';
import type { Connection, HostedClient, ProtocolHost } from '../../broker/host/ports.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import type { ConnectionId, PeerAddress } from '../../transport/ports.js';
import { WireViolation } from '../../wire/violation.js';
import type { AmqpLogin } from './access/ports.js';
import { KeptInput } from './kept-input.js';
import { Refusal } from './message/refusal.js';
import type { Client, Model } from './model/ports.js';
import type { AmqpSettings, OpenSocket, Socket, Wire, WireParts } from './ports.js';
import { chooseWire, HEADER_BYTES } from './protocol-header.js';

const KIB = 1024;
/** Input that a connection may buffer until its handshake is complete. */
const HANDSHAKE_BYTES_MAX = LOGIN_BYTES_MAX.amqp;
/** The wire gets its input in steps of this size, and the turn's time is checked between them. */
const STEP_BYTES = 32 * KIB;
/** So much of a read is copied behind an incomplete frame. That mostly completes it, and the rest is read in place. */
const JOINT_BYTES = 2 * KIB;
/** With more output waiting, a client's requests wait until it reads. Far above the high mark, for clients that read only between writes. */
const OUTPUT_BYTES_MAX = 16 * KIB * KIB;
/** Output from this size on is written without a copy, as far as the kernel takes it. */
const LONG_OUTPUT_BYTES = 64 * KIB;
const LINGER_MS = 2000;
/** The time in which a connection ends after the broker or the peer has closed it. */
const ENDING_MS = 3000;
const NEVER = Number.POSITIVE_INFINITY;

/** What the sockets of one shard share. */
export interface SocketShard {
  readonly host: ProtocolHost;
  readonly parts: WireParts;
  readonly alarm: string | null;
  /** Bytes that all sockets keep beyond the turn, and their limit. */
  keptBytes: number;
  readonly keptBytesMax: number;
  /** Calls `onDue` at this time. Infinity cancels it. */
  schedule(socket: AmqpSocket, atMs: number): void;
  /** Calls `serveKept` in a later turn, once the model is ready. */
  serveLater(socket: AmqpSocket): void;
  logClosed(socket: AmqpSocket, reason: string): void;
  forget(socket: AmqpSocket): void;
}

/** One connection, between the transport and the wire of its version of AMQP. */
export class AmqpSocket implements Socket, HostedClient, OpenSocket {
  readonly connection: Connection;
  readonly login: AmqpLogin;
  readonly connectedAtMs: number;
  protocolVersion = '';
  client: Client | null = null;
  sentAtMs: number;
  #isOutputFull = false;
  readonly #shard: SocketShard;
  readonly #kept = new KeptInput();
  #wire: Wire | null = null;
  /** ending: the client has been told why it must go. closing: the transport writes the last output. closed: it is forgotten. */
  #state: 'handshake' | 'open' | 'ending' | 'closing' | 'closed' = 'handshake';
  /** The transport has closed the socket. Input that came before is still served. */
  #isGone = false;
  #holds = 0;
  /** The wire has held the socket in this turn, so it may have left whole frames even if it has released it again. */
  #hasYielded = false;
  #isPaused = false;
  /** The kept input may have whole frames that the wire has not seen. */
  #hasBacklog = false;
  #isScheduled = false;
  /** This socket's parts of the shard's `keptBytes`. */
  #countedBytes = 0;
  #reservedBytes = 0;
  #receivedAtMs: number;
  #wakeAtMs = NEVER;
  /** The end of the handshake's time, or of the time for ending. */
  #deadlineMs: number;

  constructor(id: ConnectionId, listenerTag: number, shard: SocketShard) {
    const { connection, login } = shard.host.enter(id, listenerTag, this);
    this.#shard = shard;
    this.connection = connection;
    this.login = shard.parts.openLogin(connection, login);
    this.connectedAtMs = shard.host.clock.nowMs();
    this.sentAtMs = this.nowMs;
    this.#receivedAtMs = this.sentAtMs;
    this.#deadlineMs = this.sentAtMs + this.settings.handshakeMs;
    this.#reschedule();
  }

  get settings(): AmqpSettings {
    return this.#shard.parts.settings();
  }

  get model(): Model {
    return this.#shard.parts.model;
  }

  /** A client that is over a limit on its deliveries gets no credit either. */
  get isCongested(): boolean {
    return this.#isOutputFull || (this.connection.isHeldByMeter && this.connection.meter?.limitsOutput === true);
  }

  get alarm(): string | null {
    return this.#shard.alarm;
  }

  get nowMs(): number {
    return this.#shard.host.clock.monotonicMs();
  }

  get epochMs(): number {
    return this.#shard.host.clock.nowMs();
  }

  get receivedAtMs(): number {
    const { nowMs } = this;
    return Math.max(this.#receivedAtMs, nowMs - this.connection.silenceMsMax(nowMs));
  }

  get peer(): PeerAddress {
    return this.#shard.host.addressOf(this.connection);
  }

  connect(...request: Parameters<Model['connect']>): Client {
    this.client = this.model.connect(...request);
    return this.client;
  }

  send(bytes: Uint8Array): void {
    if (this.#isGone || this.#isClosing) return;
    const { transport, counts } = this.#shard.host;
    if (bytes.length < LONG_OUTPUT_BYTES) transport.commands.sendCopy(this.connection.id, bytes);
    else transport.commands.sendParts(this.connection.id, [bytes]);
    counts[COUNT.amqpBytesSent] += bytes.length;
    this.sentAtMs = this.nowMs;
  }

  hold(): void {
    this.#holds += 1;
    this.#hasYielded = true;
  }

  release(): void {
    assert(this.#holds > 0, 'a release follows a hold');
    this.#holds -= 1;
    this.#scheduleBacklog();
  }

  later(work: () => void): void {
    this.#shard.host.later(() => {
      work();
      this.model.flush();
    });
  }

  reserve(bytes: number): boolean {
    const shard = this.#shard;
    if (this.#state === 'closed' || shard.keptBytes + bytes > shard.keptBytesMax) return false;
    shard.keptBytes += bytes;
    this.#reservedBytes += bytes;
    return true;
  }

  unreserve(bytes: number): void {
    if (this.#state === 'closed') return;
    assert(bytes <= this.#reservedBytes, 'only bytes that were reserved are given back');
    this.#shard.keptBytes -= bytes;
    this.#reservedBytes -= bytes;
  }

  opened(software: string): void {
    if (this.#state !== 'handshake') return;
    this.#state = 'open';
    this.connection.software = software;
    this.#deadlineMs = NEVER;
    this.#reschedule();
  }

  wakeAt(atMs: number): void {
    this.#wakeAtMs = atMs;
    this.#reschedule();
  }

  close(reason: string): void {
    if (this.#isClosing) return;
    if (reason !== '') this.#shard.logClosed(this, reason);
    this.#stop();
    // The wire may be in the middle of a call, so it hears of the end in another turn.
    if (this.#isGone) this.#shard.host.later(() => this.#finish());
    else this.#shard.host.transport.commands.close(this.connection.id, LINGER_MS);
  }

  end(reason: string | Refusal): void {
    if (this.#state === 'ending' || this.#isClosing) return;
    if (this.#wire === null || this.#isGone) {
      this.close('');
      return;
    }
    this.#state = 'ending';
    this.#endSoon();
    this.#wire.end(typeof reason === 'string' ? new Refusal('CONNECTION_FORCED', reason) : reason);
    this.model.flush();
  }

  /** A read of the transport. Its bytes are valid to the end of the turn. */
  onBytes(bytes: Buffer, from: number, to: number): void {
    if (this.#isClosing) return;
    const kept = this.#kept;
    this.#receivedAtMs = this.nowMs;
    this.#hasYielded = false;
    let at = from;
    if (kept.length > 0 && !this.#hasBacklog && to - from > JOINT_BYTES) {
      at += JOINT_BYTES;
      kept.append(bytes, from, at, 0);
      this.#offerKept();
      if (kept.length <= JOINT_BYTES && !this.#hasBacklog) {
        at -= kept.length;
        kept.takeUntil(kept.to);
      }
    }
    if (kept.length === 0) {
      at = this.#offer(bytes, at, to);
      if (at < to) kept.append(bytes, at, to, JOINT_BYTES);
    } else {
      kept.append(bytes, at, to, 0);
      if (!this.#hasBacklog) this.#offerKept();
    }
    this.#afterInput();
  }

  serveKept(): void {
    this.#isScheduled = false;
    if (this.#isClosing) return;
    this.#hasYielded = false;
    this.#offerKept();
    this.#afterInput();
  }

  onCongestion(isCongested: boolean): void {
    this.#isOutputFull = isCongested;
    this.client?.pauseDeliveries(this.isCongested);
    this.#scheduleBacklog();
    this.onFlowChanged();
  }

  onMeterChanged(): void {
    if (this.#isClosing) return;
    this.client?.pauseDeliveries(this.isCongested);
    if (this.isCongested) return;
    this.onFlowChanged();
    this.model.flush();
  }

  onFlowChanged(): void {
    if (!this.#isClosing) this.#wire?.onFlowChanged();
  }

  onDue(): void {
    const { nowMs } = this;
    if (nowMs >= this.#deadlineMs) {
      this.close(this.#state === 'handshake' && this.#wire !== null ? 'the handshake timed out' : '');
      return;
    }
    if (nowMs >= this.#wakeAtMs) {
      this.#wakeAtMs = NEVER;
      this.#wire?.onTimer();
    }
    this.#reschedule();
  }

  /** A client may publish and close its socket without waiting, so whole frames that came before are still served. */
  onGone(): void {
    this.#isGone = true;
    this.connection.phase = 'closing';
    if (this.#state === 'open' && this.#hasBacklog) {
      this.#endSoon();
      this.#scheduleBacklog();
    } else this.#finish();
  }

  get #isClosing(): boolean {
    return this.#state === 'closing' || this.#state === 'closed';
  }

  get #isHeld(): boolean {
    if (this.#holds > 0) return true;
    return this.#isOutputFull && !this.#isGone && this.#shard.host.transport.outputBytesOf(this.connection.id) > OUTPUT_BYTES_MAX;
  }

  #offerKept(): void {
    const kept = this.#kept;
    kept.takeUntil(this.#offer(kept.bytes, kept.from, kept.to));
  }

  /** Gives input to the wire while it may have it. @returns the position of the first byte that was not taken. */
  #offer(bytes: Buffer, from: number, to: number): number {
    let at = from;
    if (this.#wire === null && to - at >= HEADER_BYTES) {
      this.#openWire(Buffer.from(bytes.subarray(at, at + HEADER_BYTES)));
      at += HEADER_BYTES;
    }
    const wire = this.#wire;
    this.#hasBacklog = false;
    try {
      for (let end = at; wire !== null && at < to && !this.#isClosing;) {
        const isHeld = this.#hasYielded || this.#isHeld || !this.model.isReady;
        if (end === to && !isHeld) break;
        if (isHeld || (at > from && this.#shard.host.isTurnSpent)) {
          this.#hasBacklog = true;
          break;
        }
        end = Math.min(to, end + STEP_BYTES);
        at = wire.onInput(bytes, at, end);
      }
    } catch (error) {
      if (!(error instanceof WireViolation)) throw error;
      this.#shard.host.counts[COUNT.violations] += 1;
      this.end(new Refusal('FRAME_ERROR', error.message));
      this.close(error.message);
    }
    return this.#isClosing ? to : at;
  }

  #openWire(header: Buffer): void {
    const choice = chooseWire(header);
    if (typeof choice === 'string') {
      this.protocolVersion = choice === 'classic' ? '0-9-1' : '1.0';
      this.#wire = this.#shard.parts.wires[choice](this, header);
      return;
    }
    this.send(choice);
    this.close(isTlsHandshake(header.readUInt16BE()) ? TLS_ON_PLAIN_PORT : `unsupported protocol header ${header.toString('hex')}`);
  }

  #afterInput(): void {
    const shard = this.#shard;
    const kept = this.#kept;
    if (this.#isClosing) kept.takeUntil(kept.to);
    this.#countKept();
    if (this.#state === 'handshake' && kept.length > HANDSHAKE_BYTES_MAX) this.close('too much input before the handshake was complete');
    else if (!this.#hasBacklog && kept.length > HANDSHAKE_BYTES_MAX && shard.keptBytes > 2 * shard.keptBytesMax) {
      const reason = 'the broker has no memory for further incomplete frames';
      this.end(new Refusal('RESOURCE_ERROR', reason));
      this.close(reason);
    } else if (this.#isGone && !this.#hasBacklog) this.close('');
    // A held socket without a backlog is still read: most clients wait for their answer, and a pause costs two system calls.
    if (this.#hasBacklog !== this.#isPaused) {
      this.#isPaused = this.#hasBacklog;
      this.#receivedAtMs = this.nowMs;
      if (this.#isPaused) shard.host.pause(this.connection);
      else shard.host.resume(this.connection);
    }
    this.#scheduleBacklog();
  }

  #countKept(): void {
    const { length } = this.#kept.bytes;
    this.#shard.keptBytes += length - this.#countedBytes;
    this.#countedBytes = length;
  }

  #scheduleBacklog(): void {
    if (!this.#hasBacklog || this.#isScheduled || this.#isClosing || this.#isHeld) return;
    this.#isScheduled = true;
    this.#shard.serveLater(this);
  }

  #endSoon(): void {
    this.#deadlineMs = Math.min(this.#deadlineMs, this.nowMs + ENDING_MS);
    this.#reschedule();
  }

  #reschedule(): void {
    if (!this.#isClosing) this.#shard.schedule(this, Math.min(this.#deadlineMs, this.#wakeAtMs));
  }

  #stop(): void {
    this.#shard.schedule(this, NEVER);
    this.#state = 'closing';
    this.connection.phase = 'closing';
    this.login.abandon();
  }

  #finish(): void {
    if (this.#state === 'closed') return;
    this.#stop();
    this.#wire?.onClosed();
    this.#kept.takeUntil(this.#kept.to);
    this.#countKept();
    this.unreserve(this.#reservedBytes);
    this.#state = 'closed';
    this.#shard.forget(this);
  }
}
