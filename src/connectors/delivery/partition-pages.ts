import type { RecordPage } from '../../broker/queues/connectors/ports.js';
import { BatchError } from '../../journal/batch/batch-error.js';
import { BatchView } from '../../journal/batch/batch-view.js';
import { AT, CODEC, LENGTH_EXCLUDES, readI32 } from '../../journal/batch/layout.js';
import type { Cursor } from './log-reader.js';
import type { ConnectorSite, RecordDecoder, SinkRecord } from './ports.js';

/** Reports that the records from the cursor's position to before `to` no longer exist. */
export type GapListener = (cursor: Cursor, to: number) => void;

/** The pages of one partition that have been read but not yet decoded. Taking a record moves the cursor. */
export class PartitionPages {
  readonly cursor: Cursor;
  /** The offset at which the next read begins. */
  readEnd: number;
  heldBytes = 0;
  /** The time of the record that `peek` has found. A compressed batch has one time, so that a merge inflates one batch at a time. */
  timeMs = 0;
  readonly #site: Pick<ConnectorSite, 'decoderOf'>;
  readonly #onGap: GapListener;
  readonly #pages: RecordPage[] = [];
  #batch = new BatchView();
  /** Null between two batches. */
  #decode: RecordDecoder | null = null;
  /** Where the next batch of the first page begins. */
  #at = 0;
  /** The batch is positioned at a record that has not been taken. */
  #isAtRecord = false;

  constructor(site: Pick<ConnectorSite, 'decoderOf'>, cursor: Cursor, onGap: GapListener = () => {}) {
    this.#site = site;
    this.#onGap = onGap;
    this.cursor = cursor;
    this.readEnd = cursor.next;
  }

  /** The memory that the record from `take` keeps in use. It is valid until the next `peek`. */
  get memory(): Uint8Array {
    return this.#batch.recordsBytes;
  }

  /** Adds the result of a read from `readEnd`. */
  add(page: RecordPage): void {
    const { cursor, readEnd } = this;
    // A stream in memory begins again after a restart, so it may never reach an offset that it once had.
    if (Number.isFinite(cursor.stop) && (page.from < readEnd || cursor.stream.isInMemory)) cursor.stop = Math.min(cursor.stop, page.end);
    if (page.from === readEnd && page.next === readEnd) return;
    this.#pages.push(page);
    this.heldBytes += page.bytes.length;
    this.readEnd = page.next;
  }

  /** Passes over records that need not be read. It does nothing while pages are held. */
  maybeSkipTo(offset: number): void {
    if (this.#pages.length > 0) return;
    this.readEnd = Math.min(offset, this.cursor.stop);
    this.cursor.next = this.readEnd;
  }

  /** Finds the next record without taking it. @returns false if the pages have no more. */
  peek(): boolean {
    while (!this.#isAtRecord) {
      if (this.#decode === null && !this.#openBatch()) return false;
      if (this.#batch.codec !== CODEC.none && !this.#batch.isMerged) {
        this.timeMs = this.#batch.baseTimestamp;
        return true;
      }
      this.#isAtRecord = this.#advance();
      this.timeMs = this.#batch.timestamp;
    }
    return true;
  }

  /** Takes the record that `peek` has found. @returns null if that was the end of a compressed batch instead. */
  take(): SinkRecord | null {
    if (this.#decode === null || !(this.#isAtRecord || this.#advance())) return null;
    this.#isAtRecord = false;
    this.cursor.next = this.#batch.offset + 1;
    return this.#decode(this.#batch);
  }

  /** @returns null if the pages have no more records. */
  next(): SinkRecord | null {
    while (this.peek()) {
      const record = this.take();
      if (record !== null) return record;
    }
    return null;
  }

  #openBatch(): boolean {
    const { cursor } = this;
    while (this.#pages.length > 0) {
      const { bytes, from, next } = this.#pages[0];
      const at = this.#at;
      if (at === 0) {
        const first = Math.min(from, cursor.stop);
        if (first > cursor.next) this.#onGap(cursor, first);
        cursor.next = first;
      }
      if (at < bytes.length && cursor.next < cursor.stop) {
        this.#at += readI32(bytes, at + AT.batchLength) + LENGTH_EXCLUDES;
        this.#batch.reset(bytes, at, this.#at);
        this.#decode = this.#site.decoderOf(cursor.stream, cursor.partition, this.#batch.stored);
        return true;
      }
      cursor.next = Math.min(next, cursor.stop);
      this.#pages.shift();
      this.heldBytes -= bytes.length;
      this.#at = 0;
      this.#batch = new BatchView(); // The old view would keep the page of an idle partition in memory.
    }
    return false;
  }

  /** Earlier versions stored compressed batches without reading them, so one may be damaged. */
  #advance(): boolean {
    const { cursor } = this;
    const batch = this.#batch;
    try {
      while (batch.next() && batch.offset < cursor.stop) {
        if (batch.offset < cursor.next) continue;
        batch.checkHeaders();
        return true;
      }
    } catch (error) {
      if (!(error instanceof BatchError)) throw error;
      this.#onGap(cursor, batch.lastOffset + 1);
    }
    this.#decode = null;
    return false;
  }
}
