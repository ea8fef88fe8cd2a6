import { assert } from '../../base/assert.js';
import type { Acknowledgements } from './acknowledgements.js';
import { NEVER, type Taken } from './cursor-options.js';
import type { Ledger } from './ledger.js';
import { PHASE } from './record-slab.js';

/** The unread records of a cursor, for a caller that reads a whole range first and then chooses the consumer of each record. */
export class UnreadRecords {
  readonly #ledger: Ledger;
  readonly #acknowledgements: Acknowledgements;

  constructor(ledger: Ledger, acknowledgements: Acknowledgements) {
    this.#ledger = ledger;
    this.#acknowledgements = acknowledgements;
  }

  /** Tells whether released records wait. They come before unread ones, and only the cursor's `take` finds them. */
  get hasReleased(): boolean {
    return this.#ledger.again.length > 0;
  }

  /**
   * Lists the next unread records without taking them: at most `max`, and no more than can be held.
   * @param from is where the list begins.
   * @param reserved is the number of unread records before it, which the caller may still hold.
   * @returns how many.
   */
  list(into: Float64Array, max: number, from = 0, reserved = 0): number {
    const { settled, slab, tail } = this.#ledger;
    const room = Math.min(max, Math.min(slab.slotsMax - slab.count, this.#ledger.options.heldMax - slab.countOf(PHASE.held)) - reserved);
    let count = 0;
    for (
      let at = settled.nextUnsettled(Math.max(from, this.#ledger.nextUnread()));
      at < tail && count < room;
      at = settled.nextUnsettled(at + 1)
    ) {
      if (slab.find(at) >= 0) continue;
      into[count] = at;
      count += 1;
    }
    return count;
  }

  /** Gives a record of `list` to a consumer, without a deadline. @returns false, and does nothing, unless the record is unread. */
  hold(offset: number, consumer: number): boolean {
    const ledger = this.#ledger;
    assert(!ledger.options.hasLocks && ledger.options.priorities <= 1, 'locks and priorities need the selection of `take`');
    if (offset >= ledger.tail) return false;
    if (offset === ledger.nextUnread()) ledger.readHead = offset + 1;
    else if (!ledger.isUnread(offset)) return false;
    ledger.hold(ledger.slab.allocate(offset), consumer, this.#acknowledgements.newToken(), NEVER);
    return true;
  }

  /**
   * Gives a record back to the consumer that held it before the cursor was restored, and sets the token and count in `taken`.
   * @returns false, and does nothing, unless the record is ready.
   */
  holdAgain(offset: number, consumer: number, taken: Taken): boolean {
    const ledger = this.#ledger;
    const { slab } = ledger;
    assert(!ledger.options.hasLocks && ledger.options.priorities <= 1, 'locks and priorities need the selection of `take`');
    const known = slab.find(offset);
    const isReady = known < 0 ? offset < ledger.tail && ledger.isUnread(offset) && !slab.isFull : slab.phases[known] === PHASE.again;
    if (!isReady) return false;
    const slot = known < 0 ? slab.allocate(offset) : known;
    taken.token = this.#acknowledgements.newToken();
    taken.count = 1 + slab.counts[slot];
    ledger.hold(slot, consumer, taken.token, NEVER);
    return true;
  }

  /** Chooses whether the cursor's `deliveredMark` runs ahead into the unread records, which is the default. */
  markAhead(isAhead: boolean): void {
    this.#ledger.marksAhead = isAhead;
  }
}
