import { assert } from '../../base/assert.js';
import type { Acknowledgements } from './acknowledgements.js';
import { NEVER } from './cursor-options.js';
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

  /** Lists the next unread records without taking them: at most `max`, and no more than can be held. @returns how many. */
  list(into: Float64Array, max: number): number {
    const { settled, slab, tail } = this.#ledger;
    const room = Math.min(max, slab.slotsMax - slab.count, this.#ledger.options.heldMax - slab.countOf(PHASE.held));
    let count = 0;
    for (let at = this.#ledger.nextUnread(); at < tail && count < room; at = settled.nextUnsettled(at + 1)) {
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
}
