import { DROP } from '../../../telemetry/metrics/drops.js';
import type { ShardContext } from '../context.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { countLeftovers } from './leftovers.js';

/** The counts that began between two calls of `whenCounted`. */
interface Period {
  open: number;
  done: () => void;
}

/** Counts the messages that still waited in the logs when sessions of this front ended. */
export class LeftoverCounts {
  readonly #context: ShardContext;
  /** The oldest period comes first, and new counts join the last one. */
  readonly #periods: Period[] = [{ open: 0, done: () => {} }];

  constructor(context: ShardContext) {
    this.#context = context;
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
    this.#periods[this.#periods.length - 1].done = done;
    this.#periods.push({ open: 0, done: () => {} });
    this.#advance();
  }

  #advance(): void {
    while (this.#periods.length > 1 && this.#periods[0].open === 0) this.#periods.shift()?.done();
  }
}
