import { assert } from '../../../base/assert.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import { Arrivals } from './arrivals.js';

const HEAD_MAX = 256;
/* Most cursors of a fleet have nothing in flight. They share these arrays, which stay empty. */
const NO_SEQUENCES: Sequence[] = [];
const NO_FLAGS: boolean[] = [];
const NO_STRETCHES: SettledStretch[] = [];
/** From so many taken sequences on, those that are settled are remembered as stretches. */
const SINGLE_MAX = 1024;

/** From `first` to `last` each record is settled, or does not concern the session; `count` of them do. */
export type SettledStretch = readonly [first: Sequence, last: Sequence, count: number];

/*
  How far one session is in one group:

    settled | floor .. taken, some of them settled .. | next ...  ahead: some that are taken although those before them are not yet
             `------- sequences, rising ------------------------'

  Everything below `next` was taken or does not concern the session. While it is live, records are pushed to it as they are committed; else
  it pulls them. There is something ahead after a start, when the rows of an earlier process name it, and when messages were given back.
  From `next` to `fetched` is what was read and waits for its turn among the groups.
*/
export class GroupCursor {
  readonly group: GroupId;
  isLive = false;
  readonly arrivals: Arrivals = new Arrivals();
  /** What waited when the client came back is below: the limits of the queue are about that. */
  waitedBelow: Sequence = 0;
  #fetched: Sequence;
  #next: Sequence;
  #sequences: Sequence[] = NO_SEQUENCES;
  #isSettled: boolean[] = NO_FLAGS;
  #head = 0;
  #singleMax = SINGLE_MAX;
  /** Rising, and apart from `sequences`: behind a message that is not settled for long there may be any number. */
  #stretches: SettledStretch[] = NO_STRETCHES;

  constructor(group: GroupId, next: Sequence) {
    this.group = group;
    this.#next = next;
    this.#fetched = next;
  }

  get next(): Sequence {
    return this.#next;
  }

  /** From here on the log is asked next. */
  get fetched(): Sequence {
    return Math.max(this.#fetched, this.#next);
  }

  /** Everything below was read: what is for the session is in `arrivals`, or was taken. */
  fetchedTo(next: Sequence): void {
    this.#fetched = Math.max(this.#fetched, next);
  }

  /** What was read and not taken is read again. */
  forgetArrivals(): void {
    this.arrivals.clear();
    this.#fetched = this.#next;
  }

  /** Everything below is settled. */
  get floor(): Sequence {
    return this.#head < this.#sequences.length ? Math.min(this.#sequences[this.#head], this.#next) : this.#next;
  }

  /** Taken and not known to be settled in order. */
  get length(): number {
    return this.#sequences.length - this.#head;
  }

  has(sequence: Sequence): boolean {
    if (this.#placeOf(sequence) >= 0) return true;
    return this.#stretches.length > 0 && this.#stretches.some(([first, last]) => first <= sequence && sequence <= last);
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

  /** The session has it, or is about to: the next one, or one that was given back. */
  take(sequence: Sequence): void {
    this.#insert(sequence, false);
    this.passTo(sequence + 1);
  }

  /** The session has it from earlier, and not all of those before it. */
  takeAhead(sequence: Sequence, isSettled: boolean): void {
    this.#insert(sequence, isSettled);
  }

  /** What is below does not concern the session, as far as it was not taken. */
  passTo(next: Sequence): void {
    if (next <= this.#next) return;
    this.#next = next;
    if (this.#stretches.length > 0)
      for (const [first, last] of this.#stretches) if (first <= this.#next && this.#next <= last) this.#next = last + 1;
    this.#raiseFloor();
  }

  /** The client has it, or it need not be sent. */
  settle(sequence: Sequence): void {
    const at = this.#sequences[this.#head] === sequence ? this.#head : this.#placeOf(sequence);
    if (at < 0) return;
    this.#isSettled[at] = true;
    this.#raiseFloor();
  }

  /** The client has none of these after all: they are taken again later. */
  giveBack(sequence: Sequence): void {
    const at = this.#placeOf(sequence);
    if (at < 0 || this.#isSettled[at]) return;
    this.#sequences.splice(at, 1);
    this.#isSettled.splice(at, 1);
    if (sequence < this.#next) this.#next = sequence;
    this.forgetArrivals();
    this.isLive = false;
  }

  /** Taken sequences from the floor on, and whether they are settled. */
  forEach(visit: (sequence: Sequence, isSettled: boolean) => void): void {
    for (let i = this.#head; i < this.#sequences.length; i += 1) visit(this.#sequences[i], this.#isSettled[i]);
  }

  #insert(sequence: Sequence, isSettled: boolean): void {
    if (this.#sequences === NO_SEQUENCES) {
      this.#sequences = [sequence];
      this.#isSettled = [isSettled];
      return;
    }
    const last = this.#sequences.length - 1;
    if (last < this.#head || sequence > this.#sequences[last]) {
      this.#sequences.push(sequence);
      this.#isSettled.push(isSettled);
      if (this.length > this.#singleMax) this.#joinSettled();
      return;
    }
    const at = this.#placeAfter(sequence);
    assert(at <= this.#head || this.#sequences[at - 1] !== sequence, 'a record is taken once');
    this.#sequences.splice(at, 0, sequence);
    this.#isSettled.splice(at, 0, isSettled);
  }

  /** Single sequences that are settled become stretches, as far as everything between them is below `next`. */
  #joinSettled(): void {
    const sequences: Sequence[] = [];
    const isSettled: boolean[] = [];
    const stretches: SettledStretch[] = [];
    let isOpen = false;
    const add = ([first, last, count]: SettledStretch): void => {
      const before = stretches.at(-1);
      if (isOpen && before !== undefined && first <= this.#next) stretches[stretches.length - 1] = [before[0], last, before[2] + count];
      else stretches.push([first, last, count]);
      isOpen = true;
    };
    const known = this.#stretches;
    let at = 0;
    for (let i = this.#head; i < this.#sequences.length; i += 1) {
      const sequence = this.#sequences[i];
      for (; at < known.length && known[at][0] < sequence; at += 1) add(known[at]);
      if (this.#isSettled[i] && sequence < this.#next) add([sequence, sequence, 1]);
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

  #raiseFloor(): void {
    while (this.#head < this.#sequences.length && this.#isSettled[this.#head] && this.#sequences[this.#head] < this.#next) this.#head += 1;
    if (this.#head === this.#sequences.length) {
      this.#sequences = NO_SEQUENCES;
      this.#isSettled = NO_FLAGS;
      this.#head = 0;
    } else if (this.#head > HEAD_MAX && this.#head * 2 > this.#sequences.length) {
      this.#sequences = this.#sequences.slice(this.#head);
      this.#isSettled = this.#isSettled.slice(this.#head);
      this.#head = 0;
    }
    while (this.#stretches.length > 0 && this.#stretches[0][1] < this.floor) this.#stretches.shift();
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
