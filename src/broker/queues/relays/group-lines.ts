import type { Task } from '../../../base/task.js';
import type { GroupLog, Offset, StateTable, StreamId } from '../../../journal/ports.js';
import type { DelayedEntry } from '../../core/observed.js';
import type { ShardCore } from '../../core/shard-core.js';
import { Line, LinePartitions, RELAY_STREAM } from './line.js';

/*
  The lines of one log group. Line 0 has the topic messages that wait to be routed. The others are the slots of a hierarchical timing wheel,
  so a delayed message costs no memory. Time counts in steps of 16 ms, written as eight digits to the base 32. A message waits in the slot
  of the highest digit in which its due time differs from the wheel's clock. When that slot's time comes, its messages move to the slots of
  lower digits, or are due. The table `relays` has:

    armed      topics may have bindings
    clock      the wheel's clock, decimal. Every slot that has messages has a later time
    <line>     `<head> <time>` of a line that has messages

  An entry of a slot is the due step as u48, and then the protocol's bytes.
*/
/** Where a set of lines is stored. */
export interface LinesPlace {
  readonly table: string;
  readonly stream: StreamId;
}

const OF_RELAYS: LinesPlace = { table: 'relays', stream: RELAY_STREAM };
const ARMED_ROW = 'armed';
const CLOCK_ROW = 'clock';
const BACKLOG = 0;
const STEP_MS = 16;
const BASE = 32;
const DIGITS = 8;
const LINES: number = 1 + BASE * DIGITS;
const STEPS_MAX: number = BASE ** DIGITS - 1;
const DUE_BYTES = 6;

type Host = Pick<ShardCore, 'journal' | 'leadership' | 'log' | 'nowMs'>;

interface Slot {
  readonly number: number;
  readonly line: Line;
  /** The step at which its messages move on. */
  readonly time: number;
}

export type Progress = 'done' | 'more' | 'busy';

export class GroupLines {
  /** A message for which this is true is dropped instead of moving to another slot, where a sweep could miss it. */
  isUnwanted: (bytes: Uint8Array) => boolean = () => false;
  readonly #context: Host;
  readonly #log: GroupLog;
  readonly #table: StateTable;
  readonly #partitions: LinePartitions;
  readonly #slots = new Map<number, Slot>();
  #backlog: Slot | null = null;
  #clock = 0;

