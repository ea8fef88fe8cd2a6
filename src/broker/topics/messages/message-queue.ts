import { assert } from '../../../base/assert.js';
import { BoundedQueue } from '../../../base/bounded-queue.js';
import { frameLength, framesLength } from '../../../wire/frame/frame.js';
import type { BacklogBudget } from '../flow/backlog-budget.js';
import type { Delivery, LogPlaces } from './stored-run.js';

/** Runs, as many as there can be: messages and bytes are what is limited, and `admit` may bring more. */
const ENTRIES_MAX = 2 ** 30;
/** Memory of an entry and of its place in the queue. */
const ENTRY_BYTES = 80;

/** A place in a run: its frames from number `frame` on, which begins at byte `offset`, still wait: `remaining` of them, maybe not all. */
export interface QueueEntry {
  readonly delivery: Delivery;
  frame: number;
  offset: number;
  remaining: number;
}

/**
 * What waits for one client: runs in order, bodies shared with every other session that waits for them.
 * Full means refused: the newest message is dropped and counted by the caller.
 */
export class MessageQueue {
  #messagesMax: number;
  #bytesMax: number;
  readonly #entries: BoundedQueue<QueueEntry>;
  #messages = 0;
  #bytes = 0;
  #budget: BacklogBudget | null = null;

  constructor(messagesMax: number, bytesMax: number) {
    this.#messagesMax = messagesMax;
    this.#bytesMax = bytesMax;
    this.#entries = new BoundedQueue(ENTRIES_MAX);
  }

  /** Other limits from now on. What waits beyond them stays. */
  limit(messagesMax: number, bytesMax: number): void {
    this.#messagesMax = messagesMax;
    this.#bytesMax = bytesMax;
  }

  /** Moves the charge for all that waits to another budget, or to none. */
  chargeTo(budget: BacklogBudget | null): void {
    if (budget === this.#budget) return;
    const entries = this.entries();
    for (const entry of entries) this.#uncharge(entry);
    this.#budget = budget;
    for (const entry of entries) this.#charge(entry);
  }

  /** No row has the messages of a queue. */
  get canSleep(): boolean {
    return this.isEmpty;
  }

  get isEmpty(): boolean {
    return this.#messages === 0;
  }

  /** Messages waiting. */
  get length(): number {
    return this.#messages;
  }

  /** Bytes of the frames waiting; a body that several sessions wait for counts in each. */
  get bytes(): number {
    return this.#bytes;
  }

  /** @returns how many messages of the delivery had no room, counted from its end. */
  append(delivery: Delivery, offset = 0, count: number = delivery.run.count, frame = 0): number {
    const { bytes } = delivery.run;
    const messagesRoom = Math.min(count, this.#messagesMax - this.#messages);
    const bytesRoom = this.#bytesMax - this.#bytes;
    let taken = 0;
    let length = 0;
    while (taken < messagesRoom) {
      const next = frameLength(bytes, offset + length);
      if (length + next > bytesRoom) break;
      length += next;
      taken += 1;
    }
    if (taken === 0) return count;
    this.#add({ delivery, frame, offset, remaining: taken });
    this.#messages += taken;
    this.#bytes += length;
    return count - taken;
  }

  /** Takes `count` frames of a delivery, `length` bytes long, whatever the limits: the caller has seen to it that little waits. */
  admit(delivery: Delivery, offset = 0, count: number = delivery.run.count, frame = 0, length: number = delivery.run.bytes.length): void {
    this.#add({ delivery, frame, offset, remaining: count });
    this.#messages += count;
    this.#bytes += length;
  }

  /** The oldest entry; undefined if empty. */
  peek(): QueueEntry | undefined {
    return this.#entries.peek();
  }

  /** Takes `count` frames, `length` bytes long, off the oldest entry. */
  take(count: number, length: number): void {
    const entry = this.#entries.peek();
    assert(entry !== undefined && count <= entry.remaining, 'take follows peek');
    entry.frame += count;
    entry.offset += length;
    entry.remaining -= count;
    this.#messages -= count;
    this.#bytes -= length;
    if (entry.remaining > 0) return;
    this.#entries.shift();
    this.#uncharge(entry);
  }

  /** Takes away what the log has, as far as it is meant, and says what it was: `count` frames of a run, from number `from` on. */
  dropLogged(isMeant: (places: LogPlaces) => boolean, visit: (places: LogPlaces, from: number, count: number) => void): void {
    const kept: QueueEntry[] = [];
    const logged: QueueEntry[] = [];
    for (let entry = this.#entries.shift(); entry !== undefined; entry = this.#entries.shift()) {
      if (entry.delivery.log === null || !isMeant(entry.delivery.log)) kept.push(entry);
      else logged.push(entry);
    }
    for (const entry of kept) this.#entries.push(entry);
    for (const entry of logged) this.#uncharge(entry);
    for (const { delivery, frame, offset, remaining } of logged.reverse()) {
      this.#messages -= remaining;
      this.#bytes -= framesLength(delivery.run.bytes, offset, remaining);
      if (delivery.log !== null) visit(delivery.log, frame, remaining);
    }
  }

  /** Makes these deliveries forget their places in the log. They stay in the queue. */
  detach(isMeant: (delivery: Delivery) => boolean): void {
    for (let left = this.#entries.length; left > 0; left -= 1) {
      const entry = this.#entries.shift();
      if (entry === undefined) return;
      this.#entries.push(isMeant(entry.delivery) ? { ...entry, delivery: { ...entry.delivery, log: null } } : entry);
    }
  }

  /** Takes messages away one by one; `isDropped` is asked for each, with where its frame begins and which frame of the delivery it is. */
  drop(isDropped: (delivery: Delivery, offset: number, frame: number) => boolean): void {
    for (let left = this.#entries.length; left > 0; left -= 1) {
      const entry = this.#entries.shift();
      if (entry === undefined) return;
      this.#uncharge(entry);
      const { delivery, remaining } = entry;
      let { frame, offset } = entry;
      for (let i = 0; i < remaining; i += 1) {
        const length = frameLength(delivery.run.bytes, offset);
        if (isDropped(delivery, offset, frame)) {
          this.#messages -= 1;
          this.#bytes -= length;
        } else this.#add({ delivery, frame, offset, remaining: 1 });
        frame += 1;
        offset += length;
      }
    }
  }

  /** All entries, oldest first. */
  entries(): QueueEntry[] {
    const entries: QueueEntry[] = [];
    for (let i = 0; i < this.#entries.length; i += 1) entries.push(this.#entries.at(i) as QueueEntry);
    return entries;
  }

  #add(entry: QueueEntry): void {
    this.#entries.push(entry);
    this.#charge(entry);
  }

  #charge({ delivery }: QueueEntry): void {
    if (this.#budget === null) return;
    this.#budget.usedBytes += ENTRY_BYTES;
    this.#budget.hold(delivery.run);
  }

  #uncharge({ delivery }: QueueEntry): void {
    if (this.#budget === null) return;
    this.#budget.usedBytes -= ENTRY_BYTES;
    this.#budget.release(delivery.run);
  }
}
