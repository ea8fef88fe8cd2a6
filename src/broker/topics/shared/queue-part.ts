import type { RowSink } from '../../../journal/cursor/cursor-journal.js';
import { ANY_TOKEN, newTaken, RELEASE, type RecordReader, type Release } from '../../../journal/cursor/cursor-options.js';
import { restoreCursor } from '../../../journal/cursor/cursor-restore.js';
import { createCursor, type QueueCursor } from '../../../journal/cursor/queue-cursor.js';
import { Waiter } from '../../../journal/cursor/waiter.js';
import type { GroupLog, RecordVisitor, Sequence, StateTable } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import { WireViolation } from '../../../wire/violation.js';
import type { CommittedFrames } from './committed-frames.js';
import { HeldRanges } from './held-ranges.js';
import { IdlePart, NOT_KNOWN, PARTS_TABLE, type QueueRow } from './idle-part.js';
import { Offers } from './offers.js';

/** Sequences read from the index at a time. */
export const PAGE = 256;
/** Who holds a record between `take` and `handOver`. */
export const NOBODY = 0;
/** Holds the records whose offers are being recalled. Members have higher numbers. */
export const RECALLING = 1;
/** Nobody who could have it is free: it is looked at again then, and does not hold up those behind it. */
const LATER: Release = { delayMs: 500, counts: false, position: 'order' };
/** A part that has read no record for this long gives up its cursor. Opening it again costs about as much as a few messages. */
const UNUSED_MS = 30_000;
/** Scratch memory of `#readOn`, shared by all parts of the thread. */
const indexPage = new Float64Array(PAGE);
/** Scratch memory of `takes` and `drop`. */
const takenPage = new Float64Array(PAGE);

/** Every record of an index can be given: what became too old is found when it is read. */
const ALL: RecordReader = { look: () => 'ok' };

/*
  The queue of one shared subscription in one group of the journal: a cursor (journal/cursor) over the sequences of the index of its filter.

    floor                          tail                              the log's end
    settled, taken and waiting ... | in the index, not looked at     |

  The cursor knows of sequences below `tail`: those between two of the index are settled in passing. idle-part.ts has the rows.
*/
export class QueuePart {
  readonly log: GroupLog;
  readonly filter: string;
  readonly start: Sequence;
  /** Publishers of records that are not settled, for strategies that ask for them; lost with the process. */
  readonly publishers: Map<Sequence, number> = new Map();
  /** Members that may not have a record, by consumer number. */
  readonly refusals: Map<Sequence, Set<number>> = new Map();
  readonly offers: Offers;
  /** The records that the log has lost before the queue reached them. The queue reports and resets this count. */
  lost = 0;
  /** How many offers of earlier leads to clean members were settled when this part was restored. */
  inDoubt = 0;
  /** Made when the first frames are committed. */
  committed: CommittedFrames | null = null;
  readonly #table: StateTable;
  readonly #number: number;
  readonly #key: string;
  /** The names of its stored rows other than `q`, without the number. */
  readonly #rowNames = new Set<string>();
  /** It counts the records of the ranges as unread. Call `#drainRanges` before anything that depends on who holds a record. */
  readonly #cursor: QueueCursor;
  readonly #ranges = new HeldRanges();
  /** The list of `next` while it is being handed over in its order, and how far that is. The count is 0 otherwise. */
  #listed: Float64Array = indexPage;
  #listedCount = 0;
  #listedAt = 0;
  readonly #sink: RowSink;
  readonly #waiter = new Waiter({ consumer: NOBODY, messages: Number.POSITIVE_INFINITY });
  readonly #taken = newTaken();
  #tail: Sequence;
  #tailWritten: Sequence;
  /** The first sequence that the index has of it. */
  #from: Sequence = NOT_KNOWN;
  #isDirty = true;
  /** The tail at the last call of `maybeClose`, and since when it has had that value. */
  #tailSeen: Sequence = NOT_KNOWN;
  #tailSeenAtMs = 0;

