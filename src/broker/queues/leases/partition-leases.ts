import type { CursorOptions, RecordFacts } from '../../../journal/cursor/cursor-options.js';
import { ANY_TOKEN, isOffset, NO_KEY, newTaken, RELEASE } from '../../../journal/cursor/cursor-options.js';
import type { QueueCursor } from '../../../journal/cursor/queue-cursor.js';
import { Waiter } from '../../../journal/cursor/waiter.js';
import type { Offset } from '../../../journal/ports.js';
import { readableRangeOf } from '../../streams/committed-reader.js';
import type { MessagePages } from '../../streams/partitions/message-pages.js';
import type { PartitionAddress, PlacedMessage } from '../../streams/partitions/ports.js';
import type { PartitionReader } from '../../topics/streams/ports.js';
import type { LeaseChange, LeaseReceipt } from './ports.js';
import type { TakenMessages, TakeRequest } from './requests.js';

/** The leased and waiting messages of one cursor. Further ones wait until some are settled. */
const LEASES_MAX = 2 ** 18;
const TAKE_BYTES_MAX = 512 * 1024;
/** These bound the work of one request whose filter refuses most messages, or whose messages lie far apart. */
const TAKE_PAGES_MAX = 8;
const TAKE_PASSES_MAX = 8;
const EXPIRIES_MAX = 4096;
const ATTEMPTS_MAX = 64;
const WHOLE_PARTITION = 1;

export const LEASE_CURSOR_OPTIONS: Partial<CursorOptions> = { hasLocks: true, recordsMax: LEASES_MAX, deltasMax: 64 };

export interface LeaseHost<Message extends PlacedMessage> {
  readonly pages: MessagePages<Message>;
  /** Leases last this much longer than their stated end. */
  readonly expiryDelayMs: number;
}

/**
 * The leases of one consumer group on one partition. To the cursor a lease is a delivery that has failed and is delayed, because that state
 * is durable and keeps later records of its ordering key back. Settling the record during the delay ends the lease.
 */
export class PartitionLeases<Message extends PlacedMessage> {
  readonly cursor: QueueCursor;
  readonly log: PartitionReader;
  readonly #address: PartitionAddress;
  readonly #host: LeaseHost<Message>;
  /** The leases of the latest ordered requests, by attempt id. */
  readonly #attempts = new Map<string, readonly LeaseReceipt[]>();
  /** The ready records wait for earlier ones, and nothing has changed since a request found that out. */
  #isBlocked = false;

  constructor(cursor: QueueCursor, address: PartitionAddress, log: PartitionReader, host: LeaseHost<Message>) {
    this.cursor = cursor;
    this.#address = address;
    this.log = log;
    this.#host = host;
  }

  get ready(): number {
    return this.#isBlocked ? 0 : this.cursor.stats().ready;
  }

