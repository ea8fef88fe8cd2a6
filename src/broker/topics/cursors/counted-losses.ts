import type { Sequence } from '../../../journal/ports.js';

/** Records that the log has lost directly before the sequence `end`. */
export type Gap = readonly [end: Sequence, count: number];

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
