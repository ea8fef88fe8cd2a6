import { BatchView } from '../batch/batch-view.js';
import { RunReader } from '../index/run-codec.js';
import { BLOCK } from '../keeper.js';
import { BLOCK_HEAD_BYTES, RECORDS_HEAD_BYTES, readU32, readU48, writeU32, writeU48 } from '../log/entry.js';
import { eachRun, SequenceRuns } from '../log/sequence-runs.js';
import { partitionKeyOf, partitionOf, streamOf } from '../partition-key.js';
import type { BatchSequences, PartitionKey, Sequence } from '../ports.js';
import { IntegerWriter } from '../remote/integer-writer.js';

/*
  The records of a merged batch came in many commits, so their sequences have gaps. A sequences block follows its records block directly:

    sequences  => plain bytes | span | runs                   integers and runs of ../index/run-codec.ts

  plain bytes: the size of the batches that it replaces. span: from the first sequence of the records block to behind the last. The runs
  have one sequence for each offset of the batch, also after compaction has removed records.
*/
const BYTES_FIRST = 16 * 1024;

const reader = new RunReader();

export function hasSequencesAfter(blocks: Uint8Array, batchEnd: number): boolean {
  return batchEnd < blocks.length && blocks[batchEnd] === BLOCK.sequences;
}

/** Sets `into` to the sequences of the batch that ends at `batchEnd`. @param first that of its records block. */
export function readSequences(blocks: Uint8Array, batchEnd: number, first: Sequence, into: SequenceRuns): SequenceRuns {
  if (!hasSequencesAfter(blocks, batchEnd)) return into.resetConsecutive(first);
  const to = openSequences(blocks, batchEnd);
  reader.readInteger();
  reader.readInteger();
  return into.reset(blocks, reader.position, to, first);
}

/** Points the reader at the body of a sequences block. @returns the end of the block. */
function openSequences(blocks: Uint8Array, at: number): number {
  const to = at + BLOCK_HEAD_BYTES + readU32(blocks, at + 1);
  reader.reset(blocks, at + BLOCK_HEAD_BYTES, to, 0);
  return to;
}

/** Walks over the records blocks of an entry. */
export class RecordBlocks {
  key: PartitionKey = 0;
  firstSequence: Sequence = 0;
  readonly batch: BatchView = new BatchView();
  /** The position of the block, and the end of the link or the sequences that follow it. */
  from = 0;
  to: number;
  /** The end of the batch. */
  batchEnd = 0;
  /** The sequence after the last one of a merged batch; 0 for any other batch. */
  mergedEnd: Sequence = 0;
  /** The bytes that merging has saved of the records that the batch still has. */
  savedBytes = 0;
  readonly #blocks: Uint8Array;
  readonly #sequences = new SequenceRuns();

  /** @param from the position of the first block. */
  constructor(blocks: Uint8Array, from: number) {
    this.#blocks = blocks;
    this.to = from;
  }

  get sequences(): SequenceRuns {
    return readSequences(this.#blocks, this.batchEnd, this.firstSequence, this.#sequences);
  }

  next(): boolean {
    const blocks = this.#blocks;
    let at = this.to;
    while (at < blocks.length && blocks[at] !== BLOCK.records) at = endOfBlock(blocks, at);
    if (at >= blocks.length) return false;
    const body = at + BLOCK_HEAD_BYTES;
    const end = endOfBlock(blocks, at);
    const { batch } = this;
    batch.reset(blocks, body + RECORDS_HEAD_BYTES, end);
    this.key = partitionKeyOf(readU32(blocks, body), readU32(blocks, body + 4));
    this.firstSequence = readU48(blocks, body + 8);
    this.from = at;
    this.batchEnd = end;
    this.to = blocks[end] === BLOCK.link ? endOfBlock(blocks, end) : end;
    this.mergedEnd = 0;
    this.savedBytes = 0;
    if (!hasSequencesAfter(blocks, end)) return true;
    this.to = openSequences(blocks, end);
    const plainBytes = Math.round((reader.readInteger() * batch.recordCount) / (batch.lastOffsetDelta + 1));
    this.savedBytes = Math.max(0, plainBytes - batch.byteLength);
    this.mergedEnd = this.firstSequence + reader.readInteger();
    return true;
  }
}

function endOfBlock(blocks: Uint8Array, at: number): number {
  return at + BLOCK_HEAD_BYTES + readU32(blocks, at + 1);
}

/** Collects the rising sequences of one batch. */
export class RunWriter {
  first: Sequence = 0;
  end: Sequence = 0;
  readonly #runs = new IntegerWriter();
  #gap = 0;
  #count = 0;

