import { ENTRY_HEAD_BYTES } from '../log/entry.js';
import { SequenceRuns } from '../log/sequence-runs.js';
import type { PartitionKey, Sequence } from '../ports.js';
import type { FoundBatch } from '../remote/remote-reader.js';
import { RecordBlocks, readSequences } from './merged-blocks.js';

interface MergedBlock {
  readonly key: PartitionKey;
  readonly from: number;
  readonly to: number;
  readonly first: Sequence;
  readonly end: Sequence;
  /** Null until a search needs them. */
  runs: SequenceRuns | null;
}

/** Finds records by their sequences in the merged batches of one entry, whose bytes must stay unchanged. */
export class MergedEntry {
  readonly #bytes: Uint8Array;
  readonly #blocks: MergedBlock[] = [];

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    for (const block = new RecordBlocks(bytes, ENTRY_HEAD_BYTES); block.next();) {
      const { key, batch, batchEnd: to, firstSequence: first, mergedEnd: end } = block;
      if (end > 0) this.#blocks.push({ key, from: batch.batchFrom, to, first, end, runs: null });
    }
  }

  find(sequence: Sequence): FoundBatch | null {
    const bytes = this.#bytes;
    for (const block of this.#blocks) {
      if (sequence < block.first || sequence >= block.end) continue;
      block.runs ??= readSequences(bytes, block.to, block.first, new SequenceRuns());
      const { key, from, to, runs } = block;
      const offsetDelta = runs.placeOf(sequence);
      if (offsetDelta >= 0) return { key, bytes, from, to, firstSequence: sequence - offsetDelta, runEnd: runs.runEnd };
    }
    return null;
  }
}
