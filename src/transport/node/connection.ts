import { assert } from '../../base/assert.js';
import { type ConnectionId, type ConnectionOptions, type Framing, OUTPUT_RULES } from '../ports.js';
import type { Carrier } from './carrier.js';
import type { Download } from './download.js';
import { InputQueue } from './input-queue.js';

export const NO_SEGMENT = -1;

/**
 * connecting -> open -> closing -> closed -> (released)
 *
 * closing: our close; output is written, input thrown away. closed: the `closed` row is due or given; the number is still taken.
 */
export type Phase = 'connecting' | 'open' | 'closing' | 'closed';

/** One connection. A released number gets a new object, so nothing old can reach it. */
export class Connection {
  readonly id: ConnectionId;
  readonly framing: Framing;
  readonly isGated: boolean;
  readonly highMarkBytes: number;
  readonly lowMarkBytes: number;
  readonly outputBytesMax: number;
  readonly input: InputQueue = new InputQueue();
  carrier: Carrier | null = null;
  phase: Phase = 'open';
  frameBytesMax: number;
  /** MQTT protocol level once admitted, before that 0. */
  version = 0;

  // Input.
  /** The first frame of a gated connection has come. */
  isGateShut = false;
  isPaused = false;
  isFaulted = false;
  /** Bytes came, or a gate opened, since the cutter last looked. */
  isFresh = false;
  /** The cutter stopped before the end of the bytes because its batch was full. */
  isHeld = false;
  /** Length of the incomplete frame in front, 0 if not known yet. */
  need = 0;
  /** Whether that frame has room in the input budget. */
  grant: 'none' | 'requested' | 'granted' = 'none';
  lastTopic = -1;
  /** The peer sends no more (CLOSE_*), what it sent is still being cut; -1 while it may send. */
  endReason = -1;
  endErrno = 0;

  // Output: the segments of this turn, and what waits from earlier ones.
  firstSegment: number = NO_SEGMENT;
  lastSegment: number = NO_SEGMENT;
  /** PUBLISH frames in its segments. */
  queuedMessages = 0;
  /** When PUBLISH frames were last written, in whole milliseconds since the reactor began. */
  messagesWrittenMs: number = -OUTPUT_RULES.joinMs;
  isDirty = false;
  /** Above the high mark, not yet below the low mark. `wasCongested` is what the protocol was told. */
  isCongested = false;
  wasCongested = false;
  waitingBytes = 0;
  /** The part of `waitingBytes` that counts in the output budget, which is all but large payloads. */
  budgetedBytes = 0;
  download: Download | null = null;
  /** The output budget's tick at which output began to wait, or the peer last took some of it. */
  progressTick = 0;

  // Ending.
  closeReason = -1;
  closeErrno = 0;
  lingerMs = 0;
  /** On the clock of `performance.now()`. */
  lingerUntilMs = 0;
  isShutDown = false;

  // Rows that are due at its next turn.
  isReady = false;
  connectedRowDue = false;
  connectErrno = 0;
  closedRowDue = false;

  constructor(id: ConnectionId, options: ConnectionOptions) {
    this.id = id;
    this.framing = options.framing;
    this.isGated = options.gated;
    this.frameBytesMax = options.frameBytesMax;
    this.highMarkBytes = options.highMarkBytes;
    this.lowMarkBytes = options.lowMarkBytes;
    this.outputBytesMax = options.outputBytesMax;
  }

  get isLive(): boolean {
    return this.phase === 'open' || this.phase === 'connecting';
  }

  /** The waiting bytes that count against the marks. */
  get markedBytes(): number {
    if (this.download === null) return this.waitingBytes;
    const { length, payloadBytes, longestPayload } = this.download;
    const headroom = Math.max(0, this.outputBytesMax - this.highMarkBytes);
    return length - Math.min(payloadBytes, longestPayload + OUTPUT_RULES.burstBytes, headroom / 2);
  }

  /** Whether little waits apart from large payloads, which have their own budget. */
  get isOnlyDownloading(): boolean {
    return this.download !== null && this.download.length - this.download.payloadBytes <= OUTPUT_RULES.shortMarkBytes;
  }

  /** Whether frames may be cut. */
  get takesInput(): boolean {
    return this.phase === 'open' && !this.isPaused && !this.isFaulted && !(this.isGated && this.isGateShut);
  }

  /** Whether the cutter would find something. */
  get hasInput(): boolean {
    return this.takesInput && (this.isFresh || this.isHeld) && this.input.length > 0 && this.input.length >= this.need;
  }

  /** Whether everything that the peer sent was cut, as far as it will ever be. */
  get isDrained(): boolean {
    if (this.isFaulted || this.input.length === 0) return true;
    return this.takesInput && !this.hasInput;
  }
}

/** Gives connections their numbers: dense, the ones given back last first. */
export class ConnectionTable {
  readonly #max: number;
  readonly #connections: (Connection | null)[] = [];
  readonly #free: ConnectionId[] = [];

  constructor(max: number) {
    assert(max > 0, 'a table has room for a connection');
    this.#max = max;
  }

  /** Null for a number that nobody has: commands to it are ignored. */
  find(id: ConnectionId): Connection | null {
    return this.#connections[id] ?? null;
  }

  /** Null if the table is full. */
  take(options: ConnectionOptions): Connection | null {
    const id = this.#free.pop() ?? this.#connections.length;
    if (id >= this.#max) return null;
    const connection = new Connection(id, options);
    this.#connections[id] = connection;
    return connection;
  }

  giveBack(connection: Connection): void {
    assert(this.#connections[connection.id] === connection, 'a number is given back once');
    this.#connections[connection.id] = null;
    this.#free.push(connection.id);
  }

  /** Every connection that has a number. */
  *all(): Generator<Connection> {
    for (const connection of this.#connections) if (connection !== null) yield connection;
  }
}
