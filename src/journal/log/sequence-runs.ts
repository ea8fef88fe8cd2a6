import { WireViolation } from '../../wire/violation.js';
import { RunReader } from '../index/run-codec.js';
import type { BatchSequences, Sequence } from '../ports.js';

const NO_RUNS = new Uint8Array(0);

/**
 * Maps the offsets of batches to sequences and back. A batch of one commit has one run of sequences, and a merged batch has many
 * (../merging/README.md). A search continues where the last one ended, so rising searches cost one pass over the runs.
 */
export class SequenceRuns implements BatchSequences {
  runEnd: Sequence = 0;
  readonly #reader = new RunReader();
  #bytes: Uint8Array = NO_RUNS;
  #from = 0;
  #to = 0;
  #first: Sequence = 0;
  #runFirst: Sequence = 0;
  /** The number of sequences before the current run, and the sequence after the last of them. */
  #runPlace = 0;
  #endBefore: Sequence = 0;
  /** The number of sequences that belong to earlier batches. */
  #skipped = 0;

  /** The sequences rise from `first` on without a gap. */
  resetConsecutive(first: Sequence): this {
    this.#runFirst = first;
    this.runEnd = Number.POSITIVE_INFINITY;
    this.#runPlace = 0;
    this.#skipped = 0;
    return this;
  }

  /** Reads runs of ../index/run-codec.ts whose first begins at `first`. The bytes must stay unchanged. */
  reset(bytes: Uint8Array, from: number, to: number, first: Sequence): this {
    this.#bytes = bytes;
    this.#from = from;
    this.#to = to;
    this.#first = first;
    this.#skipped = 0;
    this.#rewind();
    return this;
  }

  /** Moves on to the next batch. @param count the offsets of this one. */
  skip(count: number): void {
    this.#skipped += count;
  }

  of(offsetDelta: number): Sequence {
    const place = this.#skipped + offsetDelta;
    if (place < this.#runPlace) this.#rewind();
    while (place - this.#runPlace >= this.runEnd - this.#runFirst)
      if (!this.#next()) throw new WireViolation('a batch has more offsets than sequences');
    return this.#runFirst + place - this.#runPlace;
  }

  /** @returns how many sequences the runs have before this one; -1 if they lack it. Call `reset` first. */
  placeOf(sequence: Sequence): number {
    if (sequence < this.#endBefore) this.#rewind();
    while (sequence >= this.runEnd) if (!this.#next()) return -1;
    return sequence < this.#runFirst ? -1 : this.#runPlace + sequence - this.#runFirst;
  }

  #rewind(): void {
    this.#reader.reset(this.#bytes, this.#from, this.#to, this.#first - 1);
    this.#runFirst = 0;
    this.runEnd = 0;
    this.#runPlace = 0;
    this.#endBefore = 0;
  }

  #next(): boolean {
    const reader = this.#reader;
    if (!reader.next()) return false;
    this.#runPlace += this.runEnd - this.#runFirst;
    this.#endBefore = this.runEnd;
    this.#runFirst = reader.first;
    this.runEnd = reader.first + reader.count;
    return true;
  }
}

/** Visits the runs of sequences that the offset deltas from `from` to before `to` have. */
export function eachRun(sequences: BatchSequences, from: number, to: number, visit: (first: Sequence, count: number) => void): void {
  for (let delta = from; delta < to;) {
    const first = sequences.of(delta);
    const count = Math.min(to - delta, sequences.runEnd - first);
    visit(first, count);
    delta += count;
  }
}
