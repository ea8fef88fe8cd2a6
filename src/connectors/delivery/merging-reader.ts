import { setTimeout as sleep } from 'node:timers/promises';
import type { ReadPlace } from '../../broker/queues/connectors/ports.js';
import { Unavailable } from '../ports.js';
import { type Cursor, placeOfCursor, READ_BYTES, UNANSWERED_MS } from './log-reader.js';
import type { Follower } from './lookout.js';
import { type GapListener, PartitionPages } from './partition-pages.js';
import type { ConnectorSite, SinkRecord } from './ports.js';

/*
  Merges partitions by the timestamps of their records, and keeps the order within each partition.

  Leaders answer at different moments, so one read can show a record but miss an earlier one of another partition. The reader therefore
  works in rounds. The ends that a first read reports are *due*. Then it asks for the ends again, which gives the *horizon*: whatever was
  acknowledged before a due record was published lies below it. The round merges up to the horizon until all due records are returned.
  Because a round is finite, a producer with a wrong clock cannot starve a partition.
*/

/** The partitions that have unread records share this read-ahead. */
const AHEAD_BYTES = 2 * 1024 * 1024;
const PAGE_BYTES_MIN = 8 * 1024;
/** Pages have whole batches, which can be large. Beyond this size, the pages in memory are merged without the other partitions. */
const HELD_BYTES_MAX = 64 * 1024 * 1024;
/** A partition that cannot be read holds back the others for this time. */
const SILENCE_MS = 5000;
/** A strict reader never goes on without a partition. It reports an outage after this time. */
const STRICT_SILENCE_MS = 30_000;

export interface MergeParts {
  readonly site: Pick<ConnectorSite, 'ask' | 'decoderOf'>;
  readonly tenant: string;
  /** The target overwrites by key, so order matters more than progress. */
  readonly isStrict: boolean;
  readonly onGap: GapListener;
  /** Throws if the cursors no longer cover the sink's streams. */
  readonly checkStreams: () => void;
  readonly follower?: Follower | undefined;
}

interface Input {
  readonly pages: PartitionPages;
  /** The index of its cursor, which decides between equal timestamps. */
  readonly rank: number;
  /** The end of the partition, as its leader last reported it. */
  end: number;
  due: number;
  horizon: number;
  silentSinceMs: number | null;
}

export class MergingReader {
  readonly cursors: readonly Cursor[];
  /** The index in `cursors` of the record that `next` has just returned. */
  rank = 0;
  /** The memory that stays in use for as long as that record does. */
  memory: Uint8Array = new Uint8Array(0);
  readonly #parts: MergeParts;
  readonly #inputs: readonly Input[];
  /** A binary heap of the inputs that have a record. It is empty while the merge needs a read. */
  #heap: Input[] = [];
  /** The number of inputs with due records. A round ends at 0. */
  #dueCount = 0;
  #hasHorizon = false;
  /** The last `fill` began a round, and every leader answered. */
  #isRoundFresh = false;