  constructor(context: Host, log: GroupLog, { table, stream }: LinesPlace = OF_RELAYS) {
    this.#context = context;
    this.#log = log;
    this.#table = log.table(table);
    this.#partitions = new LinePartitions(context.journal, log, stream);
    if (this.#table.size > 0) this.#restore();
  }

  get isArmed(): boolean {
    return this.#table.get(ARMED_ROW) !== undefined;
  }

  get hasBacklog(): boolean {
    return this.#backlog !== null;
  }

  get isEmpty(): boolean {
    return this.#backlog === null && this.#slots.size === 0;
  }

  /** @returns whether that is durable already. */
  arm(): boolean {
    if (!this.isArmed) this.#table.put(ARMED_ROW, Uint8Array.of(1));
    return this.#log.isSaved(this.#table.name, ARMED_ROW);
  }

  defer(bytes: Uint8Array): void {
    this.#backlog ??= this.#openSlot(BACKLOG, 0);
    this.#backlog.line.append(bytes, this.#context.nowMs);
  }

  /** Takes some of the backlog, until `use` returns false. */
  takeBacklog(use: (bytes: Uint8Array) => boolean): Progress {
    const slot = this.#backlog;
    if (slot === null) return 'done';
    if (!this.#take(slot, use)) return 'busy';
    if (slot.line.isEmpty) this.#backlog = null;
    return this.#backlog === null ? 'done' : 'more';
  }

  hold(dueMs: number, bytes: Uint8Array): void {
    if (this.#slots.size === 0) this.#clock = Math.floor(this.#context.nowMs / STEP_MS);
    const due = Math.min(STEPS_MAX, Math.max(Math.ceil(dueMs / STEP_MS), this.#clock + 1));
    const entry = Buffer.allocUnsafe(DUE_BYTES + bytes.length);
    entry.writeUIntBE(due, 0, DUE_BYTES);
    entry.set(bytes, DUE_BYTES);
    this.#insert(due, this.#clock, entry);
  }

  /** Turns the wheel by some messages of one slot. `use` gets those that are due. @param mayGoOn is asked after each message. */
  turn(use: (bytes: Uint8Array) => void, mayGoOn: () => boolean): Progress {
    const now = Math.floor(this.#context.nowMs / STEP_MS);
    let first: Slot | null = null;
    for (const slot of this.#slots.values()) if (slot.time <= (first?.time ?? now)) first = slot;
    if (first === null) {
      this.#clock = Math.max(this.#clock, now);
      return 'done';
    }
    const { time, line, number } = first;
    // Until the slot is empty, new messages for its span of time join it, and so they stay behind the earlier ones.
    this.#clock = time - 1;
    const isRead = this.#take(first, (entry) => {
      const due = dueOf(entry);
      const bytes = entry.subarray(DUE_BYTES);
      if (due <= time) use(bytes);
      else if (!this.isUnwanted(bytes)) this.#insert(due, time, entry);
      return mayGoOn();
    });
    if (!isRead) return 'busy';
    if (line.isEmpty) {
      this.#slots.delete(number);
      this.#clock = time;
    }
    this.#saveClock();
    return 'more';
  }

  /** Lets the journal free the wheel's unwanted messages. Those that it keeps still become due. It yields after each page. */
  *sweep(isUnwanted: (bytes: Uint8Array) => boolean): Task {
    for (const { line } of [...this.#slots.values()]) {
      line.log.discard(0, line.log.logStart);
      yield* line.sweep((entry) => isUnwanted(entry.subarray(DUE_BYTES)));
    }
  }

  /**
   * Lists the wheel's messages for operators, the earliest slots first. One that changes its slot meanwhile may be missed.
   * @param describe returns null for an entry that is no waiting message.
   */
  *list(describe: (bytes: Uint8Array) => Omit<DelayedEntry, 'dueAtMs'> | null): Generator<readonly DelayedEntry[] | null> {
    const entriesOf = (entry: Uint8Array): DelayedEntry[] => {
      try {
        const described = describe(entry.subarray(DUE_BYTES));
        return described === null ? [] : [{ ...described, dueAtMs: dueOf(entry) * STEP_MS }];
      } catch {
        return []; // An unreadable message is reported when it is due.
      }
    };
    for (const { line } of [...this.#slots.values()].sort((left, right) => left.time - right.time))
      for (const page of line.pages()) yield page?.flatMap(entriesOf) ?? null;
  }

  /** Frees the memory of entries that the log has by now. */
  tidy(): void {
    this.#backlog?.line.forgetCommitted();
    for (const { line } of this.#slots.values()) line.forgetCommitted();
  }

  #insert(due: number, clock: number, entry: Uint8Array): void {
    let [digit, span] = [0, 1];
    while (Math.floor(due / (span * BASE)) !== Math.floor(clock / (span * BASE))) [digit, span] = [digit + 1, span * BASE];
    const spans = Math.floor(due / span);
    const number = 1 + digit * BASE + (spans % BASE);
    let slot = this.#slots.get(number);
    if (slot === undefined) {
      slot = this.#openSlot(number, spans * span);
      this.#slots.set(number, slot);
      this.#saveClock();
    }
    slot.line.append(entry, this.#context.nowMs);
  }

  #openSlot(number: number, time: number): Slot {
    const log = this.#partitions.open(number);
    const slot = { number, line: new Line(log, log.nextOffset), time };
    this.#table.put(String(number), Buffer.from(`${slot.line.head} ${time}`));
    return slot;
  }

  /** @returns false if nothing could be read. */
  #take({ number, line, time }: Slot, use: (bytes: Uint8Array) => boolean): boolean {
    const status = line.take(use);
    if (status === 'busy') return false;
    if (status === 'damaged')
      this.#context.log.error('relay.lost', 'a waiting message could not be read and was skipped', { group: this.#log.id });
    if (line.isEmpty) this.#table.delete(String(number));
    else this.#table.put(String(number), Buffer.from(`${line.head} ${time}`));
    line.discardTaken(this.#context.leadership);
    return true;
  }

  #saveClock(): void {
    this.#table.put(CLOCK_ROW, Buffer.from(String(this.#clock)));
  }

  #restore(): void {
    const numbersOf = (key: string): number[] | null => {
      const row = this.#table.get(key);
      return row === undefined ? null : Buffer.from(row).toString().split(' ').map(Number);
    };
    this.#clock = numbersOf(CLOCK_ROW)?.[0] ?? 0;
    for (let number = 0; number < LINES; number += 1) {
      const row = numbersOf(String(number));
      const log = row === null ? this.#partitions.find(number) : this.#partitions.open(number);
      if (log === undefined) continue;
      const head: Offset = Math.min(row?.[0] ?? log.highWatermark, log.highWatermark);
      if (head > log.logStart) this.#log.truncate(log.key, head); // A crash may have come before this step.
      if (row === null) continue;
      const slot = { number, line: new Line(log, head), time: row[1] };
      if (number === BACKLOG) this.#backlog = slot;
      else this.#slots.set(number, slot);
    }
  }
}

function dueOf(entry: Uint8Array): number {
  return Buffer.from(entry.buffer, entry.byteOffset, DUE_BYTES).readUIntBE(0, DUE_BYTES);
}
