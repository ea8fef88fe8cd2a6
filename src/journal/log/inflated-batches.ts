import { BatchView } from '../batch/batch-view.js';
import { AT, readI32 } from '../batch/layout.js';
import type { PartitionKey } from '../ports.js';

/** Beside the one that is read now. */
const BATCHES_MAX = 256;
const BYTES_MAX = 16 * 2 ** 20;

/** Compressed or merged batches that were read last, inflated and at the record where their reader stopped: sessions take a few records at a time. */
export class InflatedBatches {
  /** The one that was used last is the last. */
  readonly #views = new Map<string, BatchView>();
  #wasUsed = false;

  /** A view of the same batch, which stays good. */
  viewOf(partition: PartitionKey, { stored, baseOffset }: BatchView): BatchView {
    const key = `${partition}.${baseOffset}.${readI32(stored, AT.crc)}`; // Compaction may write it again.
    let view = this.#views.get(key);
    this.#views.delete(key);
    if (view === undefined) {
      this.#shrink();
      view = new BatchView();
      view.reset(new Uint8Array(stored), 0, stored.length);
    }
    this.#views.set(key, view);
    this.#wasUsed = true;
    return view;
  }

  onTick(): void {
    if (!this.#wasUsed && this.#views.size > 0) this.#views.clear();
    this.#wasUsed = false;
  }

  #shrink(): void {
    let bytes = 0;
    for (const { recordsBytes } of this.#views.values()) bytes += recordsBytes.length;
    for (const [key, { recordsBytes }] of this.#views) {
      if (this.#views.size <= BATCHES_MAX && bytes <= BYTES_MAX) return;
      this.#views.delete(key);
      bytes -= recordsBytes.length;
    }
  }
}
