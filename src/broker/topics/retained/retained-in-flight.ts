import { matchesFilter } from '../../../base/filter-match.js';
import type { Front } from '../../core/peers/ports.js';

/** A subscription waits at most this long for a write, which may be behind a disk without any room. */
export const WAIT_MS_MAX = 5000;
/** With more topics in flight, a filter with wildcards waits without being compared. */
const MATCHED_TOPICS_MAX = 1024;
/** With more topics in batches, an exact filter waits too, because decoding them all would hold up the shard. */
const DECODED_TOPICS_MAX = 16_384;

/** Writes that travel and arrive together. */
export interface BatchInFlight {
  /** Lists the routing names so far. They are decoded only when a subscription asks. */
  topics(): ReadonlySet<string>;
  /** A subscription waits, so the batch must stop collecting writes. */
  hurry(): void;
}

interface Write {
  readonly subject: string | BatchInFlight | null;
  readonly sinceMs: number;
}

interface Waiter {
  readonly asker: Front;
  /** The last write that it waits for. */
  ticket: number;
  readonly run: () => void;
}

/**
 * The retained messages that have left this shard and are not yet in the store of their log group.
 *
 * A new subscriber must get the last message of a topic either live or as the retained one. So it reads the stores only when every shard
 * routes to it, and has seen its earlier writes arrive (`afterStored`). Later writes reach it live.
 */
export class RetainedInFlight {
  readonly #clock: { nowMs(): number };
  /** The open writes by ticket, oldest first. */
  readonly #writes = new Map<number, Write>();
  /** How many single writes each topic has. The key null stands for writes whose topics are not known. */
  readonly #topics = new Map<string | null, number>();
  readonly #batches = new Set<BatchInFlight>();
  #waiters: Waiter[] = [];
  #ticketLast = 0;
  #hurriedTicket = 0;

  constructor(clock: { nowMs(): number }) {
    this.#clock = clock;
  }

  get count(): number {
    return this.#writes.size;
  }

  /** @returns the function to call when the write has arrived, or subscriptions should stop waiting for it. */
  begin(topic: string | null): () => void {
    this.#topics.set(topic, (this.#topics.get(topic) ?? 0) + 1);
    return this.#add(topic);
  }

  /**
   * Like `begin`, for the messages that an outbox holds when its lead begins. They include the committed writes of the previous lead, whose
   * flights end without an outcome, so subscriptions that already wait must wait for these messages too.
   */
  beginInherited(): () => void {
    const end = this.begin(null);
    for (const waiter of this.#waiters) waiter.ticket = this.#ticketLast;
    return end;
  }

  /** Like `begin`, for all writes that the batch has or will get. */
  beginBatch(batch: BatchInFlight): () => void {
    this.#batches.add(batch);
    return this.#add(batch);
  }

  /** Calls `run` when the writes so far have arrived, or at once if none of them can match the filter. Null matches all. */
  afterStored(filter: string | null, asker: Front, run: () => void): void {
    if (filter === null ? this.count === 0 : !this.#mayMatch(filter)) {
      run();
      return;
    }
    this.#waiters.push({ asker, ticket: this.#ticketLast, run });
    if (this.#hurriedTicket < this.#ticketLast) for (const batch of this.#batches) batch.hurry();
    this.#hurriedTicket = this.#ticketLast;
  }

  /** The front has died, so its subscriptions need no answer. */
  forgetAsker(front: Front): void {
    this.#waiters = this.#waiters.filter(({ asker }) => asker !== front);
  }

  onTick(nowMs: number): void {
    for (const [ticket, { sinceMs }] of this.#writes) {
      if (Math.abs(nowMs - sinceMs) < WAIT_MS_MAX) return; // The clock may have been set back.
      this.#end(ticket);
    }
  }

  #add(subject: Write['subject']): () => void {
    this.#ticketLast += 1;
    const ticket = this.#ticketLast;
    this.#writes.set(ticket, { subject, sinceMs: this.#clock.nowMs() });
    return () => this.#end(ticket);
  }

  #mayMatch(filter: string): boolean {
    if (this.#topics.has(null)) return true;
    const isExact = !filter.includes('+') && !filter.includes('#');
    const countMax = isExact ? DECODED_TOPICS_MAX + this.#topics.size : MATCHED_TOPICS_MAX;
    let count = 0;
    const mayMatchIn = (topics: Pick<ReadonlySet<string | null>, 'size' | 'has' | 'keys'>): boolean => {
      count += topics.size;
      if (count > countMax) return true;
      if (isExact) return topics.has(filter);
      for (const topic of topics.keys()) if (topic !== null && matchesFilter(filter, topic)) return true;
      return false;
    };
    if (mayMatchIn(this.#topics)) return true;
    for (const batch of this.#batches) if (mayMatchIn(batch.topics())) return true;
    return false;
  }

  #end(ticket: number): void {
    const write = this.#writes.get(ticket);
    if (write === undefined) return;
    this.#writes.delete(ticket);
    const { subject } = write;
    if (subject === null || typeof subject === 'string') {
      const count = this.#topics.get(subject) ?? 1;
      if (count > 1) this.#topics.set(subject, count - 1);
      else this.#topics.delete(subject);
    } else this.#batches.delete(subject);
    if (this.#waiters.length === 0) return;
    const oldest = this.#writes.keys().next().value ?? this.#ticketLast + 1;
    while (this.#waiters.length > 0 && this.#waiters[0].ticket < oldest) this.#waiters.shift()?.run();
  }
}
