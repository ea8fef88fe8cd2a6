import type { Task, Wait } from '../../base/task.js';
import { isBusy } from '../../storage/ports.js';
import type { Sequence } from '../ports.js';

/** The cost of one step, in entries of an index. Other work is converted to that unit. */
const STEP_COST = 16_384;
export const COST = { index: 4, read: 256, row: 64 } as const;
const PAGE_SEQUENCES = 4096;
const page = new Float64Array(PAGE_SEQUENCES);

/** Divides the keeper's work into steps of about a millisecond. */
export class Pace {
  readonly #untilReadable: Wait;
  #cost = 0;

  constructor(untilReadable: Wait) {
    this.#untilReadable = untilReadable;
  }

  /** @returns whether the caller should yield now. */
  spends(cost: number): boolean {
    this.#cost += cost;
    if (this.#cost < STEP_COST) return false;
    this.#cost = 0;
    return true;
  }

  /** Repeats a read until the store is no longer busy. */
  *whenRead<Result>(read: () => Result): Task<Result> {
    for (;;) {
      try {
        return read();
      } catch (error) {
        if (!isBusy(error)) throw error;
      }
      yield this.#untilReadable;
    }
  }
}

/** Visits the entries of an index from `from` to before `to`. @param cost what one visit costs. */
export function* eachEntry(
  index: { read(from: Sequence, into: Float64Array): number },
  [from, to]: readonly [Sequence, Sequence],
  pace: Pace,
  cost: number,
  visit: (sequence: Sequence) => void,
): Task {
  // Most indexes have a few entries, and a long read would go on through all their segments.
  for (let next = from, length = 16; next < to; length = Math.min(PAGE_SEQUENCES, length * 4)) {
    const count = yield* pace.whenRead(() => index.read(next, page.subarray(0, length)));
    for (let at = 0; at < count && page[at] < to; at += 1) visit(page[at]);
    next = count < length ? to : page[count - 1] + 1;
    if (pace.spends(COST.read + count * cost)) yield;
  }
}
