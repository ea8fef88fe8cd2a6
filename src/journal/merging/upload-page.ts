import type { BatchView } from '../batch/batch-view.js';
import type { Partition } from '../log/partition.js';
import type { BatchSequences, Offset } from '../ports.js';
import type { PartBuilder } from '../remote/object-builder.js';
import { restOf } from './batch-rest.js';
import { isMergeable } from './merge-rules.js';
import { BlockWriter, RecordBlocks, RunWriter } from './merged-blocks.js';
import type { MergeRule, Merger } from './ports.js';

/** Passes the batches of one read to a part of a remote object. Uploads do not wait for a segment to close, so it merges small batches too. */
export class UploadPage {
  readonly #partition: Partition;
  readonly #part: PartBuilder;
  readonly #rule: MergeRule | null;
  /** The first batch that can be merged, and all that follow it. */
  readonly #held = new BlockWriter();

  /** @param rule null: nothing is merged. */
  constructor(partition: Partition, part: PartBuilder, rule: MergeRule | null) {
    this.#partition = partition;
    this.#part = part;
    this.#rule = rule;
  }

  /** @param from earlier records are in the store already. A merge of the segment may have joined them with later ones since. */
  add(batch: BatchView, sequences: BatchSequences, from: Offset): void {
    if (batch.baseOffset < from && batch.isMerged) this.add(...restOf(batch, sequences, from), from);
    else if (this.#rule === null || (this.#held.length === 0 && !isMergeable(batch, this.#rule))) this.#pass(batch, sequences);
    else if (batch.isMerged) {
      const runs = new RunWriter();
      runs.addAll(sequences, 0, batch.lastOffsetDelta + 1);
      this.#held.addMerged(this.#partition.key, runs, batch.stored, batch.byteLength);
    } else this.#held.addBatch(this.#partition.key, sequences.of(0), batch.stored);
  }

  async finish(merger: Merger): Promise<void> {
    if (this.#rule === null || this.#held.length === 0) return;
    const plain = this.#held.take();
    const merged = await merger.merge({ blocks: plain, rules: new Map([[this.#partition.key, this.#rule]]) });
    for (const block = new RecordBlocks(merged ?? plain, 0); block.next();) this.#pass(block.batch, block.sequences);
  }

  #pass(batch: BatchView, sequences: BatchSequences): void {
    this.#part.add(batch, sequences, Math.floor(this.#partition.group.rowTimeOf(batch.maxTimestamp)));
  }
}
