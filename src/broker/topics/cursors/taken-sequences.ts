import { assert } from '../../../base/assert.js';
import type { Sequence } from '../../../journal/ports.js';

const HEAD_MAX = 256;
/* Most cursors of a fleet have nothing in flight. They share these arrays, which stay empty. */
const NO_SEQUENCES: Sequence[] = [];
const NO_FLAGS: boolean[] = [];
const NO_STRETCHES: SettledStretch[] = [];
/** Once this many sequences are taken, the settled ones are stored as stretches. */
const SINGLE_MAX = 1024;
/** Beyond this many stretches no loss is marked, so it may be counted again. */
const STRETCHES_MAX = 1024;

/** From `first` to `last` each record is settled, or does not concern the session; `count` of them do. See also counted-losses.ts. */
export type SettledStretch = readonly [first: Sequence, last: Sequence, count: number];

/**
 * The records of one log group that a session has taken from its floor on, and which of them are settled. See group-cursor.ts for a drawing.
 * Wherever a method takes `next`, that is the position of the cursor.
 */
export class TakenSequences {
  #sequences: Sequence[] = NO_SEQUENCES;
  #isSettled: boolean[] = NO_FLAGS;
  #head = 0;
  #singleMax = SINGLE_MAX;
  /** Rising, and apart from `sequences`: behind a message that is not settled for long there may be any number. */
  #stretches: SettledStretch[] = NO_STRETCHES;

  /** Everything below is settled. */
  floor(next: Sequence): Sequence {
    return this.#head < this.#sequences.length ? Math.min(this.#sequences[this.#head], next) : next;
  }

  /** Taken and not known to be settled in order. */
  get length(): number {
    return this.#sequences.length - this.#head;
  }

