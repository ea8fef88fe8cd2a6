import { assert } from '../base/assert.js';
import { LOGIN_INPUT_SHARE } from '../base/before-login.js';
import {
  type BufferBudgets,
  COUNTER,
  type ConnectionId,
  type InputAccount,
  type OversizeLock,
  TRAFFIC,
  TRAFFIC_CELLS,
  type Transport,
} from './ports.js';

/*
  The memory for the input of all connections of one transport.

    first 128 KiB of a frame --> onRequest --> waits in order --> grant --> the rest is read --> onFrameEnd

  A grant reserves the whole frame, so half-read frames never wait for each other. A frame that does not fit beside others goes alone.
  Shorter frames need no grant. While a frame waits, a sender with a grant has to keep a pace that ends its frame within a minute.
  Connections that have yet to log in wait in a smaller pool of their own, so they delay no client that has logged in.
*/

/** The pace of a sender is checked after this many ticks of 100 ms. */
const WINDOW_TICKS = 100;
/** Windows for which one frame may keep others waiting. */
const WINDOWS_MAX = 6;

/** The reactor operations that the budget needs beyond the transport port. */
export interface InputGate {
  grant(connection: ConnectionId): void;
  isPaused(connection: ConnectionId): boolean;
}

/** A long frame that is being read. */
interface Grant {
  readonly bytes: number;
  /** Ticks during which other frames waited for this one. */
  blockingTicks: number;
  /** The connection's count of received bytes when the current window began. */
  windowStartBytes: number;
  /** The protocol paused the connection in this window, so the pace says nothing about the sender. */
  wasPaused: boolean;
}

export class InputBudget implements InputAccount {
  readonly #admitted: InputPool;
  readonly #beforeLogin: InputPool;
  #awaitsLogin: BufferBudgets['awaitsLogin'];

  constructor(transport: Transport, gate: InputGate) {
    this.#admitted = new InputPool(transport, gate);
    this.#beforeLogin = new InputPool(transport, gate);
  }

  get bytesMax(): number {
    return this.#admitted.bytesMax;
  }

  get isFull(): boolean {
    return this.#admitted.isFull;
  }

  resize({ inputBytes, oversizeLock, awaitsLogin }: BufferBudgets): void {
    this.#awaitsLogin = awaitsLogin;
    this.#admitted.resize(inputBytes, oversizeLock);
    // With the lock, a connection without a login could hold up the long frames of every shard.
    this.#beforeLogin.resize(inputBytes * LOGIN_INPUT_SHARE, null);
  }

  hold(bytes: number): void {
    this.#admitted.hold(bytes);
  }

  release(bytes: number): void {
    this.#admitted.release(bytes);
  }

  onRequest(connection: ConnectionId, frameBytes: number): void {
    const pool = this.#awaitsLogin?.(connection) === true ? this.#beforeLogin : this.#admitted;
    pool.onRequest(connection, frameBytes);
  }

  /** The frame was handed to the protocol, or its connection is closed. */
  onFrameEnd(connection: ConnectionId): void {
    this.#admitted.onFrameEnd(connection);
    this.#beforeLogin.onFrameEnd(connection);
  }

  onTick(): void {
    this.#admitted.onTick();
    this.#beforeLogin.onTick();
  }
}

class InputPool {
  bytesMax: number = Number.POSITIVE_INFINITY;
  readonly #transport: Transport;
  readonly #gate: InputGate;
  /** Lengths of the frames that wait, oldest first. */
  readonly #waiting = new Map<ConnectionId, number>();
  readonly #grants = new Map<ConnectionId, Grant>();
  #grantedBytes = 0;
  #heldBytes = 0;
  #lock: OversizeLock | null = null;
  #hasLock = false;
  /** Ticks until this shard takes the lock again. Other shards try once a tick, and get their turn meanwhile. */
  #lockRestTicks = 0;

