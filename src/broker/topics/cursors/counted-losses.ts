import type { Sequence } from '../../../journal/ports.js';

/** Records that the log has lost directly before the sequence `end`. */
export type Gap = readonly [end: Sequence, count: number];

/**
 * Takes the records out of the gaps that the session has had from the log before: they are delivered, in flight or counted.
 * @param found the sequences that the read has returned, rising.
 * @param taken the sequences that the session has had, rising.
 */
export function withoutTaken(gaps: readonly Gap[], found: Float64Array, taken: readonly Sequence[]): Gap[] {
  const isFound = new Set(found);
  const rest: Gap[] = [];
  let at = 0;
  for (const [end, count] of gaps.toSorted(([left], [right]) => left - right)) {
    let own = 0;
    for (; at < taken.length && taken[at] < end; at += 1) own = isFound.has(taken[at]) ? 0 : own + 1;
    if (count > own) rest.push([end, count - own]);
  }
  return rest;
}

/** The losses that one cursor has counted. A session that gives messages back reads that part of the log again, and must not count them twice. */
export class CountedLosses {
  #gaps: readonly Gap[] = [];
  /** The counted losses that the log will report again. */
  #credit = 0;

  /**
   * Takes the gaps of a read that began at `from`.
   * @param floor the cursor never goes back below it.
   * @returns the losses that are new.
   */
  take(gaps: readonly Gap[], from: Sequence, floor: Sequence): number {
    for (const [end, count] of this.#gaps) if (end > from) this.#credit += count;
    this.#gaps = [...this.#gaps.filter(([end]) => end > floor && end <= from), ...gaps];
    const reported = gaps.reduce((sum, [, count]) => sum + count, 0);
    const known = Math.min(this.#credit, reported);
    this.#credit -= known;
    return reported - known;
  }
}