  constructor(parts: MergeParts, cursors: readonly Cursor[]) {
    this.#parts = parts;
    this.cursors = cursors;
    this.#inputs = cursors.map((cursor, rank) => {
      return { pages: new PartitionPages(parts.site, cursor, parts.onGap), rank, end: 0, due: 0, horizon: 0, silentSinceMs: null };
    });
  }

  get isDone(): boolean {
    return this.cursors.every(({ next, stop }) => next >= stop);
  }

  /** Every record that was stored before the last `fill` has been returned. */
  get isCaughtUp(): boolean {
    return this.#isRoundFresh && this.#dueCount === 0;
  }

  /** @returns null when `fill` is needed. */
  next(): SinkRecord | null {
    const heap = this.#heap;
    while (heap.length > 0 && this.#dueCount > 0) {
      const input = heap[0];
      const wasDue = isDue(input);
      const record = input.pages.take();
      this.rank = input.rank;
      this.memory = input.pages.memory;
      if (!input.pages.peek()) {
        heap[0] = heap[heap.length - 1];
        heap.length = isBelowHorizon(input) ? 0 : heap.length - 1;
      }
      siftDown(heap);
      if (wasDue && !isDue(input)) this.#dueCount -= 1;
      if (record !== null) return record;
    }
    return null;
  }

  /** Reads what the merge needs next. It may take several calls until `next` has a record. */
  async fill(): Promise<void> {
    this.#skipUnwanted();
    const inputs = this.#inputs.filter(({ pages: { cursor } }) => cursor.next < cursor.stop);
    const isOverfull = inputs.reduce((sum, { pages }) => sum + pages.heldBytes, 0) > HELD_BYTES_MAX;
    const needsRead = (): boolean => !isOverfull && inputs.some((input) => !input.pages.peek() && isBelowHorizon(input));
    this.#isRoundFresh = false;
    if (this.#dueCount === 0) await this.#beginRound(inputs, isOverfull);
    if (!this.#hasHorizon && inputs.some(isDue)) await this.#findHorizon(inputs);
    if (this.#hasHorizon && needsRead()) await this.#read(inputs.filter(isBelowHorizon));
    this.#heap = this.#hasHorizon && !needsRead() ? inputs.filter(({ pages }) => pages.peek()).sort(compare) : [];
    this.#dueCount = inputs.filter(isDue).length;
    if (this.#heap.length === 0 && inputs.some(({ silentSinceMs }) => silentSinceMs !== null)) await sleep(UNANSWERED_MS);
  }

  /** Resolves when there may be new records, or after about a second. @returns false if it is known that none of them is for the sink. */
  async wait(reader: string): Promise<boolean> {
    const { site, tenant, follower } = this.#parts;
    const open = this.cursors.filter(({ next, stop }) => next < stop);
    const outlook = (await follower?.wait(open)) ?? 'unknown';
    if (outlook === 'unknown') await site.ask('wait', { tenant, places: open.map(placeOfCursor), reader });
    this.#skipUnwanted();
    return outlook !== 'nothing' || this.#inputs.some(({ pages }) => pages.heldBytes > 0);
  }

  #skipUnwanted(): void {
    const { follower } = this.#parts;
    if (follower === undefined) return;
    for (const { pages } of this.#inputs) pages.maybeSkipTo(follower.firstWantedFrom(pages.cursor.key, pages.cursor.next));
  }

  async #beginRound(inputs: readonly Input[], isOverfull: boolean): Promise<void> {
    this.#hasHorizon = false;
    this.#isRoundFresh = !isOverfull && (await this.#read(inputs));
    for (const input of inputs) input.due = Math.max(input.end, input.pages.readEnd);
  }

  async #findHorizon(inputs: readonly Input[]): Promise<void> {
    const { site, tenant, checkStreams } = this.#parts;
    // A place beyond the end spares the leader from looking up a timestamp.
    const places = inputs.map((input) => placeOf(input, Number.MAX_SAFE_INTEGER));
    const extents = inputs.length === 1 ? inputs : await site.ask('measure', { tenant, places });
    checkStreams();
    let isComplete = true;
    for (const [at, input] of inputs.entries()) {
      input.horizon = Math.max(input.due, extents[at]?.end ?? 0);
      if (extents[at] === null && !this.#maybeLeaveOut(input)) isComplete = false;
    }
    this.#hasHorizon = isComplete;
  }

  /** Reads a page of each input that has room, the emptiest first. @returns whether all inputs were read. */
  async #read(inputs: readonly Input[]): Promise<boolean> {
    const { site, tenant } = this.#parts;
    const behind = inputs.filter(({ pages, end }) => pages.cursor.next < end).length;
    const pageBytesMax = Math.max(PAGE_BYTES_MIN, Math.floor(AHEAD_BYTES / Math.max(8, 2 * behind)));
    // A read tops up every input that is on its last page, so that each of them does not need a request of its own.
    const asked = inputs.filter(({ pages }) => pages.heldBytes < 1.5 * pageBytesMax).sort((a, b) => a.pages.heldBytes - b.pages.heldBytes);
    const places = asked.map((input) => placeOf(input, input.pages.readEnd));
    const pages = await site.ask('read', { tenant, places, bytesMax: READ_BYTES, pageBytesMax });
    for (const [at, page] of pages.entries()) {
      const input = asked[at];
      if (page === null) {
        this.#maybeLeaveOut(input);
        continue;
      }
      if (page.next > page.from || page.next >= page.end) input.silentSinceMs = null;
      input.pages.add(page);
      input.pages.peek();
      input.end = page.end;
      // The end moves back when a stream in memory begins again.
      input.due = Math.min(input.due, page.end);
      input.horizon = Math.min(input.horizon, page.end);
    }
    return asked.length === inputs.length && !pages.includes(null);
  }

  /** Notes that a leader has not answered. @returns whether the round goes on without the unread records of its partition. */
  #maybeLeaveOut(input: Input): boolean {
    const { isStrict } = this.#parts;
    const { cursor, readEnd } = input.pages;
    input.silentSinceMs ??= performance.now();
    if (performance.now() - input.silentSinceMs < (isStrict ? STRICT_SILENCE_MS : SILENCE_MS)) return false;
    if (isStrict) throw new Unavailable(`partition ${cursor.partition} of "${cursor.stream.name}" cannot be read at the moment`);
    input.due = Math.min(input.due, readEnd);
    input.horizon = input.due;
    this.#isRoundFresh = false;
    return true;
  }
}

function placeOf({ pages }: Input, from: number): ReadPlace {
  return { ...placeOfCursor(pages.cursor), from };
}

function isDue({ pages: { cursor }, due }: Input): boolean {
  return cursor.next < due && cursor.next < cursor.stop;
}

function isBelowHorizon({ pages, horizon }: Input): boolean {
  return pages.readEnd < horizon && pages.readEnd < pages.cursor.stop;
}

function compare(one: Input, other: Input): number {
  return one.pages.timeMs - other.pages.timeMs || one.rank - other.rank;
}

/** Restores the heap after its first element has changed. */
function siftDown(heap: Input[]): void {
  for (let at = 0, child = 1; child < heap.length; at = child, child = 2 * at + 1) {
    if (child + 1 < heap.length && compare(heap[child + 1], heap[child]) < 0) child += 1;
    const parent = heap[at];
    if (compare(parent, heap[child]) < 0) return;
    heap[at] = heap[child];
    heap[child] = parent;
  }
}