  add(first: Sequence, count: number): void {
    if (this.#count === 0) this.first = first;
    else if (first > this.end) {
      this.#runs.writeRun(this.#gap, this.#count);
      this.#gap = first - this.end;
      this.#count = 0;
    }
    this.#count += count;
    this.end = first + count;
  }

  /** Adds the sequences of the offset deltas from `from` to before `to`. */
  addAll(sequences: BatchSequences, from: number, to: number): void {
    eachRun(sequences, from, to, (first, count) => this.add(first, count));
  }

  /** Returns the runs, and starts again. */
  take(): Uint8Array {
    this.#runs.writeRun(this.#gap, this.#count);
    this.#gap = 0;
    this.#count = 0;
    return this.#runs.take();
  }
}

/** Writes blocks into memory that grows. */
export class BlockWriter {
  length = 0;
  #bytes: Uint8Array;

  /** @param expectedBytes it may be exceeded. */
  constructor(expectedBytes = 0) {
    this.#bytes = new Uint8Array(expectedBytes);
  }

  /** Appends whole blocks. */
  copy(blocks: Uint8Array, from: number, to: number): void {
    if (from === to) return;
    const at = this.#reserve(to - from);
    this.#bytes.set(new Uint8Array(blocks.buffer, blocks.byteOffset + from, to - from), at);
  }

  /** Appends a batch whose sequences have no gaps. */
  addBatch(key: PartitionKey, firstSequence: Sequence, batch: Uint8Array): void {
    const at = this.#begin(BLOCK.records, RECORDS_HEAD_BYTES + batch.length);
    writeU32(this.#bytes, at, streamOf(key));
    writeU32(this.#bytes, at + 4, partitionOf(key));
    writeU48(this.#bytes, at + 8, firstSequence);
    this.#bytes.set(batch, at + RECORDS_HEAD_BYTES);
  }

  addMerged(key: PartitionKey, runs: RunWriter, batch: Uint8Array, plainBytes: number): void {
    this.addBatch(key, runs.first, batch);
    const writer = new IntegerWriter();
    writer.write(plainBytes, runs.end - runs.first);
    const [head, body] = [writer.take(), runs.take()];
    const at = this.#begin(BLOCK.sequences, head.length + body.length);
    this.#bytes.set(head, at);
    this.#bytes.set(body, at + head.length);
  }

  /** Returns the blocks, which are valid until more are added, and starts again. */
  take(): Uint8Array {
    const blocks = this.#bytes.subarray(0, this.length);
    this.length = 0;
    return blocks;
  }

  /** @returns the position of the body. */
  #begin(kind: number, length: number): number {
    const at = this.#reserve(BLOCK_HEAD_BYTES + length);
    this.#bytes[at] = kind;
    writeU32(this.#bytes, at + 1, length);
    return at + BLOCK_HEAD_BYTES;
  }

  #reserve(more: number): number {
    const at = this.length;
    this.length += more;
    if (this.length <= this.#bytes.length) return at;
    const grown = new Uint8Array(Math.max(BYTES_FIRST, this.length, 2 * this.#bytes.length));
    grown.set(this.#bytes.subarray(0, at));
    this.#bytes = grown;
    return at;
  }
}