  private constructor(log: GroupLog, number: number, filter: string, { key, start }: QueueRow, cursor: QueueCursor, tail: Sequence) {
    this.log = log;
    this.offers = new Offers(log, key);
    this.filter = filter;
    this.start = start;
    this.#number = number;
    this.#key = key;
    this.#table = log.table(PARTS_TABLE);
    this.#cursor = cursor;
    this.#tail = tail;
    this.#tailWritten = tail;
    this.#sink = {
      put: (name, value) => {
        this.#rowNames.add(name);
        this.#table.put(`${number}.${name}`, value);
      },
      delete: (name) => {
        this.#rowNames.delete(name);
        this.#table.delete(`${number}.${name}`);
      },
    };
  }

  /** Gives an idle part a cursor. */
  static open({ log, number, key, filter, floor: start, from }: IdlePart): QueuePart {
    const part = new QueuePart(log, number, filter, { key, start }, createCursor(CURSOR_OPTIONS, start), start);
    part.#tailWritten = NOT_KNOWN;
    part.#from = from;
    return part;
  }

  /** All that a group has, as an earlier process left them. One whose rows are damaged begins anew: its messages come again. */
  static restoreAll(
    log: GroupLog,
    filterOf: (key: string) => string,
    onDamaged: (key: string) => void,
  ): (readonly [key: string, part: QueuePart | IdlePart])[] {
    const rows = new Map<number, Map<string, Uint8Array>>();
    for (const [name, value] of log.table(PARTS_TABLE).entries()) {
      const dot = name.indexOf('.');
      const number = Number(name.slice(0, dot));
      const own = rows.get(number) ?? new Map<string, Uint8Array>();
      own.set(name.slice(dot + 1), value.slice());
      rows.set(number, own);
    }
    const parts = new Map<string, QueuePart | IdlePart>();
    for (const [number, own] of rows) {
      const row = readRow(own.get('q'));
      if (row === null) continue;
      own.delete('q');
      if (own.size === 0) {
        parts.set(row.key, new IdlePart(log, number, filterOf(row.key), row, row.start));
        continue;
      }
      const names = [...own.keys()];
      const tailRow = own.get('t');
      own.delete('t');
      const tail = tailRow === undefined || own.size === 0 ? row.start : new DataView(tailRow.buffer, tailRow.byteOffset).getFloat64(0);
      const restored = restoreOr(own, tail);
      const cursor = restored ?? createCursor(CURSOR_OPTIONS, row.start);
      const part = new QueuePart(log, number, filterOf(row.key), row, cursor, restored === null ? row.start : tail);
      for (const name of names) part.#rowNames.add(name);
      if (restored === null && own.size > 0) {
        onDamaged(row.key);
        for (const key of own.keys()) part.#sink.delete(key);
      }
      part.#from = row.start;
      parts.set(row.key, part);
    }
    Offers.restore(log, (key) => {
      const found = parts.get(key);
      const part = found instanceof IdlePart ? QueuePart.open(found) : found;
      if (part !== undefined) parts.set(key, part);
      return part?.offers;
    });
    for (const part of parts.values()) if (part instanceof QueuePart) part.inDoubt = part.settleTaken(NOBODY);
    return [...parts];
  }

  /** Passes the losses at the end of the index. No waiting record would make the queue read that far. */
  passLosses(): void {
    if (this.lostAhead > 0) this.#readOn();
  }

  /** The records that the log has lost, and that the queue has not reached yet. */
  get lostAhead(): number {
    return this.log.index(this.filter)?.countLost(this.#tail, Number.POSITIVE_INFINITY) ?? 0;
  }

  /** Like `waiting`, which is an estimate. @throws StoreError busy. */
  countWaiting(): number {
    const { ready, delayed } = this.#cursor.stats();
    return ready - this.#ranges.count + delayed + (this.log.index(this.filter)?.countFrom(this.#tail, true) ?? 0);
  }

  /** What nobody has yet. */
  get waiting(): number {
    const { ready, delayed } = this.#cursor.stats();
    return ready - this.#ranges.count + delayed + unlessBusy(() => this.log.index(this.filter)?.countFrom(this.#tail) ?? 0, 1); // Or more.
  }

  get held(): number {
    return this.#cursor.stats().unacked + this.#ranges.count;
  }

  /** Everything before it is settled. */
  get floor(): Sequence {
    const found = new Float64Array(1);
    return this.#cursor.unsettledBelow(this.#tail, found) > 0 ? found[0] : this.#tail;
  }

  /** The oldest record that is not settled; 0 if there is none. */
  get oldest(): Sequence {
    const found = new Float64Array(1);
    if (this.#cursor.unsettledBelow(this.#tail, found) > 0) return found[0];
    return this.#read(this.#tail, found) > 0 ? found[0] : 0;
  }

  /** Whether a committed record is in the index of this queue: the first ones that come may have been appended before the queue began. */
  takes(sequence: Sequence): boolean {
    if (this.#from === NOT_KNOWN) {
      if (this.#read(this.start, takenPage) === 0) return false;
      this.#from = takenPage[0];
    }
    return sequence >= this.#from;
  }

  /** Takes records off the queue, at most `max`, rising. They are NOBODY's until they are handed over. @returns how many. */
  take(nowMs: number, into: Float64Array, max: number): number {
    let count = 0;
    while (count < max) {
      const status = this.#drainRanges().take(nowMs, this.#waiter, ALL, this.#taken);
      if (status === 'taken') {
        into[count] = this.#taken.offset;
        count += 1;
      } else if (status !== 'empty' || !this.#readOn()) break;
    }
    into.subarray(0, count).sort();
    return count;
  }

  /**
   * Finds the next records to deliver, at most `max`, in rising order. The caller hands each over, settles it, puts it off or releases it
   * as NOBODY. A range of unread records is only listed, so releasing one of them costs nothing. @returns how many.
   */
  next(nowMs: number, into: Float64Array, max: number): number {
    const cursor = this.#cursor;
    const ranges = this.#ranges;
    if (cursor.unread.hasReleased) return this.take(nowMs, into, Math.min(max, PAGE));
    while (cursor.ready - ranges.count < max && this.#readOn());
    this.#listed = into;
    this.#listedAt = 0;
    this.#listedCount = cursor.unread.list(into, max, ranges.end, ranges.count);
    return this.#listedCount;
  }

  handOver(sequence: Sequence, consumer: number): void {
    const isNext = this.#listedAt < this.#listedCount && this.#listed[this.#listedAt] === sequence;
    if (isNext && this.#ranges.add(sequence, consumer)) this.#listedAt += 1;
    else if (!this.#drainRanges().unread.hold(sequence, consumer)) this.#cursor.handOver(sequence, ANY_TOKEN, consumer);
  }

  /** Whether the consumer has any record. */
  isHolder(consumer: number): boolean {
    return this.#ranges.isHolder(consumer) || this.#cursor.isHolder(consumer);
  }

  /** The consumer that has the record; below NOBODY if none does. */
  holderOf(sequence: Sequence): number {
    return this.#drainRanges().holderOf(sequence);
  }

  /** The consumer has acknowledged these records. Those that another member has by now are not settled. */
  settleRange(first: Sequence, count: number, consumer: number): void {
    const end = first + count;
    let at = first;
    while (at < end && this.offers.isEmpty && this.refusals.size === 0) {
      const settled = this.#ranges.removeFirst(at, end - at, consumer);
      if (settled === 0) break;
      this.#cursor.settleRange(at, at + settled);
      this.#isDirty = true;
      for (let i = 0; i < settled && this.publishers.size > 0; i += 1) this.publishers.delete(at + i);
      at += settled;
    }
    for (; at < end; at += 1) {
      // The cursor holds single records itself. Settling one of those leaves the ranges as they are.
      if (this.#cursor.holderOf(at) === consumer) this.#settle(this.#cursor, at);
      else if (this.holderOf(at) <= NOBODY || this.holderOf(at) === consumer) this.settle(at);
    }
  }

  /** Done with, whoever has it. */
  settle(sequence: Sequence): void {
    // After a crash somebody may know of records that the cursor has not got to again.
    while (sequence >= this.#tail && this.#readOn());
    this.#settle(this.#drainRanges(), sequence);
  }

  /** Settles the offers that count as taken: those to a clean member, or with NOBODY those of earlier leads. @returns how many. */
  settleTaken(consumer: number): number {
    const taken = this.offers.to(consumer).filter(([, { session }]) => session === null);
    for (const [sequence] of taken) this.settle(sequence);
    return taken.length;
  }

  #settle(cursor: QueueCursor, sequence: Sequence): void {
    if (cursor.settle(sequence, ANY_TOKEN) === 'done') this.#isDirty = true;
    // An index that cannot be read now must not make it forget that the record is taken.
    if (sequence < this.#tail) this.offers.delete(sequence);
    else if (this.offers.get(sequence) !== undefined) this.offers.put(sequence, { session: null, consumer: NOBODY });
    if (this.refusals.size > 0) this.refusals.delete(sequence);
    if (this.publishers.size > 0) this.publishers.delete(sequence);
  }

  /** Somebody else may have it. Only from who has it. */
  release(sequence: Sequence, consumer: number, nowMs: number): void {
    // No range is NOBODY's, so the ranges can stay when a record was only listed.
    if ((consumer === NOBODY ? this.#cursor : this.#drainRanges()).holderOf(sequence) !== consumer) return;
    this.#drainRanges().release(sequence, ANY_TOKEN, nowMs, RELEASE);
    if (consumer !== NOBODY) this.offers.delete(sequence);
  }

  /** The session has not taken what it was offered, and never will. */
  withdraw(sequence: Sequence, nowMs: number): void {
    this.release(sequence, RECALLING, nowMs);
    this.offers.delete(sequence);
  }

  /** Nobody can have it now; those behind it go first. */
  putOff(sequence: Sequence, nowMs: number): void {
    this.#drainRanges().unread.hold(sequence, NOBODY);
    this.#cursor.release(sequence, ANY_TOKEN, nowMs, LATER);
  }

  releaseAll(consumer: number, nowMs: number): number {
    return this.#drainRanges().releaseAll(consumer, nowMs, RELEASE);
  }

  refuse(sequence: Sequence, consumer: number): void {
    const refusal = this.refusals.get(sequence) ?? new Set<number>();
    refusal.add(consumer);
    this.refusals.set(sequence, refusal);
  }

  /** What was put off is ready again. @returns whether something is. */
  wake(nowMs: number): boolean {
    if (this.#cursor.nextDeadline > nowMs) return false;
    return this.#drainRanges().expire(nowMs, PAGE, ignore, ignore) > 0;
  }

  /** Makes at most `count` of the records that were put off ready before their time. @returns how many. */
  wakeEarly(nowMs: number, count: number): number {
    return this.#drainRanges().expire(nowMs + LATER.delayMs, count, ignore, ignore);
  }

  /** The oldest that nobody has are gone, at most `count`. @returns how many. */
  drop(nowMs: number, count: number): number {
    let dropped = 0;
    while (dropped < count) {
      const taken = this.take(nowMs, takenPage, Math.min(PAGE, count - dropped));
      if (taken === 0) break;
      for (let i = 0; i < taken; i += 1) this.settle(takenPage[i]);
      dropped += taken;
    }
    return dropped;
  }

  /** What changed, as rows of the open commit. */
  write(): void {
    if (this.#tail !== this.#tailWritten) {
      const value = new Uint8Array(8);
      new DataView(value.buffer).setFloat64(0, this.#tail);
      this.#sink.put('t', value);
      this.#tailWritten = this.#tail;
    }
    this.#isDirty = this.#cursor.drain(this.#sink);
  }

  get isDirty(): boolean {
    return this.#isDirty;
  }

  /** Its rows go. */
  remove(): void {
    this.offers.clear();
    for (const name of ['q', ...this.#rowNames]) this.#sink.delete(name);
  }

  /**
   * Replaces the rows by that of an idle part, if all records are settled and none has come for some time. This object must not be used
   * afterwards. The change is one entry, so a later lead finds either form, and both have the same messages.
   */
  maybeClose(nowMs: number): IdlePart | null {
    if (this.#tailSeen !== this.#tail) {
      this.#tailSeen = this.#tail;
      this.#tailSeenAtMs = nowMs;
    }
    if (nowMs - this.#tailSeenAtMs < UNUSED_MS || !this.offers.isEmpty || this.lost > 0 || this.floor < this.#tail) return null;
    const idle = new IdlePart(this.log, this.#number, this.filter, { key: this.#key, start: this.#tail }, this.#from);
    if (idle.hasRecords) return null;
    for (const name of [...this.#rowNames]) this.#sink.delete(name);
    idle.write();
    return idle;
  }

  /** Moves the records of the ranges into the cursor one by one, and ends the list of `next`. @returns the cursor. */
  #drainRanges(): QueueCursor {
    const cursor = this.#cursor;
    this.#listedCount = 0;
    if (this.#ranges.count > 0) this.#ranges.drain((sequence, consumer) => cursor.unread.hold(sequence, consumer));
    return cursor;
  }

  /** Sequences of its index. @returns how many; 0 also while the store is busy. */
  #read(from: Sequence, into: Float64Array): number {
    return unlessBusy(() => this.log.index(this.filter)?.read(from, into) ?? 0, 0);
  }

  /** A page of the index more; what lies between is not of this queue. @returns false if there is none. */
  #readOn(): boolean {
    const index = this.log.index(this.filter);
    if (index === undefined || index.last < this.#tail) return false;
    const page = indexPage;
    const count = unlessBusy(() => index.read(this.#tail, page), -1);
    const tail = count > 0 ? page[count - 1] + 1 : index.last + 1;
    const lost = count < 0 ? 0 : index.countLost(this.#tail, tail);
    if (count <= 0 && lost === 0) return false;
    const cursor = this.#cursor;
    const before = this.#tail;
    this.#tail = tail;
    this.lost += lost;
    cursor.append(this.#tail);
    let next = before;
    for (let i = 0; i < count; i += 1) {
      if (page[i] > next) cursor.settleRange(next, page[i]);
      next = page[i] + 1;
    }
    if (next < tail) cursor.settleRange(next, tail);
    this.#isDirty = true;
    return true;
  }
}

/** Deliveries do not count: a member that is lost says nothing of the message. */
const CURSOR_OPTIONS = { redelivery: 'offset', deltasMax: 256 } as const;

function readRow(bytes: Uint8Array | undefined): QueueRow | null {
  if (bytes === undefined) return null;
  const row: unknown = JSON.parse(new TextDecoder().decode(bytes));
  if (typeof row !== 'object' || row === null || !('key' in row) || !('start' in row)) return null;
  const { key, start } = row;
  return typeof key === 'string' && typeof start === 'number' ? { key, start } : null;
}

/** Null: there are no rows yet, or they are damaged. */
function restoreOr(rows: ReadonlyMap<string, Uint8Array>, tail: Sequence): QueueCursor | null {
  if (rows.size === 0) return null;
  try {
    return restoreCursor(rows, CURSOR_OPTIONS, 0, tail);
  } catch (error) {
    if (!(error instanceof WireViolation)) throw error;
    return null;
  }
}

function ignore(): void {}

/** The timestamp of the oldest record that is not settled; 0 if there is none, or it cannot be read now. */
export function oldestTimeOf(parts: Iterable<QueuePart>): number {
  let firstMs = 0;
  for (const { log, oldest } of parts) {
    if (oldest === 0) continue;
    let timeMs = log.evictedTimeOf(oldest);
    const visit: RecordVisitor = (_sequence, _partition, { timestamp }) => {
      timeMs = timestamp;
      return false;
    };
    unlessBusy(() => log.sampleRecords(Float64Array.of(oldest), 0, 1, 1, visit), undefined);
    if (timeMs !== null) firstMs = firstMs === 0 ? timeMs : Math.min(firstMs, timeMs);
  }
  return firstMs;
}
