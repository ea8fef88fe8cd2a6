import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { Value } from '../../base/values.js';
import { BadValue } from '../../base/values.js';
import type { MemoryChange } from '../../broker/queues/connectors/ports.js';
import type { RuleSchemas, StoredRecord } from '../../rules/ports.js';
import type { ConnectorPlan } from '../control/ports.js';
import type { BatchLimits, Row } from '../ports.js';
import { DEAD_LETTERS_PREFIX, openDeadLetter } from './dead-letters.js';
import type { TrackedMemory } from './decoder-memory.js';
import type { Cursor } from './log-reader.js';
import type { MergingReader } from './merging-reader.js';
import type { SinkRecord } from './ports.js';
import type { Offsets } from './progress.js';
import type { Selection } from './selection.js';

/** Other connectors of the thread get a turn after this time. */
const TURN_MS = 10;
/** Reads are at least so far apart, so that a steady flow is read in few large pieces. */
const READ_PAUSE_MS = 10;
const READ_PAUSE_MS_MAX = 250;
/** Without a matching record, a collection still ends after this time, so that the position moves. */
const EMPTY_MS = 500;
/** A record keeps its whole page in memory, with the records that did not match. This limits that memory beyond the batch's own. */
const PAGE_BYTES_MAX = 32 * 1024 * 1024;
const VALUE_BYTES = 16;
const NO_ROWS: readonly Row[] = [];

/** A matching record, with what the rule made of it. */
export interface Item {
  readonly cursor: Cursor;
  /** In the cursor's partition. For a dead letter it is not that of `record`. */
  readonly offset: number;
  readonly record: StoredRecord;
  /** The highest timestamp of the batch's items in this partition so far. Sorting by it keeps each partition in order. */
  readonly orderMs: number;
  readonly memory: readonly MemoryChange[];
  rows: readonly Row[];
  /** Its rows were left out, because the record has expired. */
  isExpired?: true;
  /** Why it needs a dead letter. */
  fault: string | null;
}

export interface Collected {
  /** Merged by time. The same ranges always give the same order, however they were read. */
  readonly items: readonly Item[];
  readonly ends: Offsets;
  /** Everything that was stored before this time has been read. 0 if more was waiting. */
  readonly caughtUpMs: number;
}

export interface CollectorParts {
  readonly plan: ConnectorPlan;
  readonly selection: Selection;
  readonly schemas: RuleSchemas;
  readonly memory: TrackedMemory;
  readonly isRaw: boolean;
  readonly signal: AbortSignal;
}

/** Reads records and runs the rule on them, until there is a batch. */
export class Collector {
  readonly #parts: CollectorParts;
  readonly #reader: MergingReader;
  readonly #deadLetterStream: string;
  #items = new Map<Cursor, Item[]>();
  #rows = 0;
  #bytes = 0;
  #pageBytes = 0;
  readonly #pages = new Set<Uint8Array>();
  #readAtMs = 0;
  #readDateMs = 0;

  constructor(parts: CollectorParts, reader: MergingReader) {
    this.#parts = parts;
    this.#reader = reader;
    this.#deadLetterStream = DEAD_LETTERS_PREFIX + parts.plan.name;
  }

  /** Collects everything up to the stops of the cursors. */
  async collectAll(): Promise<Collected> {
    const starts = this.#begin();
    while (!this.#reader.isDone) {
      await this.#read(READ_PAUSE_MS_MAX);
      await this.#takeRecords(() => false);
    }
    return this.#end(starts, 0);
  }

