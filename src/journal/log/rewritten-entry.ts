import { BatchView } from '../batch/batch-view.js';
import { BatchWriter } from '../batch/batch-writer.js';
import { AT, ATTRIBUTE, CODEC } from '../batch/layout.js';
import { recodeBatch, setAppendTime } from '../batch/recode.js';
import { sealBatch } from '../batch/seal.js';
import { BLOCK } from '../keeper.js';
import { partitionKeyOf } from '../partition-key.js';
import type { Offset, PartitionKey } from '../ports.js';
import {
  BLOCK_HEAD_BYTES,
  ENTRY_HEAD_BYTES,
  ENTRY_KIND,
  firstSequenceOf,
  forEachBlock,
  hasMergedBatches,
  RECORDS_HEAD_BYTES,
  readU32,
  sealEntry,
  spanOf,
  termOf,
  writeU32,
} from './entry.js';
import type { LatestKeys } from './latest-keys.js';
import { nameOfValue, readLink } from './value-links.js';

/** What decides over the batches of an entry. */
export interface Sieve {
  /** Records below may go; infinite if the partition is gone. */
  keptFrom(key: PartitionKey): Offset;
  /** One record stays of the batch that ends at the last stable offset: consumers get there by it, and a start finds the next offset. */
  stableEndOf(key: PartitionKey): Offset;
  /** See `Partition.countDiscarded`. */
  countDiscarded(key: PartitionKey, from: Offset, to: Offset): number;
  readonly latest: LatestKeys;
}

/** Decides over the shared values of an entry, by their names (value-links.ts). */
export interface ValueSieve {
  /** A record that stays links to the value. */
  onLink(name: string): void;
  keeps(name: string): boolean;
}

const view = new BatchView();
const writer = new BatchWriter();

/*
  An entry once more, with what is left of its records. Index, term, sequences and offsets are those it had; blocks of indexes are in the footers of
  the segment, blocks of tables in their checkpoints.
*/

/** @returns the entry; null if nothing of it is left. */
export function rewriteEntry(bytes: Uint8Array, group: number, index: number, sieve: Sieve, values: ValueSieve): Uint8Array | null {
  let fresh = new Uint8Array(bytes.length);
  let length = ENTRY_HEAD_BYTES;
  let keptBatchEnd = 0;
  const copyBlock = (from: number, to: number): void => {
    const block = bytes.subarray(from - BLOCK_HEAD_BYTES, to);
    if (length + block.length > fresh.length) fresh = grown(fresh, length + block.length);
    fresh.set(block, length);
    length += block.length;
  };
  forEachBlock(bytes, (kind, from, to) => {
    if (kind === BLOCK.value && values.keeps(nameOfValue({ group, index, id: readU32(bytes, from) }))) copyBlock(from, to);
    if (kind === BLOCK.link && from - BLOCK_HEAD_BYTES === keptBatchEnd) {
      values.onLink(nameOfValue(readLink(bytes, from)));
      copyBlock(from, to);
    }
    if (kind === BLOCK.sequences && from - BLOCK_HEAD_BYTES === keptBatchEnd) copyBlock(from, to);
    if (kind !== BLOCK.records) return;
    const key = partitionKeyOf(readU32(bytes, from), readU32(bytes, from + 4));
    const batchFrom = from + RECORDS_HEAD_BYTES;
    view.reset(bytes, batchFrom, to);
    const end = view.lastOffset + 1;
    if (end <= sieve.keptFrom(key)) return;
    const batch = siftBatch(key, end, sieve) ?? bytes.subarray(batchFrom, to);
    if (batch.length === 0) return;
    const lengthAfter = length + BLOCK_HEAD_BYTES + RECORDS_HEAD_BYTES + batch.length;
    if (lengthAfter > fresh.length) fresh = grown(fresh, lengthAfter); // Records may have been compressed better.
    fresh[length] = BLOCK.records;
    writeU32(fresh, length + 1, RECORDS_HEAD_BYTES + batch.length);
    fresh.set(bytes.subarray(from, batchFrom), length + BLOCK_HEAD_BYTES);
    fresh.set(batch, length + BLOCK_HEAD_BYTES + RECORDS_HEAD_BYTES);
    length = lengthAfter;
    keptBatchEnd = to;
  });
  if (length === ENTRY_HEAD_BYTES) return null;
  const head = { place: { segment: 0, group, index }, term: termOf(bytes), firstSequence: firstSequenceOf(bytes), span: spanOf(bytes) };
  sealEntry(fresh, length, { ...head, kind: hasMergedBatches(bytes) ? ENTRY_KIND.merged : ENTRY_KIND.rewritten });
  return fresh.subarray(0, length);
}

function grown(bytes: Uint8Array, least: number): Uint8Array<ArrayBuffer> {
  const longer = new Uint8Array(Math.max(least, bytes.length * 2));
  longer.set(bytes);
  return longer;
}

const NOTHING = new Uint8Array(0);
/** What a producer compressed, with whichever codec, is compressed again; fast, for others have to wait. */
const GZIP_LEVEL = 1;

/**
 * @returns the batch in `view` with the records that stay, empty if there are none; null if it stays as it is. What is left of a transaction
 * is certain, and no longer part of one; but subscribers may still be getting it, and it is found by its producer.
 */
function siftBatch(key: PartitionKey, end: Offset, { latest, stableEndOf, countDiscarded }: Sieve): Uint8Array | null {
  const discarded = countDiscarded(key, view.baseOffset, end);
  if (discarded === end - view.baseOffset) return NOTHING;
  const fate = discarded > 0 ? 'sifted' : latest.fateOf(key, view);
  if (fate !== 'sifted') return fate === 'goes' ? NOTHING : null;
  const { baseOffset, baseTimestamp, recordCount, lastOffsetDelta, codec, attributes, maxTimestamp } = view;
  writer.begin(baseOffset, baseTimestamp);
  while (view.next()) {
    if (discarded > 0 && countDiscarded(key, view.offset, view.offset + 1) > 0) continue;
    const isLastLeft = writer.count === 0 && view.index === recordCount - 1 && end >= stableEndOf(key);
    if (!isLastLeft && !latest.wants(key, view)) continue;
    writer.appendCopy(view.offsetDelta, view);
  }
  if (writer.count === recordCount) return null;
  if (writer.count === 0) return NOTHING;
  writer.finish(lastOffsetDelta);
  const plain = writer.bytes.slice(0, writer.length);
  plain.set(view.stored.subarray(AT.producerId, AT.recordCount), AT.producerId); // With its epoch and sequence.
  sealBatch(plain, 0, plain.length);
  if ((attributes & ATTRIBUTE.logAppendTime) !== 0) setAppendTime(plain, maxTimestamp);
  if (codec === CODEC.none) return plain;
  const packed = recodeBatch(plain, CODEC.gzip, GZIP_LEVEL);
  return packed.length < plain.length ? packed : plain;
}
