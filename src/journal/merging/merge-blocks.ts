import type { BatchView } from '../batch/batch-view.js';
import { BatchWriter } from '../batch/batch-writer.js';
import { eachRecord } from '../batch/each-record.js';
import { BATCH_HEAD_BYTES } from '../batch/layout.js';
import { recodeBatch } from '../batch/recode.js';
import { markAsMerged } from '../batch/seal.js';
import type { Compression, Offset, PartitionKey, Sequence } from '../ports.js';
import { isMergeable } from './merge-rules.js';
import { BlockWriter, RecordBlocks, RunWriter } from './merged-blocks.js';
import type { MergeTask } from './ports.js';

/** The records of a merged batch before compression. Reading one record inflates them all, and gzip gains little from more. */
const MERGED_BYTES = 64 * 1024;
/** A batch that compression leaves longer than this share is stored without it, so that its readers need not inflate it. */
const COMPRESSED_SHARE_MAX = 7 / 8;
/** Differences of later times would not be exact. */
const TIME_MS_MAX = 2 ** 50;

/** Returns the blocks with the consecutive small batches of each partition merged and compressed. */
export function mergeBlocks({ blocks, rules }: MergeTask): Uint8Array {
  const merged = new BlockWriter();
  const open = new Map<PartitionKey, MergedBatch>();
  let end = 0;
  for (const block = new RecordBlocks(blocks, 0); block.next(); end = block.to) {
    const { key, batch } = block;
    merged.copy(blocks, end, block.from); // Shared values.
    const rule = rules.get(key);
    if (rule !== undefined && block.to === block.batchEnd && isMergeable(batch, rule) && canBeCopied(batch)) {
      const target = open.get(key) ?? new MergedBatch(key, rule, merged);
      open.set(key, target);
      target.add(batch, block.firstSequence);
    } else {
      open.get(key)?.finish();
      merged.copy(blocks, block.from, block.to);
    }
  }
  merged.copy(blocks, end, blocks.length);
  for (const target of open.values()) target.finish();
  return merged.take();
}

/** Earlier versions stored some batches of producers without checking their records. */
function canBeCopied(batch: BatchView): boolean {
  const isUsual = (): boolean => batch.offsetDelta === batch.index && batch.timestamp >= 0 && batch.timestamp <= TIME_MS_MAX;
  const canBe = eachRecord(batch, isUsual) && isUsual() && batch.index === batch.lastOffsetDelta && batch.isAtEnd;
  batch.rewind();
  return canBe;
}

/** The batch of one partition that is being filled. */
class MergedBatch {
  readonly #key: PartitionKey;
  readonly #compression: Compression;
  readonly #target: BlockWriter;
  readonly #writer = new BatchWriter();
  readonly #runs = new RunWriter();
  #end: Offset = 0;
  /** The size of the batches that it replaces. */
  #plainBytes = 0;

  constructor(key: PartitionKey, compression: Compression, target: BlockWriter) {
    this.#key = key;
    this.#compression = compression;
    this.#target = target;
  }

  add(batch: BatchView, firstSequence: Sequence): void {
    const writer = this.#writer;
    if (batch.baseOffset !== this.#end || batch.baseSequence !== writer.baseSequence) this.finish();
    let counted = batch.batchFrom;
    while (batch.next()) {
      const recordEnd = batch.headersOffset + batch.headersLength;
      if (writer.length + recordEnd - counted > BATCH_HEAD_BYTES + MERGED_BYTES) this.finish();
      if (this.#plainBytes === 0) {
        writer.begin(batch.offset, batch.timestamp);
        writer.baseSequence = batch.baseSequence;
      }
      writer.appendCopy(writer.count, batch);
      this.#runs.add(firstSequence + batch.offsetDelta, 1);
      this.#plainBytes += recordEnd - counted;
      counted = recordEnd;
    }
    this.#end = batch.lastOffset + 1;
  }

  /** Writes the batch, if it has records. */
  finish(): void {
    if (this.#plainBytes === 0) return;
    const writer = this.#writer;
    writer.finish();
    const plain = writer.bytes.subarray(0, writer.length);
    markAsMerged(plain);
    this.#target.addMerged(this.#key, this.#runs, compressed(plain, this.#compression), this.#plainBytes);
    this.#plainBytes = 0;
  }
}

function compressed(plain: Uint8Array, { codec, level }: Compression): Uint8Array {
  const recoded = recodeBatch(plain, codec, level);
  return recoded.length <= plain.length * COMPRESSED_SHARE_MAX ? recoded : plain;
}
