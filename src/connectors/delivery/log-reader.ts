import { setTimeout as sleep } from 'node:timers/promises';
import type { ReadPlace } from '../../broker/queues/connectors/ports.js';
import { Unavailable } from '../ports.js';
import { type GapListener, PartitionPages } from './partition-pages.js';
import type { ConnectorSite, InputStream, SinkRecord } from './ports.js';

export const READ_BYTES = 1024 * 1024;
/** The pause before a leader that could not answer is asked again. */
export const UNANSWERED_MS = 50;
const ANSWER_ATTEMPTS = 100;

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

/** Reads the committed records of several partitions, each in its order but in no order among them. It keeps one read in memory. */
export class LogReader {
  readonly cursors: readonly Cursor[];
  /** The last read reached the end of every partition. */
  isCaughtUp = false;
  /** The last read got a page of every partition. */
  isAnswered = false;
  readonly #site: ConnectorSite;
  readonly #tenant: string;
  readonly #onGap: GapListener | undefined;
  readonly #pages: PartitionPages[] = [];
  #firstCursor = 0;

  constructor(site: ConnectorSite, tenant: string, cursors: readonly Cursor[], onGap?: GapListener) {
    this.#onGap = onGap;
    this.#site = site;
    this.#tenant = tenant;
    this.cursors = cursors;
  }

  get isDone(): boolean {
    return this.cursors.every(({ next, stop }) => next >= stop);
  }

  /** The cursor of the record that `next` has just returned. */
  get cursorOfRecord(): Cursor {
    return this.#pages[0].cursor;
  }

  /** @returns null when `fill` is needed. */
  next(): SinkRecord | null {
    while (this.#pages.length > 0) {
      const record = this.#pages[0].next();
      if (record !== null) return record;
      this.#pages.shift();
    }
    return null;
  }

  /** Reads what there is now. The partitions take turns at being first. */
  async fill(): Promise<void> {
    const open = this.cursors.filter(({ next, stop }) => next < stop);
    const first = this.#firstCursor % Math.max(1, open.length);
    const cursors = [...open.slice(first), ...open.slice(0, first)];
    const pages = await this.#site.ask('read', { tenant: this.#tenant, places: cursors.map(placeOfCursor), bytesMax: READ_BYTES });
    const passedOver = pages.findIndex((page) => page !== null && page.next === page.from && page.next < page.end);
    this.#firstCursor = first + Math.max(1, passedOver);
    this.isAnswered = !pages.includes(null);
    this.isCaughtUp = pages.every((page, at) => page !== null && page.next >= Math.min(page.end, cursors[at].stop));
    for (const [at, page] of pages.entries()) {
      if (page === null) continue;
      const held = new PartitionPages(this.#site, cursors[at], this.#onGap);
      held.add(page);
      if (held.peek() || page.next > page.from) this.#pages.push(held);
    }
    if (this.#pages.length === 0 && !this.isCaughtUp) await sleep(UNANSWERED_MS);
  }
}