  constructor(transport: Transport, gate: InputGate) {
    this.#transport = transport;
    this.#gate = gate;
  }

  /** The second condition makes a steady flow of short requests give way to a long frame. */
  get isFull(): boolean {
    return this.#grantedBytes + this.#heldBytes >= this.bytesMax || (this.#waiting.size > 0 && !this.#holdsLittle);
  }

  resize(bytesMax: number, lock: OversizeLock | null): void {
    this.bytesMax = bytesMax;
    this.#lock = lock;
    this.#grantWaiting();
  }

  hold(bytes: number): void {
    this.#heldBytes += bytes;
  }

  release(bytes: number): void {
    this.#heldBytes -= bytes;
    assert(this.#heldBytes >= 0, 'only bytes that were held are released');
    this.#grantWaiting();
  }

  onRequest(connection: ConnectionId, frameBytes: number): void {
    this.#waiting.set(connection, frameBytes);
    this.#grantWaiting();
  }

  onFrameEnd(connection: ConnectionId): void {
    this.#waiting.delete(connection);
    this.#grantedBytes -= this.#grants.get(connection)?.bytes ?? 0;
    this.#grants.delete(connection);
    this.#grantWaiting();
  }

  onTick(): void {
    if (this.#lockRestTicks > 0) this.#lockRestTicks -= 1;
    this.#grantWaiting();
    // With the lock, frames may be waiting on other shards.
    if (this.#waiting.size === 0 && !this.#hasLock) return;
    const { activity } = this.#transport;
    const now = this.#transport.now();
    // The broker makes these clients wait, so their keep-alive must not expire.
    for (const connection of this.#waiting.keys()) activity[connection] = now;
    for (const connection of [...this.#grants.keys()]) this.#checkPace(connection);
  }

  get #holdsLittle(): boolean {
    return this.#heldBytes <= this.bytesMax / 2;
  }

  #grantWaiting(): void {
    if (this.#hasLock && this.#grants.size === 0 && this.#holdsLittle) {
      this.#hasLock = false;
      this.#lockRestTicks = 2;
      this.#lock?.unlock();
    }
    if (this.#waiting.size === 0) return;
    for (const [connection, bytes] of this.#waiting) {
      if (!this.#takeRoom(bytes)) return;
      this.#waiting.delete(connection);
      this.#grants.set(connection, { bytes, blockingTicks: 0, windowStartBytes: this.#receivedBy(connection), wasPaused: false });
      this.#grantedBytes += bytes;
      this.#gate.grant(connection);
    }
  }

  #takeRoom(bytes: number): boolean {
    if (this.#grantedBytes + this.#heldBytes + bytes <= this.bytesMax) return true;
    if (this.#grants.size > 0 || !this.#holdsLittle) return false;
    if (bytes <= this.bytesMax || this.#lock === null) return true;
    this.#hasLock = this.#lockRestTicks === 0 && this.#lock.tryLock();
    return this.#hasLock;
  }

  #checkPace(connection: ConnectionId): void {
    const grant = this.#grants.get(connection);
    if (grant === undefined) return;
    grant.blockingTicks += 1;
    grant.wasPaused ||= this.#gate.isPaused(connection);
    if (grant.blockingTicks % WINDOW_TICKS !== 0) return;
    const received = this.#receivedBy(connection);
    const isSlow = !grant.wasPaused && received - grant.windowStartBytes < grant.bytes / WINDOWS_MAX;
    grant.windowStartBytes = received;
    grant.wasPaused = false;
    if (!isSlow && grant.blockingTicks < WINDOW_TICKS * WINDOWS_MAX) return;
    this.#transport.counters[COUNTER.closedForInput] += 1;
    this.#transport.commands.close(connection, 0);
  }

  #receivedBy(connection: ConnectionId): number {
    return this.#transport.traffic[connection * TRAFFIC_CELLS + TRAFFIC.bytesIn];
  }
}
