import { matchesFilter } from '../../base/filter-match.js';
import type { ShardId, StoredMessage } from '../model.js';

/** A subscription waits at most this long for a write, which may be behind a disk without any room. */
const WAIT_MS_MAX = 5000;
/** Limits of one answer of `published`. */
const PUBLISHED_MAX = 256;
const PUBLISHED_BYTES_MAX = 128 * 1024;

/** The new retained message of a topic, or null if it was deleted. */
export type RetainedValue = readonly [topic: string, message: StoredMessage | null];

/** One write on its way to the log group that keeps its topic. */
export interface RetainedWrite {
  /** Subscribers get the message live now. */
  readonly onPublished: () => void;
  /** The write has arrived, or nobody should wait for it any longer. */
  readonly end: () => void;
}

interface TopicWrites {
  count: number;
  /** The value of the last write that subscribers got live. */
  published: RetainedValue | null;
}

interface Waiter {
  readonly asker: ShardId;
  /** The last write that began before it. */
  readonly ticket: number;
  readonly run: () => void;
}

/**
 * The retained messages that have left this shard and are not yet in the store of their log group.
 *
 * A new subscriber must get the last message of a topic either live or as the retained one. So it reads the stores only when every shard
 * routes to it, and has seen its earlier writes arrive (`afterStored`). Later writes reach it live, and the stores are a commit behind
 * them, so `published` corrects what it has read.
 */
export class RetainedInFlight {
  readonly #clock: { nowMs(): number };
  /** The open writes by ticket, oldest first. */
  readonly #writes = new Map<number, { readonly topic: string | null; readonly sinceMs: number }>();
  /** The key null stands for writes whose topics are not known. */
  readonly #topics = new Map<string | null, TopicWrites>();
  #waiters: Waiter[] = [];
  #ticketLast = 0;

  constructor(clock: { nowMs(): number }) {
    this.#clock = clock;
  }

  get count(): number {
    return this.#writes.size;
  }

  /** @param topic null for what an outbox had when its lead began. */
  begin(topic: string | null, message: StoredMessage | null): RetainedWrite {
    this.#ticketLast += 1;
    const ticket = this.#ticketLast;
    this.#writes.set(ticket, { topic, sinceMs: this.#clock.nowMs() });
    const writes = this.#topics.get(topic) ?? { count: 0, published: null };
    writes.count += 1;
    this.#topics.set(topic, writes);
    return {
      onPublished: () => {
        if (topic !== null) writes.published = [topic, message];
      },
      end: () => this.#end(ticket),
    };
  }

  /** Calls `run` when the writes so far have arrived, or at once if none of them can match the filter. */
  afterStored(filter: string, asker: ShardId, run: () => void): void {
    if (this.#topics.has(null) || this.#matching(filter).next().done !== true) this.#waiters.push({ asker, ticket: this.#ticketLast, run });
    else run();
  }

  /** Lists values that subscribers have got live, and that the stores may not have yet. */
  published(filter: string): RetainedValue[] {
    const values: RetainedValue[] = [];
    let bytes = 0;
    for (const { published } of this.#matching(filter)) {
      if (published === null) continue;
      values.push(published);
      bytes += published[1]?.frame.length ?? 0;
      if (values.length >= PUBLISHED_MAX || bytes >= PUBLISHED_BYTES_MAX) break;
    }
    return values;
  }

  /** The shard has died, so its subscriptions need no answer. */
  forgetAsker(shard: ShardId): void {
    this.#waiters = this.#waiters.filter(({ asker }) => asker !== shard);
  }

  onTick(nowMs: number): void {
    for (const [ticket, { sinceMs }] of this.#writes) {
      if (Math.abs(nowMs - sinceMs) < WAIT_MS_MAX) return; // The clock may have been set back.
      this.#end(ticket);
    }
  }

  *#matching(filter: string): Generator<TopicWrites> {
    if (filter.includes('+') || filter.includes('#')) {
      for (const [topic, writes] of this.#topics) if (topic !== null && matchesFilter(filter, topic)) yield writes;
      return;
    }
    const writes = this.#topics.get(filter);
    if (writes !== undefined) yield writes;
  }

  #end(ticket: number): void {
    const write = this.#writes.get(ticket);
    if (write === undefined) return;
    this.#writes.delete(ticket);
    const writes = this.#topics.get(write.topic);
    if (writes !== undefined && writes.count > 1) writes.count -= 1;
    else this.#topics.delete(write.topic);
    if (this.#waiters.length === 0) return;
    const oldest = this.#writes.keys().next().value ?? this.#ticketLast + 1;
    while (this.#waiters.length > 0 && this.#waiters[0].ticket < oldest) this.#waiters.shift()?.run();
  }
}