  /** Follows both ends of the log, and ends the leases that are over. */
  advance(nowMs: number): void {
    const { cursor } = this;
    const { start, end } = readableRangeOf(this.log);
    const hasGrown = end > cursor.stats().tail;
    if (hasGrown) cursor.append(end);
    const moved = cursor.clamp(start) + cursor.expire(nowMs - this.#host.expiryDelayMs, EXPIRIES_MAX, ignore, ignore);
    if (hasGrown || moved > 0) this.#isBlocked = false;
  }

  /** @returns the leased messages, or the offset that must be loaded before there can be any. */
  take(request: TakeRequest, nowMs: number, mayGoOn: () => boolean): TakenMessages<Message>['taken'] | Offset {
    const { cursor } = this;
    const { order, attemptId, untilMs } = request;
    this.undoTake(attemptId, this.#attempts.get(attemptId) ?? [], nowMs);
    this.advance(nowMs);
    const taken = this.#select(request, nowMs, mayGoOn);
    if (typeof taken === 'number') return taken;
    // They are delayed only now, so that one request can take several messages of an ordering key.
    for (const [{ offset }] of taken) cursor.release(offset, ANY_TOKEN, 0, { delayMs: untilMs, counts: true, position: 'order' });
    if (order !== 'none' && attemptId !== '' && taken.length > 0) {
      if (this.#attempts.size >= ATTEMPTS_MAX) this.#attempts.delete(this.#attempts.keys().next().value ?? '');
      this.#attempts.set(
        attemptId,
        taken.map(([{ offset }, attempt]) => ({ offset, attempt, untilMs: 0 })),
      );
    }
    return taken;
  }

  /** Returns the messages of a request whose answer never reached its consumer. */
  undoTake(attemptId: string, receipts: readonly LeaseReceipt[], nowMs: number): void {
    for (const receipt of receipts) this.change(receipt, { kind: 'return' }, nowMs);
    this.#attempts.delete(attemptId);
  }

  /** A change that has been made already counts as made, so a request can be repeated. @returns false if the lease has ended. */
  change({ offset, attempt, untilMs }: LeaseReceipt, change: LeaseChange, nowMs: number): boolean {
    const { cursor } = this;
    if (!isOffset(offset)) return false;
    const lease = cursor.delayOf(offset);
    if (lease === null) return change.kind === 'settle' && cursor.isSettled(offset);
    if (attempt !== 0 && attempt !== lease.count) return false;
    if (untilMs !== 0 && untilMs !== lease.until) return change.kind === 'renew' && change.untilMs === lease.until;
    if (change.kind === 'settle') {
      cursor.settle(offset, ANY_TOKEN);
      this.#isBlocked = false;
    } else if (change.kind === 'renew') cursor.changeDelay(offset, { until: change.untilMs, count: lease.count });
    else cursor.changeDelay(offset, { until: nowMs - this.#host.expiryDelayMs, count: Math.max(0, lease.count - 1) });
    return true;
  }

  #select({ filter, order, countMax }: TakeRequest, nowMs: number, mayGoOn: () => boolean): TakenMessages<Message>['taken'] | Offset {
    const { cursor, log } = this;
    const { pages } = this.#host;
    const { codec } = pages;
    const matches = codec.matcherOf(filter);
    let pagesLeft = TAKE_PAGES_MAX;
    let unloaded: Offset | null = null;
    const messageAt = (offset: Offset): Message | 'later' | undefined => {
      const cached = pages.cached(log, offset);
      if (cached !== undefined) return cached.messages.get(offset);
      if (pagesLeft === 0 || (pagesLeft < TAKE_PAGES_MAX && !mayGoOn())) return 'later';
      pagesLeft -= 1;
      const page = pages.at(this.#address, log, offset);
      if (page === null) unloaded = offset;
      return page === null ? 'later' : page.messages.get(offset);
    };
    const look = (offset: Offset, facts: RecordFacts): 'ok' | 'skip' | 'later' => {
      const message = messageAt(offset);
      if (message === 'later') return 'later';
      if (message === undefined || !matches(message)) return 'skip';
      facts.size = codec.sizeOf(message);
      facts.key = order === 'none' ? NO_KEY : order === 'key' ? codec.orderingKeyOf(message) : WHOLE_PARTITION;
      return 'ok';
    };
    const reader = { look };
    const waiter = new Waiter({ consumer: 0, messages: countMax, bytes: TAKE_BYTES_MAX });
    const next = newTaken();
    const taken: (readonly [Message, number])[] = [];
    for (let passesLeft = TAKE_PASSES_MAX; passesLeft > 0;) {
      let status = cursor.take(nowMs, waiter, reader, next);
      // A restored cursor holds its waiting records back until it has looked at the unread ones before them.
      if (status === 'empty' && cursor.stats().ready > 0) status = cursor.take(nowMs, waiter, reader, next);
      if (status === 'empty' || status === 'full') this.#isBlocked = true;
      if (status === 'more' && mayGoOn()) passesLeft -= 1;
      else if (status !== 'taken') break;
      else {
        // The cursor may have looked at the record long ago, while it waited for an earlier one of its key.
        const message = messageAt(next.offset);
        if (message === undefined) cursor.settle(next.offset, next.token);
        else if (message !== 'later') taken.push([message, next.count]);
        else {
          cursor.release(next.offset, next.token, nowMs, RELEASE);
          break;
        }
      }
    }
    return taken.length === 0 && unloaded !== null ? unloaded : taken;
  }
}

function ignore(): void {}
