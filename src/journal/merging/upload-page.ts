import { BatchView } from '../batch/batch-view.js';
import { BatchWriter } from '../batch/batch-writer.js';
import { recodeBatch } from '../batch/recode.js';
import { markAsMerged } from '../batch/seal.js';
import type { Partition } from '../log/partition.js';
import type { BatchSequences, Offset } from '../ports.js';
import type { PartBuilder } from '../remote/object-builder.js';
import { isMergeable } from './merge-rules.js';
import { BlockWriter, RecordBlocks, RunWriter } from './merged-blocks.js';
import type { MergeRule, Merger } from './ports.js';

/** The shard itself compresses the rest of a batch, so it must be quick. */
const REST_LEVEL = 1;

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
    const skipped = from - batch.baseOffset;
    if (skipped > 0 && batch.isMerged) {
      const rest: BatchSequences = {
        of: (offsetDelta) => sequences.of(skipped + offsetDelta),
        get runEnd() {
          return sequences.runEnd;
        },
      };
      this.add(restOf(batch, from), rest, from);
    } else if (this.#rule === null || (this.#held.length === 0 && !isMergeable(batch, this.#rule))) this.#pass(batch, sequences);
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

/** The records of a merged batch from an offset on. */
function restOf(batch: BatchView, from: Offset): BatchView {
  const writer = new BatchWriter();
  writer.begin(from, batch.baseTimestamp);
  writer.baseSequence = batch.baseSequence;
  while (batch.next()) if (batch.offset >= from) writer.appendCopy(batch.offset - from, batch);
  writer.finish(batch.lastOffset - from);
  const plain = writer.bytes.subarray(0, writer.length);
  markAsMerged(plain);
  return BatchView.of(recodeBatch(plain, batch.codec, REST_LEVEL));
}
