import { lengthOf } from '../../base/byte-pieces.js';
import { checksum } from '../../storage/checksum.js';
import type { BatchView } from '../batch/batch-view.js';
import { writeI16, writeI32 } from '../batch/layout.js';
import type { Offset, PartitionKey, Sequence } from '../ports.js';
import { IntegerWriter } from './integer-writer.js';
import { writePageFacts } from './part-index.js';
import { encodeEnd, type PartPlace, SEQUENCE_BYTES } from './remote-object.js';

/** A page is the unit of reading and of checksums. Only a page with one batch is longer. */
export const PAGE_BYTES: number = 256 * 1024;
const PAGE_BYTES_FIRST = 1024;
const NO_BYTES = new Uint8Array(0);

/** Collects consecutive batches of one partition. */
export class PartBuilder {
  readonly key: PartitionKey;
  readonly pages: Uint8Array[] = [];
  first: Offset = -1;
  end: Offset = 0;
  firstSequence: Sequence = 0;
  endSequence: Sequence = 0;
  records = 0;
  bytes = 0;
  maxTimestamp = 0;
  readonly #index = new IntegerWriter();
  /** The rest describes the page that is being filled. */
  readonly #runs = new IntegerWriter();
  #page: Uint8Array = NO_BYTES;
  #length = 0;
  #pageSequence: Sequence = 0;
  #pageTimestamp = 0;

  constructor(key: PartitionKey) {
    this.key = key;
  }

  /** Copies the batch. @param timestampMs the time by which the batch is found, and expires. */
  add(batch: BatchView, sequence: Sequence, timestampMs: number): void {
    const length = SEQUENCE_BYTES + batch.byteLength;
    if (this.#length + length > PAGE_BYTES) this.#endPage();
    if (this.first < 0) {
      this.first = batch.baseOffset;
      this.firstSequence = sequence;
    }
    if (this.#length === 0) this.#pageSequence = sequence;
    this.#runs.writeRun(this.#length === 0 ? 0 : sequence - this.endSequence, batch.lastOffsetDelta + 1);
    this.#reserve(length);
    writeI16(this.#page, this.#length, Math.floor(sequence / 2 ** 32));
    writeI32(this.#page, this.#length + 2, sequence % 2 ** 32);
    this.#page.set(batch.stored, this.#length + SEQUENCE_BYTES);
    this.#length += length;
    this.#pageTimestamp = Math.max(this.#pageTimestamp, timestampMs);
    this.end = batch.lastOffset + 1;
    this.endSequence = sequence + batch.lastOffsetDelta + 1;
    this.records += batch.recordCount;
    this.bytes += batch.byteLength;
  }

  /** Ends the last page. @returns the index. */
  finish(): Uint8Array {
    this.#endPage();
    return this.#index.take();
  }

  /** The first page grows, because an object may have a thousand short parts. A later one has room for as many such batches as fit. */
  #reserve(more: number): void {
    const needed = this.#length + more;
    if (needed <= this.#page.length) return;
    const wanted = this.pages.length === 0 ? Math.max(PAGE_BYTES_FIRST, needed * 2) : PAGE_BYTES;
    const grown = Buffer.allocUnsafeSlow(more * 2 > PAGE_BYTES ? needed : Math.min(PAGE_BYTES, wanted));
    grown.set(this.#page.subarray(0, this.#length));
    this.#page = grown;
  }

  #endPage(): void {
    const length = this.#length;
    if (length === 0) return;
    const { end, endSequence } = this;
    const maxTimestamp = this.#pageTimestamp;
    const facts = { length, checksum: checksum(this.#page, 0, length), end, maxTimestamp, firstSequence: this.#pageSequence, endSequence };
    writePageFacts(this.#index, { ...facts, runs: this.#runs.take() });
    this.pages.push(this.#page.subarray(0, length));
    this.maxTimestamp = Math.max(this.maxTimestamp, maxTimestamp);
    this.#page = NO_BYTES;
    this.#length = 0;
    this.#pageTimestamp = 0;
  }
}

export interface BuiltObject {
  /** Each has an ArrayBuffer of its own. */
  readonly pieces: readonly Uint8Array[];
  readonly places: readonly PartPlace[];
}

/** @param parts each has at least one batch. */
export function buildObject(parts: readonly PartBuilder[]): BuiltObject {
  const indexes = parts.map((part) => part.finish());
  const pages = parts.flatMap((part) => part.pages);
  let pagesAt = 0;
  let indexAt = lengthOf(pages);
  const places = parts.map((part, at): PartPlace => {
    const { key, first, end, firstSequence, endSequence, records, bytes, maxTimestamp } = part;
    const index = indexes[at];
    const position = { pagesAt, indexAt, indexLength: index.length, indexChecksum: checksum(index, 0, index.length) };
    pagesAt += lengthOf(part.pages);
    indexAt += index.length;
    return { key, first, end, firstSequence, endSequence, records, bytes, maxTimestamp, ...position };
  });
  return { pieces: [...pages, ...indexes, encodeEnd(places)], places };
}
