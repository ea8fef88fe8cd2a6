import type { Front } from '../../core/peers/ports.js';
import type { Given } from './given.js';
import type { SessionName } from './offers.js';

/** The messages that a member may hold before it has acknowledged any, if its window allows them. */
export const BASE_WINDOW = 256;
/** The most bytes that a member may hold beyond the base window. */
const EXTRA_BYTES_MAX = 2 * 1024 * 1024;
/** An acknowledgement raises the member's limit during its own period and the next one. */
const PERIOD_MS = 250;
/** A member that holds messages and has acknowledged none for this long is silent. */
const SILENCE_MS = 5000;
/** A message that waits at a member takes at least this much memory. */
const MESSAGE_BYTES_MIN = 128;

/** A member of a shared subscription as the owner of its queue sees it. */
export class QueueMember {
  /** The cursor's number of the consumer, on this shard. */
  readonly consumer: number;
  readonly front: Front;
  /** The number that the member's front gave it. */
  readonly number: number;
  /** Null if its session ends with its connection. */
  readonly session: SessionName | null;
  readonly qos: 0 | 1 | 2;
  readonly hash: number;
  /** Messages it may have in hand; 0: it is away. */
  window: number;
  /** Its place among the members of its front, or -1 if that is not known (member-seats.ts). */
  seat = -1;
  inHand = 0;
  /** The member holds messages and has stopped acknowledging them. `age` updates this flag. */
  isSilent = false;
  /** It has left, or its front died: it gets nothing any more, and what it has is settled or released one day. */
  isGone = false;
  /** Batches that wait for a commit: what follows waits behind them. */
  heldBatches = 0;
  /** The batch of messages that the member gets in this turn. */
  given: Given | null = null;
  #period = 0;
  #acknowledged = 0;
  #acknowledgedBefore = 0;
  #activeAtMs = 0;
  /** The largest frame since the member last held less than the base window. */
  #frameBytesMax = 1;

  constructor(consumer: number, front: Front, number: number, session: SessionName | null, qos: 0 | 1 | 2, hash: number, window: number) {
    this.consumer = consumer;
    this.front = front;
    this.number = number;
    this.session = session;
    this.qos = qos;
    this.hash = hash;
    this.window = window;
  }

  get isDurable(): boolean {
    return this.session !== null;
  }

  /**
   * The messages that the member may hold now. Recent acknowledgements raise it from the base window up to the whole window, so a fast
   * member keeps pace with the publishers, and a slow one does not hoard work that others could do.
   */
  get limit(): number {
    const extraMax = Math.floor(EXTRA_BYTES_MAX / this.#frameBytesMax);
    return Math.min(this.window, BASE_WINDOW + Math.min(this.#acknowledged + this.#acknowledgedBefore, extraMax));
  }

  /** How many messages like those that it holds fit into this much memory. */
  fitting(bytes: number): number {
    return Math.floor(bytes / Math.max(this.#frameBytesMax, MESSAGE_BYTES_MIN));
  }

  onDelivered(frameBytes: number): void {
    this.#frameBytesMax = this.inHand < BASE_WINDOW ? frameBytes : Math.max(this.#frameBytesMax, frameBytes);
    this.inHand += 1;
  }

  onAcknowledged(count: number, nowMs: number): void {
    if (count > 0) this.#activeAtMs = nowMs;
    this.age(nowMs);
    this.#acknowledged += count;
  }

  /** Forgets the acknowledgements that are no longer recent. */
  age(nowMs: number): void {
    if (this.inHand === 0) this.#activeAtMs = nowMs;
    this.isSilent = nowMs - this.#activeAtMs >= SILENCE_MS;
    const period = Math.floor(nowMs / PERIOD_MS);
    if (period === this.#period) return;
    this.#acknowledgedBefore = period === this.#period + 1 ? this.#acknowledged : 0;
    this.#acknowledged = 0;
    this.#period = period;
  }
}
