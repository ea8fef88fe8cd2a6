import type { Clock } from '../../../base/clock.js';
import { COUNTER } from '../../../transport/ports.js';

export interface PauseRules {
  /** A turn that writes messages to fewer sockets causes no pause. */
  readonly socketsMin: number;
  /** The least time that a write is taken to cost, where a turn is not timed or takes no time. */
  readonly writeMsMin: number;
}

export const PAUSE_RULES: PauseRules = { socketsMin: 16, writeMsMin: 0.002 };

/** A pause is so many times as long as the writes before it. Each write also brings the read of an acknowledgement. */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 25;

/**
 * A write costs the kernel about the same for one message as for fifty. So after a turn that wrote to many sockets, the next messages wait
 * and leave together. The pause follows the real duration of that turn, so it grows with TLS, and when the machine is short of cores.
 */
export class WritePause {
  /** Whether the pause lasted when this turn began. */
  isOn = false;
  readonly #clock: Clock;
  readonly #counters: Float64Array;
  readonly #rules: PauseRules;
  #untilMs = 0;
  #writesSeen = 0;
  /** When the last turn began to deliver, or -1 if it has delivered nothing. */
  #beganMs = -1;

  constructor(clock: Clock, counters: Float64Array, rules: PauseRules) {
    this.#rules = rules;
    this.#clock = clock;
    this.#counters = counters;
  }

  get leftMs(): number {
    return this.isOn ? Math.max(0, this.#untilMs - this.#clock.monotonicMs()) : 0;
  }

  beginTurn(): void {
    this.#endWrites(this.#beganMs);
    this.isOn = this.leftMs > 0;
  }

  onDelivery(): void {
    if (this.#beganMs < 0) this.#beganMs = this.#clock.monotonicMs();
  }

  /** The transport has just written the output of this turn. */
  onWritten(): void {
    this.#endWrites(this.#clock.monotonicMs());
  }

  #endWrites(endedMs: number): void {
    const { socketsMin, writeMsMin } = this.#rules;
    const beganMs = this.#beganMs;
    const sockets = this.#counters[COUNTER.messageWrites] - this.#writesSeen;
    this.#writesSeen += sockets;
    this.#beganMs = -1;
    if (beganMs < 0 || sockets < socketsMin) return;
    const costMs = Math.max(endedMs - beganMs, sockets * writeMsMin);
    this.#untilMs = beganMs + costMs + Math.min(PAUSE_FACTOR * costMs, PAUSE_MS_MAX);
    this.isOn = true;
  }
}
