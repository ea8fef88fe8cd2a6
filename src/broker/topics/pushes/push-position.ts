import type { Sequence } from '../../../journal/ports.js';

const RANGES_FIRST = 16;

/**
 * How far one log group has been pushed to this front. The highest sequence seen would not say that: the runs of one commit are pushed in
 * the order of their arrival, whereas their sequences are given partition by partition.
 */
export class PushPosition {
  /** The front has every record below that it wanted. */
  next: Sequence;
  /** The records from `next` on were committed after this time, in milliseconds since the epoch. */
  markedAtMs: number;
  /** In a cluster, the leader's clock was at most so far behind this front's when its last mark came. */
  skewMs = 0;
  /** Pushes were lost, and the front has not caught up yet. */
  isBehind = false;
  /** The first sequence and the end of each range that has been pushed since the last mark. */
  #ranges: Float64Array = new Float64Array(2 * RANGES_FIRST);
  #filled = 0;
  /** While the front is behind, the ranges are sorted, and those before this place are below `next`. */
  #passed = 0;

  constructor(next: Sequence, markedAtMs: number) {
    this.next = next;
    this.markedAtMs = markedAtMs;
  }

  /** Notes a pushed run. This is on the hot path. */
  note(sequence: Sequence, count: number): void {
    const filled = this.#filled;
    if (filled > 0 && this.#ranges[filled - 1] === sequence) {
      this.#ranges[filled - 1] = sequence + count;
      return;
    }
    if (filled === this.#ranges.length) {
      const grown = new Float64Array(2 * filled);
      grown.set(this.#ranges);
      this.#ranges = grown;
    }
    this.#ranges[filled] = sequence;
    this.#ranges[filled + 1] = sequence + count;
    this.#filled = filled + 2;
  }

  /** The front has everything below `next`, and nothing from there on. */
  mark(next: Sequence, atMs: number): void {
    this.next = next;
    this.markedAtMs = atMs;
    this.#filled = 0;
    this.#passed = 0;
  }

  /** From now on the records are taken from the log, in the order of their sequences. */
  fallBehind(): void {
    if (this.isBehind) return;
    this.isBehind = true;
    // Ranges do not overlap, so their bounds can be sorted as plain numbers.
    this.#ranges.subarray(0, this.#filled).sort();
    this.passTo(this.next);
  }

  /** Moves on to a sequence, and beyond the pushed ranges that adjoin it. Only while the front is behind. */
  passTo(sequence: Sequence): void {
    this.next = Math.max(this.next, sequence);
    for (; this.#passed < this.#filled && this.#ranges[this.#passed] <= this.next; this.#passed += 2)
      this.next = Math.max(this.next, this.#ranges[this.#passed + 1]);
  }

  /** Moves on past a record from the log. @returns false if it had been pushed. */
  take(sequence: Sequence): boolean {
    this.passTo(sequence);
    if (this.next > sequence) return false;
    this.passTo(sequence + 1);
    return true;
  }
}
