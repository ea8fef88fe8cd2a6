import { BatchView } from '../batch/batch-view.js';
import { BatchWriter } from '../batch/batch-writer.js';
import { AT, ATTRIBUTE, CODEC } from '../batch/layout.js';
import { recodeBatch, setAppendTime } from '../batch/recode.js';
import { sealBatch } from '../batch/seal.js';
import { BLOCK } from '../keeper.js';
import { BlockWriter } from '../merging/merged-blocks.js';
import { partitionKeyOf } from '../partition-key.js';
import type { Offset, PartitionKey } from '../ports.js';
import {
  BLOCK_HEAD_BYTES,
  ENTRY_HEAD_BYTES,
  ENTRY_KIND,
  type EntryHead,
  firstSequenceOf,
  hasMergedBatches,
  RECORDS_HEAD_BYTES,
  readU32,
  readU48,
  sealEntry,
  spanOf,
  termOf,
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
  const blocks = new BlockWriter(bytes.length);
  siftBlocks(bytes, group, index, sieve, values, blocks);
  return blocks.length === 0 ? null : entryOf(blocks.take(), rewrittenHeadOf(bytes, group, index));
}

export function rewrittenHeadOf(bytes: Uint8Array, group: number, index: number): EntryHead {
  const kind = hasMergedBatches(bytes) ? ENTRY_KIND.merged : ENTRY_KIND.rewritten;
  return { place: { segment: 0, group, index }, term: termOf(bytes), firstSequence: firstSequenceOf(bytes), span: spanOf(bytes), kind };
}

export function entryOf(blocks: Uint8Array, head: EntryHead): Uint8Array {
  const bytes = new Uint8Array(ENTRY_HEAD_BYTES + blocks.length);
  bytes.set(blocks, ENTRY_HEAD_BYTES);
  sealEntry(bytes, bytes.length, head);
  return bytes;
}

/** Appends what is left of the blocks of an entry. Every entry of a merged segment passes it, so blocks that stay cost no memory. */
export function siftBlocks(bytes: Uint8Array, group: number, index: number, sieve: Sieve, values: ValueSieve, into: BlockWriter): void {
  /** The blocks from here to the present one stay as they are, and have yet to be copied. */
  let keptFrom = ENTRY_HEAD_BYTES;
  let followsKeptBatch = false;
  for (let at = ENTRY_HEAD_BYTES; at < bytes.length;) {
    const kind = bytes[at];
    const from = at + BLOCK_HEAD_BYTES;
    const to = from + readU32(bytes, at + 1);
    let stays: boolean = followsKeptBatch && (kind === BLOCK.link || kind === BLOCK.sequences);
    let key: PartitionKey = 0;
    let sifted: Uint8Array | null = null;
    if (kind === BLOCK.records) {
      key = partitionKeyOf(readU32(bytes, from), readU32(bytes, from + 4));
      view.reset(bytes, from + RECORDS_HEAD_BYTES, to);
      const end = view.lastOffset + 1;
      sifted = end <= sieve.keptFrom(key) ? NOTHING : siftBatch(key, end, sieve);
      stays = sifted === null;
    } else if (kind === BLOCK.value) stays = values.keeps(nameOfValue({ group, index, id: readU32(bytes, from) }));
    else if (kind === BLOCK.link && stays) values.onLink(nameOfValue(readLink(bytes, from)));
    followsKeptBatch = kind === BLOCK.records && sifted !== NOTHING;
    if (!stays) {
      into.copy(bytes, keptFrom, at);
      keptFrom = to;
      if (sifted !== null && sifted !== NOTHING) into.addBatch(key, readU48(bytes, from + 8), sifted);
    }
    at = to;
  }
  into.copy(bytes, keptFrom, bytes.length);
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
