import { lengthOf } from '../../base/byte-pieces.js';
import { checksum } from '../../storage/checksum.js';
import type { BatchView } from '../batch/batch-view.js';
import { writeI16, writeI32 } from '../batch/layout.js';
import { eachRun } from '../log/sequence-runs.js';
import type { BatchSequences, Offset, PartitionKey, Sequence } from '../ports.js';
import { CHUNK_BYTES, type ChunkPool } from './chunk-pool.js';
import { IntegerWriter } from './integer-writer.js';
import { writePageFacts } from './part-index.js';
import { encodeEnd, type PartPlace, SEQUENCE_BYTES } from './remote-object.js';

/** A page is the unit of reading and of checksums. Only a page with one batch is longer. */
export const PAGE_BYTES: number = 256 * 1024;
const CHUNK_BYTES_FIRST = 1024;
const sequenceBytes = new Uint8Array(SEQUENCE_BYTES);

/** Collects consecutive batches of one partition. */
export class PartBuilder {
  readonly key: PartitionKey;
  /** The bytes of its pages, cut without regard to them. The last chunk is filled up to `#filled` until `finish`. */
  readonly chunks: Uint8Array[] = [];
  first: Offset = -1;
  end: Offset = 0;
  firstSequence: Sequence = 0;
  endSequence: Sequence = 0;
  records = 0;
  bytes = 0;
  maxTimestamp = 0;
  readonly #pool: ChunkPool;
  readonly #index = new IntegerWriter();
  #filled = 0;
  /** The rest describes the page that is being filled. */
  readonly #runs = new IntegerWriter();
  #checksum = 0;
  #length = 0;
  #pageSequence: Sequence = 0;
  #pageTimestamp = 0;

  constructor(key: PartitionKey, pool: ChunkPool) {
    this.key = key;
    this.#pool = pool;
  }

  /** Copies the batch. @param timestampMs the time by which the batch is found, and expires. */
  add(batch: BatchView, sequences: BatchSequences, timestampMs: number): void {
    const sequence = sequences.of(0);
    const length = SEQUENCE_BYTES + batch.byteLength;
    if (this.#length + length > PAGE_BYTES) this.#endPage();
    if (this.first < 0) {
      this.first = batch.baseOffset;
      this.firstSequence = sequence;
    }
    if (this.#length === 0) {
      this.#pageSequence = sequence;
      this.endSequence = sequence;
    }
    eachRun(sequences, 0, batch.lastOffsetDelta + 1, (first, count) => {
      this.#runs.writeRun(first - this.endSequence, count);
      this.endSequence = first + count;
    });
    writeI16(sequenceBytes, 0, Math.floor(sequence / 2 ** 32));
    writeI32(sequenceBytes, 2, sequence % 2 ** 32);
    this.#write(sequenceBytes);
    this.#write(batch.stored);
    this.#length += length;
    this.#pageTimestamp = Math.max(this.#pageTimestamp, timestampMs);
    this.end = batch.lastOffset + 1;
    this.records += batch.recordCount;
    this.bytes += batch.byteLength;
  }

  /** Ends the last page. @returns the index. */
  finish(): Uint8Array {
    this.#endPage();
    const last = this.chunks.pop();
    if (last !== undefined) this.chunks.push(last.subarray(0, this.#filled));
    return this.#index.take();
  }

  #write(bytes: Uint8Array): void {
    this.#checksum = checksum(bytes, 0, bytes.length, this.#checksum);
    for (let from = 0; from < bytes.length;) {
      const chunk = this.#chunkWithRoom();
      const length = Math.min(bytes.length - from, chunk.length - this.#filled);
      chunk.set(length === bytes.length ? bytes : bytes.subarray(from, from + length), this.#filled);
      this.#filled += length;
      from += length;
    }
  }

  /** The first chunks are short, because an object may have a thousand short parts. */
  #chunkWithRoom(): Uint8Array {
    const last = this.chunks.at(-1);
    if (last !== undefined && this.#filled < last.length) return last;
    const length = last === undefined ? CHUNK_BYTES_FIRST : last.length * 4;
    const chunk = length < CHUNK_BYTES ? Buffer.allocUnsafeSlow(length) : this.#pool.take();
    this.chunks.push(chunk);
    this.#filled = 0;
    return chunk;
  }

  #endPage(): void {
    const length = this.#length;
    if (length === 0) return;
    const { end, endSequence } = this;
    const maxTimestamp = this.#pageTimestamp;
    const facts = { length, checksum: this.#checksum, end, maxTimestamp, firstSequence: this.#pageSequence, endSequence };
    writePageFacts(this.#index, { ...facts, runs: this.#runs.take() });
    this.maxTimestamp = Math.max(this.maxTimestamp, maxTimestamp);
    this.#checksum = 0;
    this.#length = 0;
    this.#pageTimestamp = 0;
  }
}

export interface BuiltObject {
  /** Each has a buffer of its own, and the shared ones are the pool's. */
  readonly pieces: readonly Uint8Array[];
  readonly places: readonly PartPlace[];
}

/** @param parts each has at least one batch. */
export function buildObject(parts: readonly PartBuilder[]): BuiltObject {
  const indexes = parts.map((part) => part.finish());
  const pages = parts.flatMap((part) => part.chunks);
  let pagesAt = 0;
  let indexAt = lengthOf(pages);
  const places = parts.map((part, at): PartPlace => {
    const { key, first, end, firstSequence, endSequence, records, bytes, maxTimestamp } = part;
    const index = indexes[at];
    const position = { pagesAt, indexAt, indexLength: index.length, indexChecksum: checksum(index, 0, index.length) };
    pagesAt += lengthOf(part.chunks);
    indexAt += index.length;
    return { key, first, end, firstSequence, endSequence, records, bytes, maxTimestamp, ...position };
  });
  return { pieces: [...pages, ...indexes, encodeEnd(places)], places };
}
