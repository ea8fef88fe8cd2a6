import { joinSummaries, summaryOf, type TieringSummary } from '../storage/tiering-summary.js';
import type { ShardParts } from './parts.js';

/** A node without a store looks only to raise an alarm about tiered streams, so it does that rarely. */
const LOOKS_WITHOUT_STORE = 10;

/** The tiering status of all journals on a shard's thread, for metrics and alarms. */
export class TieringReport {
  /** Null on a node without a store, unless a stream needs one. */
  summary: TieringSummary | null = null;
  #looks = 0;

  /** Call it once a second. @param all the parts of the shard, and those of its thread's lanes. */
  look(all: readonly ShardParts[]): void {
    const hasStore = all[0].platform.remote !== undefined;
    this.#looks += 1;
    if (!hasStore && this.#looks % LOOKS_WITHOUT_STORE !== 0) return;
    const journals = all.map(({ journal }) => journal);
    const summary = joinSummaries(journals.map(({ tiering, groups }) => summaryOf(tiering.status(), groups.length)));
    this.summary = hasStore || summary.streams.length > 0 ? summary : null;
  }
}
