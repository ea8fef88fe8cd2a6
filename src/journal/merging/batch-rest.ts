import { BatchView } from '../batch/batch-view.js';
import { BatchWriter } from '../batch/batch-writer.js';
import { recodeBatch } from '../batch/recode.js';
import { markAsMerged } from '../batch/seal.js';
import type { BatchSequences, Offset } from '../ports.js';

/** The shard itself compresses the rest, so it must be quick. */
const LEVEL = 1;

/**
 * The records of a merged or mergeable batch from an offset on, in memory of their own. The remote store and the disk merge batches at different
 * places, so code that goes from one to the other may have to begin within a batch.
 */
export function restOf(batch: BatchView, sequences: BatchSequences, from: Offset): [BatchView, BatchSequences] {
  const skipped = from - batch.baseOffset;
  const writer = new BatchWriter();
  writer.begin(from, batch.baseTimestamp);
  writer.baseSequence = batch.baseSequence;
  while (batch.next()) if (batch.offset >= from) writer.appendCopy(batch.offset - from, batch);
  writer.finish(batch.lastOffset - from);
  const plain = writer.bytes.subarray(0, writer.length);
  markAsMerged(plain);
  const restSequences: BatchSequences = {
    of: (offsetDelta) => sequences.of(skipped + offsetDelta),
    get runEnd() {
      return sequences.runEnd;
    },
  };
  return [BatchView.of(recodeBatch(plain, batch.codec, LEVEL)), restSequences];
}
