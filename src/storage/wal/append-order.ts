import { refusedBefore, type SegmentEntry, type SegmentId } from '../ports.js';

/** Where a long commit stands among all that is appended to the lane. */
export interface Order {
  /** Of the write-ahead log: nobody else knows it. */
  readonly salt: number;
  /** Counts every append, short or long. */
  readonly position: number;
  /** All up to this one were answered before it was written. */
  readonly answered: number;
}

type Written = (error: unknown) => void;

/** A commit that is written beside the write-ahead log, and says itself where it stands. */
export interface LongCommit {
  /** Writes and flushes it. */
  write(order: Order, done: Written): void;
  /** No start finds it any more. */
  erase(done: Written): void;
  /** What stands for its entries in the segment, once it is written. */
  readonly places: readonly SegmentEntry[];
}

interface Long {
  readonly segment: SegmentId;
  readonly position: number;
  readonly commit: LongCommit;
  readonly done: Written;
  /** Null: it is on the disk. */
  outcome: unknown;
  state: 'waiting' | 'under way' | 'written' | 'gone';
}

/*
  The order of all appends to a lane, of which long ones are written several at a time, and beside the write-ahead log.

    position    5 short    6 long    7 long    8 short        6 says: all up to 4 were answered. 5 and 6 have to be there, or 7 does not count.

  Whoever reads them after a crash takes them up to the first that is not there: answers go out in order, so nobody was told of what follows it.
  An append that is refused takes those behind it along: what was written of them is erased before anybody hears of it. Its position stays
  empty, so a later long commit must say that the position was answered. It therefore waits for the appends before that position.
*/
export class AppendOrder {
  readonly #salt: number;
  #last: number;
  /** Positions that have no answer yet, in order. */
  readonly #open = new Set<number>();
  readonly #longs: Long[] = [];
  /** The first of the refusals that go on now. */
  #refused = Number.POSITIVE_INFINITY;
  /** The log is as a start would have to find it: it has a salt, and no frame that was refused. */
  #isReady = true;
  #fault: Error | null = null;

  constructor(salt: number, last: number) {
    this.#salt = salt;
    this.#last = last;
  }

  /** Before anything is appended. */
  goOnFrom(position: number): void {
    this.#last = Math.max(this.#last, position);
  }

  /** @returns its position. */
  begin(): number {
    this.#last += 1;
    this.#open.add(this.#last);
    return this.#last;
  }

  /** Before its answer is given. */
  end(position: number, isRefused: boolean): void {
    this.#open.delete(position);
    if (!isRefused) return;
    const first = Math.min(this.#refused, position);
    this.#refused = [...this.#open].some((open) => open > first) ? first : Number.POSITIVE_INFINITY;
  }

  /** Why it must not be kept; null if it may. */
  refusalOf(position: number): Error | null {
    return this.#fault ?? (position > this.#refused ? refusedBefore() : null);
  }

  /** @param done in order, and later in any case. */
  write(segment: SegmentId, position: number, commit: LongCommit, done: Written): void {
    this.#longs.push({ segment, position, commit, done, outcome: null, state: 'waiting' });
    this.#beginWaiting(); // Answers to others come later: who appends is in the middle of something.
  }

  /** No long commit begins until `ready`. */
  hold(): void {
    this.#isReady = false;
    this.#fault = null;
  }

  /** @param fault the log cannot be used now: nothing is written. */
  ready(fault: Error | null): void {
    this.#isReady = true;
    this.#fault = fault;
    this.advance();
  }

  /** Answers those whose turn it is, and begins those that may. Not while anything is appended. */
  advance(): void {
    for (let first = this.#longs.at(0); first !== undefined && this.#isNext(first); first = this.#longs.at(0)) {
      if (first.state === 'written' && !this.#isKept(first)) return;
      this.#longs.shift();
      this.end(first.position, first.outcome !== null);
      first.done(first.outcome);
    }
    this.#beginWaiting();
  }

  #beginWaiting(): void {
    if (!this.#isReady) return;
    for (const long of this.#longs) {
      if (long.segment !== this.#longs[0].segment) return; // One segment has to be enough to tell whether all are there: another may soon be sealed and gone.
      if (long.state !== 'waiting') continue;
      if (this.#mayFollowGap(long)) return;
      this.#begin(long);
    }
  }

  /** Whether a refused append may lie between the first unanswered append and this commit. Then fewer positions are open than were given out. */
  #mayFollowGap({ position }: Long): boolean {
    const [first] = this.#open;
    return position > first && this.#open.size <= this.#last - first;
  }

  #isNext({ position, state }: Long): boolean {
    const [first] = this.#open;
    return (state === 'written' || state === 'gone') && first === position;
  }

  #begin(long: Long): void {
    const { position, commit } = long;
    long.outcome = this.refusalOf(position);
    if (long.outcome !== null) {
      long.state = 'gone';
      queueMicrotask(() => this.advance());
      return;
    }
    const [first] = this.#open;
    long.state = 'under way';
    commit.write({ salt: this.#salt, position, answered: first - 1 }, (error) => {
      long.outcome = error;
      long.state = 'written';
      this.advance();
    });
  }

  /** Whether it stays. If not it is erased, and until then nobody is answered. */
  #isKept(long: Long): boolean {
    const refusal = long.outcome ?? this.refusalOf(long.position);
    if (refusal === null) return true;
    long.state = 'under way';
    long.commit.erase((error) => {
      long.outcome = error === null ? refusal : new Error('a long commit that was refused could not be erased', { cause: error });
      long.state = 'gone';
      this.advance();
    });
    return false;
  }
}
