import type { BatchView } from '../batch/batch-view.js';
import { isReference } from '../direct/reference.js';
import type { Partition } from '../log/partition.js';
import type { MergeRule } from './ports.js';

/** A producer that sends longer batches without compression has chosen that. */
const PRODUCER_BYTES_MAX = 16 * 1024;
/** Readers inflate a batch in one turn. */
const BATCH_BYTES_MAX = 8 * 2 ** 20;
const NO_SEQUENCE = -1;

/** Null if the batches of the partition stay as they are. Compaction and queues remove single records, and would have to compress again. */
export function mergeRuleOf({ settings, discarded, hasWholeBatches }: Partition): MergeRule | null {
  const { compression, isCompacted, flush } = settings;
  return compression === undefined || isCompacted || flush === 'none' || discarded !== null ? null : { ...compression, hasWholeBatches };
}

/**
 * Whether a merged batch can say all that the header of this one says. Duplicates and transactions are found by their producer's batches,
 * so those stay. A base sequence below -1 is the mark of a batch that the broker has written.
 */
export function isMergeable(batch: BatchView, { hasWholeBatches }: MergeRule): boolean {
  if (batch.attributes !== 0 || batch.producerId >= 0 || batch.isMerged || batch.maxTimestamp < 0) return false;
  const mayBeOfProducer = hasWholeBatches && batch.baseSequence >= NO_SEQUENCE;
  if (batch.byteLength > (mayBeOfProducer ? PRODUCER_BYTES_MAX : BATCH_BYTES_MAX)) return false;
  return batch.recordCount === batch.lastOffsetDelta + 1 && !isReference(batch.stored, 0);
}
