import type { ObjectRange, RemoteStorage } from '../../storage/objects/ports.js';
import { NOT_LOADED } from '../../storage/ports.js';
import { BatchView } from '../batch/batch-view.js';
import { AT, readI32, readI64, setBaseOffset } from '../batch/layout.js';
import { rangeOf } from '../direct/reference.js';
import { SequenceRuns } from '../log/sequence-runs.js';
import type { BatchSequences, Offset, PartitionKey, Sequence } from '../ports.js';
import { eachBatch, hasSequence, type Page, readIndex } from './part-index.js';
import { RangeCache } from './range-cache.js';
import type { RemotePart } from './remote-object.js';

/** The share of the cache for indexes. */
const INDEX_SHARE = 1 / 8;
/** A reader is never read ahead for by more than this. */
const AHEAD_BYTES_MAX = 4 * 2 ** 20;

/** The batch that has a wanted sequence. */
export interface FoundBatch {
  readonly key: PartitionKey;
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
  /** The wanted record has its sequence less this as its offset delta, and so have the following ones below `runEnd`. */
  readonly firstSequence: Sequence;
  readonly runEnd: Sequence;
}

export type BatchVisitor = (batch: BatchView, sequences: BatchSequences) => boolean;

const asIs = (bytes: Uint8Array): Uint8Array => bytes;

/** Reads the remote records of one journal from memory. What is not there is loaded, and the read throws NOT_LOADED meanwhile. */
export class RemoteReader {
  readonly #pages: RangeCache<Uint8Array>;
  readonly #indexes: RangeCache<readonly Page[]>;
  readonly #view = new BatchView();
  readonly #sequences = new SequenceRuns();
  #waiting: (() => void)[] = [];

  constructor(remote: RemoteStorage | null, cacheBytes: number) {
    this.#pages = new RangeCache(remote, cacheBytes * (1 - INDEX_SHARE), () => this.#wake());
    this.#indexes = new RangeCache(remote, cacheBytes * INDEX_SHARE, () => this.#wake());
  }

  /** Calls back once, when something was loaded or on the next tick. */
  whenReadable(done: () => void): void {
    this.#waiting.push(done);
  }

