import { setTimeout as sleep } from 'node:timers/promises';
import type { ReadPlace, RecordPage } from '../../broker/queues/connectors/ports.js';
import { BatchError } from '../../journal/batch/batch-error.js';
import { BatchView } from '../../journal/batch/batch-view.js';
import { AT, LENGTH_EXCLUDES, readI32 } from '../../journal/batch/layout.js';
import { Unavailable } from '../ports.js';
import type { ConnectorSite, InputStream, RecordDecoder, SinkRecord } from './ports.js';

const READ_BYTES = 1024 * 1024;
/** The pause before a leader that could not answer is asked again. */
const UNANSWERED_MS = 50;
const ANSWER_ATTEMPTS = 100;
const IDLE_MS = 500;

/** A place in one partition. */
export interface Cursor {
  /** The name of its offset in a connector's state. */
  readonly key: string;
  readonly stream: InputStream;
  readonly partition: number;
  /** Everything before it has been returned. */
  next: number;
  /** Records from here on are not read. */
  stop: number;
}

export function cursorOf(stream: InputStream, partition: number, next: number, stop: number = Number.POSITIVE_INFINITY): Cursor {
  return { key: `${stream.id}.${partition}`, stream, partition, next, stop };
}

export function placeOfCursor({ stream, partition, next }: Cursor): ReadPlace {
  return { stream: stream.name, streamId: stream.id, partition, from: next };
}

/** Repeats a request about places until every leader has answered it. */
export async function answersOfAll<Answer>(ask: () => Promise<readonly (Answer | null)[]>): Promise<Answer[]> {
  for (let left = ANSWER_ATTEMPTS; left > 0; left -= 1) {
    const answers = await ask();
    if (!answers.includes(null)) return answers.filter((answer) => answer !== null);
    await sleep(UNANSWERED_MS);
  }
  throw new Unavailable('a stream cannot be read at the moment');
}

/** Reads the committed records of several partitions, each in its order. It keeps one read in memory. */
export class LogReader {
  readonly cursors: readonly Cursor[];
  /** The records from the cursor's position to before `to` no longer exist. */
  onGap: (cursor: Cursor, to: number) => void = () => {};
  /** The last read reached the end of every partition. */
  isCaughtUp = false;
  readonly #site: ConnectorSite;
  readonly #tenant: string;
  readonly #pages: (readonly [Cursor, RecordPage])[] = [];
  readonly #batch = new BatchView();
  /** Null between two batches. */
  #decode: RecordDecoder | null = null;
  /** Where the next batch of the first page begins. */
  #at = 0;
  #firstCursor = 0;

  constructor(site: ConnectorSite, tenant: string, cursors: readonly Cursor[]) {
    this.#site = site;
    this.#tenant = tenant;
    this.cursors = cursors;
  }

  get isDone(): boolean {
    return this.cursors.every(({ next, stop }) => next >= stop);
  }

  /** The cursor of the record that `next` has just returned. */
  get cursor(): Cursor {
    return this.#pages[0][0];
  }

  /** The memory that stays in use for as long as that record does. */
  get memory(): Uint8Array {
    return this.#batch.recordsBytes;
  }

  /** @returns null when `fill` is needed. */
  next(): SinkRecord | null {
    while (this.#pages.length > 0) {
      const [cursor, { bytes, next }] = this.#pages[0];
      if (this.#decode !== null && this.#advance(cursor)) return this.#decode(this.#batch);
      this.#decode = null;
      if (this.#at < bytes.length && cursor.next < cursor.stop) {
        const from = this.#at;
        this.#at += readI32(bytes, from + AT.batchLength) + LENGTH_EXCLUDES;
        this.#batch.reset(bytes, from, this.#at);
        this.#decode = this.#site.decoderOf(cursor.stream, cursor.partition, this.#batch.stored);
      } else {
        cursor.next = Math.min(next, cursor.stop);
        this.#pages.shift();
        this.#at = 0;
      }
    }
    return null;
  }

  /** Reads what there is now. The partitions take turns at being first. */
  async fill(): Promise<void> {
    const open = this.#openCursors();
    const first = this.#firstCursor % Math.max(1, open.length);
    const cursors = [...open.slice(first), ...open.slice(0, first)];
    const pages = await this.#site.ask('read', { tenant: this.#tenant, places: cursors.map(placeOfCursor), bytesMax: READ_BYTES });
    const passedOver = pages.findIndex((page) => page !== null && page.next === page.from && page.next < page.end);
    this.#firstCursor = first + Math.max(1, passedOver);
    this.isCaughtUp = pages.every((page, at) => page !== null && page.next >= Math.min(page.end, cursors[at].stop));
    for (const [at, page] of pages.entries()) if (page !== null) this.#take(cursors[at], page);
    if (this.#pages.length === 0 && !this.isCaughtUp) await sleep(UNANSWERED_MS);
  }

  /** Resolves when there may be new records, or within a second. */
  async wait(reader: string): Promise<void> {
    const places = this.#openCursors().map(placeOfCursor);
    await (places.length === 0 ? sleep(IDLE_MS) : this.#site.ask('wait', { tenant: this.#tenant, places, reader }));
  }

  #openCursors(): Cursor[] {
    return this.cursors.filter(({ next, stop }) => next < stop);
  }

  #take(cursor: Cursor, page: RecordPage): void {
    // A stream in memory begins again after a restart, so it may never reach an offset that it once had.
    if (Number.isFinite(cursor.stop) && (page.from < cursor.next || cursor.stream.isInMemory))
      cursor.stop = Math.min(cursor.stop, page.end);
    const from = Math.min(page.from, cursor.stop);
    if (from > cursor.next) this.onGap(cursor, from);
    cursor.next = from;
    if (page.next > from) this.#pages.push([cursor, page]);
  }

  /** Earlier versions stored compressed batches without reading them, so one may be damaged. */
  #advance(cursor: Cursor): boolean {
    const batch = this.#batch;
    try {
      while (batch.next() && batch.offset < cursor.stop) {
        if (batch.offset < cursor.next) continue;
        batch.checkHeaders();
        cursor.next = batch.offset + 1;
        return true;
      }
    } catch (error) {
      if (!(error instanceof BatchError)) throw error;
      this.onGap(cursor, batch.lastOffset + 1);
    }
    return false;
  }
}
