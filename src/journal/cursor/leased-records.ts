import { assert } from '../../base/assert.js';
import { NO_KEY } from './cursor-options.js';
import type { Ledger } from './ledger.js';
import { PHASE } from './record-slab.js';

/**
 * Durable leases with a holder, for a caller that chooses the records itself and never uses the cursor's `take` or `expire`. A leased record
 * is a delayed record whose ordering key is its holder, so the cursor needs the option `hasLocks`.
 */
export class LeasedRecords {
  readonly #ledger: Ledger;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  get count(): number {
    return this.#ledger.slab.countOf(PHASE.delayed);
  }

  /** Returns NO_KEY unless the record is leased. */
  holderOf(offset: number): number {
    const { slab } = this.#ledger;
    const slot = slab.find(offset);
    return slot >= 0 && slab.phases[slot] === PHASE.delayed ? slab.orderingKeys[slot] : NO_KEY;
  }

  deliveriesOf(offset: number): number {
    const { slab } = this.#ledger;
    const slot = slab.find(offset);
    return slot < 0 ? 0 : slab.counts[slot];
  }

  /** Begins or replaces the lease of a record that is not settled. */
  lease(offset: number, holder: number, deliveries: number, untilMs: number): void {
    assert(this.#ledger.options.hasLocks && holder !== NO_KEY, 'the holder is stored as an ordering key');
    this.#ledger.restore(offset, deliveries, untilMs, null, holder);
  }

  release(offset: number, deliveries: number): void {
    const { slab } = this.#ledger;
    const slot = slab.find(offset);
    assert(slot >= 0 && slab.phases[slot] === PHASE.delayed, 'the record is leased');
    slab.counts[slot] = deliveries;
    this.#ledger.wake(slot);
  }

  /** Returns the offset of a record whose lease is over, or -1. */
  firstExpired(nowMs: number): number {
    const { slab, timers } = this.#ledger;
    return timers.firstKey <= nowMs ? slab.offsets[timers.first] : -1;
  }

  nextUnsettled(from: number): number {
    return this.#ledger.settled.nextUnsettled(from);
  }

  /** Finds the offset from which all records are unread. It visits every unsettled record before that offset. */
  findEnd(): number {
    const { settled, slab } = this.#ledger;
    let end = settled.floor;
    for (let left = settled.beyond + slab.count; left > 0;) {
      const settledCount = settled.nextUnsettled(end) - end;
      if (settledCount > 0) left -= settledCount;
      else if (slab.find(end) >= 0) left -= 1;
      end += Math.max(1, settledCount);
    }
    return end;
  }
}