  has(sequence: Sequence): boolean {
    if (this.#placeOf(sequence) >= 0) return true;
    return this.skipStretches(sequence) > sequence;
  }

  /** Beside what `forEach` visits. */
  get stretches(): readonly SettledStretch[] {
    return this.#stretches;
  }

  /** Those of another shard or process; for a new cursor only. */
  restoreStretches(stretches: readonly SettledStretch[]): void {
    this.#stretches = [...stretches];
  }

  /** How many are taken from there on; rather too many than too few. */
  countFrom(sequence: Sequence): number {
    let count = this.#sequences.length - this.#placeAfter(sequence - 1);
    for (const [, last, settled] of this.#stretches) if (last >= sequence) count += settled;
    return count;
  }

  /** Returns the single sequences from `from` to before `to`. */
  between(from: Sequence, to: Sequence): Sequence[] {
    return this.#sequences.slice(this.#placeAfter(from - 1), this.#placeAfter(to - 1));
  }

  /** Counts the sequences from `from` to before `to` that stand for counted losses. */
  countMarks(from: Sequence, to: Sequence): number {
    let marks = 0;
    for (const [first, last, count] of this.#stretchesIn(from, to))
      if (count === 0) marks += Math.min(last + 1, to) - Math.max(first, from);
    return marks;
  }

  /** Marks the sequences from `from` to before `to` as counted losses. No single sequence may lie among them. */
  mark(from: Sequence, to: Sequence): void {
    if (from >= to) return;
    // Marks that touch are joined.
    const joined = this.#stretchesIn(from - 1, to + 1).filter(([first, last, count]) => count === 0 || (last >= from && first < to));
    if (joined.some(([, , count]) => count > 0) || (joined.length === 0 && this.#stretches.length >= STRETCHES_MAX)) return;
    const first = Math.min(from, joined[0]?.[0] ?? from);
    const last = Math.max(to - 1, joined.at(-1)?.[1] ?? 0);
    if (this.#stretches === NO_STRETCHES) this.#stretches = [];
    this.#stretches.splice(this.#stretchFrom(first), joined.length, [first, last, 0]);
  }

  /** Returns the first sequence from `next` on that is in no stretch. */
  skipStretches(next: Sequence): Sequence {
    const stretches = this.#stretches;
    let after = next;
    for (let at = this.#stretchFrom(next); at < stretches.length && stretches[at][0] <= after; at += 1) after = stretches[at][1] + 1;
    return after;
  }

  settle(sequence: Sequence, next: Sequence): void {
    const at = this.#sequences[this.#head] === sequence ? this.#head : this.#placeOf(sequence);
    if (at < 0) return;
    this.#isSettled[at] = true;
    this.raiseFloor(next);
  }

  /** @returns false if the sequence was not taken, or is settled. */
  remove(sequence: Sequence): boolean {
    const at = this.#placeOf(sequence);
    if (at < 0 || this.#isSettled[at]) return false;
    this.#sequences.splice(at, 1);
    this.#isSettled.splice(at, 1);
    return true;
  }

  /** Taken sequences from the floor on, and whether they are settled. */
  forEach(visit: (sequence: Sequence, isSettled: boolean) => void): void {
    for (let i = this.#head; i < this.#sequences.length; i += 1) visit(this.#sequences[i], this.#isSettled[i]);
  }

  insert(sequence: Sequence, isSettled: boolean, next: Sequence): void {
    if (this.#sequences === NO_SEQUENCES) {
      this.#sequences = [sequence];
      this.#isSettled = [isSettled];
      return;
    }
    const last = this.#sequences.length - 1;
    if (last < this.#head || sequence > this.#sequences[last]) {
      this.#sequences.push(sequence);
      this.#isSettled.push(isSettled);
      if (this.length > this.#singleMax) this.#joinSettled(next);
      return;
    }
    const at = this.#placeAfter(sequence);
    assert(at <= this.#head || this.#sequences[at - 1] !== sequence, 'a record is taken once');
    this.#sequences.splice(at, 0, sequence);
    this.#isSettled.splice(at, 0, isSettled);
  }

  /** Single sequences that are settled become stretches, as far as everything between them is below `next`. */
  #joinSettled(next: Sequence): void {
    const sequences: Sequence[] = [];
    const isSettled: boolean[] = [];
    const stretches: SettledStretch[] = [];
    let isOpen = false;
    const add = ([first, last, count]: SettledStretch): void => {
      const before = stretches.at(-1);
      // Marks of losses stay apart, because their length is their number.
      if (isOpen && count > 0 && before !== undefined && first <= next)
        stretches[stretches.length - 1] = [before[0], last, before[2] + count];
      else stretches.push([first, last, count]);
      isOpen = count > 0;
    };
    const known = this.#stretches;
    let at = 0;
    for (let i = this.#head; i < this.#sequences.length; i += 1) {
      const sequence = this.#sequences[i];
      for (; at < known.length && known[at][0] < sequence; at += 1) add(known[at]);
      if (this.#isSettled[i] && sequence < next) add([sequence, sequence, 1]);
      else {
        sequences.push(sequence);
        isSettled.push(this.#isSettled[i]);
        isOpen = false;
      }
    }
    for (; at < known.length; at += 1) add(known[at]);
    this.#sequences = sequences;
    this.#isSettled = isSettled;
    this.#head = 0;
    this.#stretches = stretches;
    this.#singleMax = Math.max(SINGLE_MAX, sequences.length * 2);
  }

  raiseFloor(next: Sequence): void {
    while (this.#head < this.#sequences.length && this.#isSettled[this.#head] && this.#sequences[this.#head] < next) this.#head += 1;
    if (this.#head === this.#sequences.length) {
      this.#sequences = NO_SEQUENCES;
      this.#isSettled = NO_FLAGS;
      this.#head = 0;
    } else if (this.#head > HEAD_MAX && this.#head * 2 > this.#sequences.length) {
      this.#sequences = this.#sequences.slice(this.#head);
      this.#isSettled = this.#isSettled.slice(this.#head);
      this.#head = 0;
    }
    while (this.#stretches.length > 0 && this.#stretches[0][1] < this.floor(next)) this.#stretches.shift();
  }

  /** Returns the stretches that have a sequence from `from` to before `to`. */
  #stretchesIn(from: Sequence, to: Sequence): SettledStretch[] {
    const start = this.#stretchFrom(from);
    let end = start;
    while (from < to && end < this.#stretches.length && this.#stretches[end][0] < to) end += 1;
    return this.#stretches.slice(start, end);
  }

  /** Returns the place of the first stretch that does not end before the sequence. */
  #stretchFrom(sequence: Sequence): number {
    let low = 0;
    let high = this.#stretches.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#stretches[middle][1] < sequence) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** First place whose sequence is above. */
  #placeAfter(sequence: Sequence): number {
    let low = this.#head;
    let high = this.#sequences.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#sequences[middle] <= sequence) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #placeOf(sequence: Sequence): number {
    const at = this.#placeAfter(sequence) - 1;
    return at >= this.#head && this.#sequences[at] === sequence ? at : -1;
  }
}
