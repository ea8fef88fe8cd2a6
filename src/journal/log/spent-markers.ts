import type { BatchView } from '../batch/batch-view.js';
import type { Offset } from '../ports.js';

/**
 * Finds the markers of transactions of which no record is left. It must see the batches of a partition in order, from the log start.
 * A batch that compaction has thinned out is no longer transactional, so it needs no marker.
 */
export class SpentMarkers {
  readonly offsets: Set<Offset> = new Set();
  /** Producers with a transactional batch since their last marker. */
  readonly #withRecords = new Set<number>();
  readonly #countMax: number;

  /** @param countMax bounds the memory; further markers are found in a later round. */
  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  see({ isControl, isTransactional, producerId, baseOffset }: BatchView): void {
    if (!isTransactional) return;
    if (!isControl) this.#withRecords.add(producerId);
    else if (!this.#withRecords.delete(producerId) && this.offsets.size < this.#countMax) this.offsets.add(baseOffset);
  }
}