  async collect({ rowsMax, bytesMax, lingerMs }: BatchLimits): Promise<Collected> {
    const starts = this.#begin();
    const isFull = (): boolean => this.#rows >= rowsMax || this.#bytes >= bytesMax || this.#pageBytes >= bytesMax + PAGE_BYTES_MAX;
    const pauseMs = Math.min(Math.max(lingerMs, READ_PAUSE_MS), READ_PAUSE_MS_MAX);
    const beganMs = performance.now();
    // The first record may have arrived right after the read before the one that found it.
    let oldestMs = this.#readAtMs;
    await this.#takeRecords(isFull);
    while (!isFull() && !this.#reader.isDone) {
      const isEmpty = this.#items.size === 0;
      const waitedMs = performance.now() - (isEmpty ? beganMs : oldestMs);
      const { isCaughtUp } = this.#reader;
      if (waitedMs >= (isEmpty ? EMPTY_MS : lingerMs + (isCaughtUp ? 0 : EMPTY_MS)))
        return this.#end(starts, isCaughtUp ? this.#readDateMs : 0);
      if (isEmpty && isCaughtUp && !(await this.#reader.wait(this.#parts.plan.definition.id))) return this.#end(starts, 0);
      if (isEmpty) oldestMs = performance.now();
      await this.#read(pauseMs, isEmpty ? 0 : oldestMs + lingerMs);
      await this.#takeRecords(isFull);
    }
    return this.#end(starts, 0);
  }

  /** @param dueMs a pause does not last beyond this time; 0: no such time. */
  async #read(pauseMs: number, dueMs = 0): Promise<void> {
    const leftMs = Math.min(this.#readAtMs + pauseMs, dueMs || Number.POSITIVE_INFINITY) - performance.now();
    if (this.#reader.isCaughtUp && leftMs > 0) await sleep(Math.ceil(leftMs));
    this.#parts.signal.throwIfAborted();
    this.#readAtMs = performance.now();
    this.#readDateMs = Date.now();
    await this.#reader.fill();
  }

  async #takeRecords(isFull: () => boolean): Promise<void> {
    while (this.#takeForOneTurn(isFull)) {
      await nextTurn();
      this.#parts.signal.throwIfAborted();
    }
  }

  /** @returns whether the turn was too short. */
  #takeForOneTurn(isFull: () => boolean): boolean {
    const endMs = performance.now() + TURN_MS;
    while (!isFull()) {
      const stored = this.#reader.next();
      if (stored === null) return false;
      const record = this.#selected(stored);
      if (record !== null) this.#add(record, stored.offset);
      if (performance.now() >= endMs) return true;
    }
    return false;
  }

  #selected(stored: SinkRecord): StoredRecord | null {
    if (stored.stream === this.#deadLetterStream) return openDeadLetter(stored)?.record ?? null;
    const { untilMs } = this.#parts.plan.definition;
    return this.#parts.selection.matches(stored) && (untilMs === null || stored.timestampMs < untilMs) ? stored : null;
  }

  #add(record: StoredRecord, offset: number): void {
    const { selection, memory, isRaw } = this.#parts;
    const { cursors, rank, memory: page } = this.#reader;
    const cursor = cursors[rank];
    let rows = NO_ROWS;
    let fault: string | null = null;
    try {
      rows = selection.rowsOf(record, this.#parts, isRaw);
    } catch (error) {
      if (!(error instanceof BadValue)) throw error;
      fault = error.message;
    }
    const earlier = this.#items.get(cursor);
    const orderMs = earlier === undefined ? record.timestampMs : Math.max(record.timestampMs, earlier[earlier.length - 1].orderMs);
    const item = { cursor, offset, record, orderMs, rows, fault, memory: memory.takeChanges() };
    if (earlier === undefined) this.#items.set(cursor, [item]);
    else earlier.push(item);
    let rowBytes = 0;
    if (selection.rule !== null) for (const { fields } of rows) rowBytes += weightOf(fields);
    this.#rows += Math.max(1, rows.length);
    this.#bytes += Math.max(rowBytes, record.value?.length ?? 0);
    if (this.#pages.has(page)) return;
    this.#pages.add(page);
    this.#pageBytes += page.length;
  }

  /** @returns the offsets of the cursors. */
  #begin(): number[] {
    this.#rows = 0;
    this.#bytes = 0;
    this.#pageBytes = 0;
    return this.#reader.cursors.map(({ next }) => next);
  }

  #end(starts: readonly number[], caughtUpMs: number): Collected {
    const { cursors } = this.#reader;
    const items: Item[] = [];
    for (const cursor of cursors) for (const item of this.#items.get(cursor) ?? []) items.push(item);
    if (this.#items.size > 1) items.sort((one, other) => one.orderMs - other.orderMs);
    this.#items = new Map();
    this.#pages.clear();
    const ends = Object.fromEntries(cursors.filter(({ next }, at) => next !== starts[at]).map(({ key, next }) => [key, next]));
    return { items, ends, caughtUpMs };
  }
}

/** Whether the item is a dead letter that is tried again. */
export function isRetried({ cursor, record }: Item): boolean {
  return cursor.stream.name !== record.stream;
}

/** Roughly the memory of a value. A rule can make rows that are much larger than their record. */
export function weightOf(value: Value): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return VALUE_BYTES + value.length;
  if (typeof value !== 'object' || value === null) return VALUE_BYTES;
  let weight = VALUE_BYTES;
  for (const inner of Object.values(value)) weight += weightOf(inner);
  return weight;
}
