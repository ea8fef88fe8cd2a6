import type { Clock } from '../../../base/clock.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import type { GroupRequests } from '../../core/peers/ports.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { countLeftovers } from './leftovers.js';

/** After this time, a count that still waits for the remote store no longer delays the next call of `whenCounted`. */
export const WAIT_MS_MAX = 20_000;

interface CountingFront {
  readonly peers: GroupRequests;
  readonly counts: Float64Array;
  readonly clock: Clock;
}

/** The counts that began between two calls of `whenCounted`. */
interface Period {
  open: number;
  done: () => void;
  /** The deadline of the period's open counts, in monotonic time. */
  overdueMs: number;
}

/** Counts the messages that still waited in the logs when sessions of this front ended. */
export class LeftoverCounts {
  readonly #context: CountingFront;
  /** The oldest period comes first, and new counts join the last one. */
  readonly #periods: Period[] = [newPeriod()];

  constructor(context: CountingFront) {
    this.#context = context;
  }

  get isIdle(): boolean {
    return this.#periods.every(({ open }) => open === 0);
  }

  /** The session ends in this turn. */
  add(durable: DurableSession): void {
    const period = this.#periods[this.#periods.length - 1];
    period.open += 1;
    countLeftovers(this.#context, durable, ({ waiting, lost }) => {
      this.#context.counts[DROP.sessionEnded] += waiting;
      this.#context.counts[DROP.retention] += lost;
      period.open -= 1;
      this.#advance();
    });
  }

  /** Calls back when the leaders have answered for all sessions that have ended so far. Later sessions do not delay the call. */
  whenCounted(done: () => void): void {
    const period = this.#periods[this.#periods.length - 1];
    period.done = done;
    period.overdueMs = this.#context.clock.monotonicMs() + WAIT_MS_MAX;
    this.#periods.push(newPeriod());
    this.#advance();
  }

  #advance(): void {
    const periods = this.#periods;
    while (periods.length > 1 && (periods[0].open === 0 || periods[0].overdueMs <= this.#context.clock.monotonicMs()))
      periods.shift()?.done();
  }
}

function newPeriod(): Period {
  return { open: 0, done: () => {}, overdueMs: Number.POSITIVE_INFINITY };
}