  onTick(): void {
    this.#pages.onTick();
    this.#indexes.onTick();
    if (this.#waiting.length > 0) this.#wake();
  }

  close(): void {
    this.#pages.close();
    this.#indexes.close();
    this.#waiting = [];
  }

  /**
   * Visits the batches of a part that end after `offset`, and reads ahead behind the last page that it gets to.
   * @param next the part that follows, if there is one.
   * @returns false if the visitor ended it. @throws NOT_LOADED.
   */
  read(part: RemotePart, next: RemotePart | undefined, offset: Offset, aheadBytes: number, visit: BatchVisitor): boolean {
    const pages = this.#pagesOf(part);
    for (const [at, page] of pages.entries()) {
      if (page.end <= offset) continue;
      const bytes = this.#pages.find(page, asIs);
      if (bytes !== null && this.#visitPage(page, bytes, offset, visit)) continue;
      const rest = this.#readAhead(pages, at + 1, Math.min(aheadBytes, AHEAD_BYTES_MAX));
      if (rest > 0 && next !== undefined) this.#readAhead(this.#indexes.readAhead(indexOf(next, 0), parserOf(next)) ?? [], 0, rest);
      if (bytes === null) throw NOT_LOADED;
      return false;
    }
    return true;
  }

  /** Visits the batches of the pages that have a record of this time or a later one. @returns false if the visitor ended it. @throws NOT_LOADED. */
  readSince(part: RemotePart, offset: Offset, timestampMs: number, visit: BatchVisitor): boolean {
    for (const page of this.#pagesOf(part)) {
      if (page.end <= offset || page.maxTimestamp < timestampMs) continue;
      const bytes = this.#pages.find({ ...page, aheadTo: page.offset + page.length }, asIs);
      if (bytes === null) throw NOT_LOADED;
      if (!this.#visitPage(page, bytes, offset, visit)) return false;
    }
    return true;
  }

  /** The batch with the sequence, if one of the parts has it. The parts must be all that may. @throws NOT_LOADED. */
  find(parts: readonly RemotePart[], sequence: Sequence): FoundBatch | null {
    let isUnknown = false;
    for (const part of parts) {
      // The indexes of an object lie together, and the other parts may be asked for too.
      const pages = this.#indexes.find(indexOf(part, part.object.bytes), parserOf(part));
      const at = pages?.findIndex((page) => hasSequence(page, sequence)) ?? -1;
      isUnknown ||= pages === null;
      if (pages === null || at < 0) continue;
      const bytes = this.#pages.find(pages[at], asIs);
      this.#readAhead(pages, at + 1, 1);
      if (bytes === null) throw NOT_LOADED;
      return batchOf(part.key, pages[at], bytes, sequence);
    }
    if (isUnknown) throw NOT_LOADED;
    return null;
  }

  /** Loads what `find` will need, as far as there is room. */
  findAhead(parts: readonly RemotePart[], sequence: Sequence): void {
    for (const part of parts) {
      const page = this.#indexes.readAhead(indexOf(part, part.object.bytes), parserOf(part))?.find((it) => hasSequence(it, sequence));
      if (page !== undefined) this.#pages.readAhead(page, asIs);
    }
  }

  /** Keeps a direct batch in memory for its first readers. */
  keep(range: ObjectRange, batch: Uint8Array): void {
    this.#pages.put(range, batch);
  }

  /**
   * The batch that the reference from `from` to before `to` stands for, with its base offset. Null if it is not in memory.
   * @param load now: the caller waits for it. ahead: it is loaded if there is room. never: it is not loaded.
   */
  resolve(bytes: Uint8Array, from: number, to: number, load: 'now' | 'ahead' | 'never'): Uint8Array | null {
    const range = rangeOf(bytes, from, to);
    const pages = this.#pages;
    const batch = load === 'now' ? pages.find(range, asIs) : load === 'ahead' ? pages.readAhead(range, asIs) : pages.peek(range);
    if (batch !== null) setBaseOffset(batch, 0, readI64(bytes, from + AT.baseOffset)); // No other reference has this range.
    return batch;
  }

  /** @throws NOT_LOADED. */
  #pagesOf(part: RemotePart): readonly Page[] {
    const pages = this.#indexes.find(indexOf(part, 0), parserOf(part));
    if (pages === null) throw NOT_LOADED;
    return pages;
  }

  #visitPage({ runs, firstSequence }: Page, bytes: Uint8Array, offset: Offset, visit: BatchVisitor): boolean {
    const view = this.#view;
    const sequences = this.#sequences.reset(runs, 0, runs.length, firstSequence);
    return eachBatch(bytes, (from, to) => {
      view.reset(bytes, from, to);
      const count = view.lastOffsetDelta + 1;
      const goesOn = view.lastOffset < offset || visit(view, sequences);
      sequences.skip(count);
      return goesOn;
    });
  }

  /** @returns how many of the bytes the pages did not have. */
  #readAhead(pages: readonly Page[], from: number, bytes: number): number {
    let rest = bytes;
    for (let at = from; at < pages.length && rest > 0; at += 1) {
      this.#pages.readAhead(pages[at], asIs);
      rest -= pages[at].length;
    }
    return rest;
  }

  #wake(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const done of waiting) done();
  }
}

function indexOf({ object, indexAt, indexLength, indexChecksum }: RemotePart, aheadTo: number): ObjectRange {
  const range = { name: object.name, offset: indexAt, length: indexLength, checksum: indexChecksum };
  return { ...range, aheadTo: Math.max(aheadTo, indexAt + indexLength) };
}

function parserOf(part: RemotePart): (index: Uint8Array) => readonly Page[] {
  return (index) => readIndex(part, index);
}

function batchOf(key: PartitionKey, { sequences }: Page, bytes: Uint8Array, sequence: Sequence): FoundBatch | null {
  let found: FoundBatch | null = null;
  let offsetDelta = sequences.placeOf(sequence);
  eachBatch(bytes, (from, to) => {
    const count = readI32(bytes, from + AT.lastOffsetDelta) + 1;
    if (offsetDelta < count) found = { key, bytes, from, to, firstSequence: sequence - offsetDelta, runEnd: sequences.runEnd };
    offsetDelta -= count;
    return found === null;
  });
  return found;
}
