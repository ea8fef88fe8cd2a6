import type { Sequence } from '../../../journal/ports.js';

/** This bounds the linear search for a range. The cursor holds further records one by one. */
const RANGES_MAX = 64;

interface HeldRange {
  first: Sequence;
  end: Sequence;
  readonly consumer: number;
}

/**
 * Ranges of records that members hold, by rising sequence. The cursor still counts these records as unread, so a range that is handed out
 * and acknowledged in order never costs it anything for each record. Whatever else happens to one of them, `drain` comes first.
 */
export class HeldRanges {
  /** The number of records in all ranges. */
  count = 0;
  readonly #ranges: HeldRange[] = [];

  /** The sequence behind the last range, or 0. Every record below it that the cursor counts as unread is in a range. */
  get end(): Sequence {
    const ranges = this.#ranges;
    return ranges.length === 0 ? 0 : ranges[ranges.length - 1].end;
  }

  /** Adds the first unread record from `end` on. @returns false if there is no room for another range. */
  add(sequence: Sequence, consumer: number): boolean {
    const ranges = this.#ranges;
    const last = ranges.length === 0 ? null : ranges[ranges.length - 1];
    if (last !== null && last.end === sequence && last.consumer === consumer) last.end += 1;
    else if (ranges.length < RANGES_MAX) ranges.push({ first: sequence, end: sequence + 1, consumer });
    else return false;
    this.count += 1;
    return true;
  }

  /** Removes at most `max` records from the start of the consumer's range that begins with `first`. @returns how many. */
  removeFirst(first: Sequence, max: number, consumer: number): number {
    const ranges = this.#ranges;
    let at = 0;
    while (at < ranges.length && ranges[at].first < first) at += 1;
    if (at === ranges.length || ranges[at].first !== first || ranges[at].consumer !== consumer) return 0;
    const range = ranges[at];
    const count = Math.min(max, range.end - first);
    range.first += count;
    this.count -= count;
    if (range.first === range.end) ranges.splice(at, 1);
    return count;
  }

  isHolder(consumer: number): boolean {
    return this.#ranges.some((range) => range.consumer === consumer);
  }

  /** Visits all records in order, and forgets them. */
  drain(visit: (sequence: Sequence, consumer: number) => void): void {
    this.count = 0;
    for (const { first, end, consumer } of this.#ranges.splice(0))
      for (let sequence = first; sequence < end; sequence += 1) visit(sequence, consumer);
  }
}
