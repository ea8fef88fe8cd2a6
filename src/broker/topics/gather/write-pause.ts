import type { Clock } from '../../../base/clock.js';
import { COUNTER } from '../../../transport/ports.js';

export interface PauseRules {
  /** A turn with fewer joinable writes causes no pause. */
  readonly socketsMin: number;
  /** The least time that a write is taken to cost, where a turn is not timed or takes no time. */
  readonly writeMsMin: number;
}

export const PAUSE_RULES: PauseRules = { socketsMin: 16, writeMsMin: 0.004 };

/** The length of a pause, as a multiple of the writes before it. Each write also causes the read of an acknowledgement. */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 40;

/**
 * A write costs the kernel about the same for one message as for fifty. So after a turn that wrote to many sockets, the next messages wait
 * and leave together. The pause follows the real duration of that turn, so it grows with TLS, and when the machine is short of cores.
 *
 * A pause would only add latency in two cases. Sockets that get a single message now and then do not count. And the pause lapses if no run
 * comes for as long as the writes took, because the shard is then idle more than half of the time.
 */
export class WritePause {
  /** Whether the pause lasted when this turn began. */
  isOn = false;
  readonly #clock: Clock;
  readonly #counters: Float64Array;
  readonly #rules: PauseRules;
  #untilMs = 0;
  /** The pause lapses at this time unless a run has come. It is infinite once one has. */
  #lapsesMs = 0;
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
    this.isOn &&= this.#clock.monotonicMs() < Math.min(this.#untilMs, this.#lapsesMs);
  }

  /** A run has come for the receivers of this shard. */
  onRun(): void {
    if (this.isOn) this.#lapsesMs = Number.POSITIVE_INFINITY;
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
    const sockets = this.#counters[COUNTER.joinableWrites] - this.#writesSeen;
    this.#writesSeen += sockets;
    this.#beganMs = -1;
    if (beganMs < 0 || sockets < socketsMin) return;
    const costMs = Math.max(endedMs - beganMs, sockets * writeMsMin);
    this.#untilMs = beganMs + costMs + Math.min(PAUSE_FACTOR * costMs, PAUSE_MS_MAX);
    this.#lapsesMs = beganMs + 2 * costMs;
    this.isOn = true;
  }
}
