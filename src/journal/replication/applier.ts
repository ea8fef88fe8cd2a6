import { assert } from '../../base/assert.js';
import type { EventLoop, Timer } from '../../base/event-loop.js';
import { type SegmentEntry, type SegmentId, StoreError } from '../../storage/ports.js';
import type { ReplicaLimits } from './limits.js';
import type { LogMark } from './log-record.js';
import type { Operation } from './operation.js';
import { splitOf } from './split-row.js';
import type { Splitter } from './splitter.js';

/** A store that is full or out of descriptors is tried again after so long. */
const RETRY_MS = 500;
/** A write to the store has at most this many times `applyBytes`. */
const BATCH_FACTOR_MAX = 8;

interface Committed {
  readonly mark: LogMark;
  /** Null for an entry that does not change the store. */
  readonly operation: Operation | null;
  readonly bytes: number;
}

export interface ApplierEvents {
  /** The operation is about to be applied. @param term of its entry. @throws StoreError to refuse it. */
  check(operation: Operation, term: number): void;
  /** The store durably has everything up to the mark. */
  onApplied(mark: LogMark): void;
  /** Nothing is applied any more. @param segment the one that was written; null for the table. */
  onFault(error: StoreError, segment: SegmentId | null): void;
}

/**
 * Brings committed operations into the lane's store, in order. They are durable in the Raft log, so no acknowledgement waits for this, and
 * appends are gathered into few long writes.
 */
export class Applier {
  /** The size of the operations that are not applied yet. */
  bytes = 0;
  /** The store has no room. */
  isStalled = false;
  readonly #copy: Pick<Splitter, 'apply'>;
  readonly #limits: ReplicaLimits;
  readonly #loop: EventLoop;
  readonly #events: ApplierEvents;
  readonly #queue: Committed[] = [];
  #state: 'idle' | 'writing' | 'closed' = 'idle';
  /** The number of operations at the head of the queue that do not wait for company. */
  #urgent = 0;
  #timer: Timer | null = null;

  constructor(copy: Pick<Splitter, 'apply'>, limits: ReplicaLimits, loop: EventLoop, events: ApplierEvents) {
    this.#copy = copy;
    this.#limits = limits;
    this.#loop = loop;
    this.#events = events;
  }

  get isIdle(): boolean {
    return this.#queue.length === 0;
  }

  get isWriting(): boolean {
    return this.#state === 'writing';
  }

  add(mark: LogMark, operation: Operation | null, bytes: number): void {
    const last = this.#queue.at(-1)?.mark;
    assert(last === undefined || (mark.index === last.index + 1 && mark.term >= last.term), 'committed entries come in order');
    this.#queue.push({ mark, operation, bytes });
    this.bytes += bytes;
    if (operation?.kind !== 'append') this.#urgent = this.#queue.length;
  }

  /** Goes on with what was added. */
  resume(): void {
    if (this.#state !== 'idle' || this.isIdle || (this.isStalled && this.#timer !== null)) return;
    if (this.#urgent > 0 || this.bytes >= this.#limits.applyBytes) this.#write();
    else this.#hurryAfter(this.#limits.applyDelayMs);
  }

  close(): void {
    this.#state = 'closed';
    this.#timer?.cancel();
  }

  #hurryAfter(delayMs: number): void {
    this.#timer ??= this.#loop.after(delayMs, () => {
      this.#timer = null;
      this.#urgent = this.#queue.length;
      this.resume();
    });
  }

  #write(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#state = 'writing';
    const { operation, count } = this.#nextBatch();
    const onDone = (error: StoreError | null): void => this.#onDone(count, operation, error);
    const refusal = operation === null ? null : this.#refusalOf(operation);
    // The answer always comes later, so that a long queue does not deepen the stack.
    if (operation === null || refusal !== null) this.#loop.soon(() => onDone(refusal));
    else {
      let isWithinCall = true;
      this.#copy.apply(operation, this.#queue[0].mark.configuration, (error) =>
        isWithinCall ? this.#loop.soon(() => onDone(error)) : onDone(error),
      );
      isWithinCall = false;
    }
  }

  #refusalOf(operation: Operation): StoreError | null {
    try {
      this.#events.check(operation, this.#queue[0].mark.term);
      return null;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      return error;
    }
  }

  /** Joins the appends to one segment that are at the head of the queue. */
  #nextBatch(): { readonly operation: Operation | null; readonly count: number } {
    const first = this.#queue[0].operation;
    if (first?.kind !== 'append') return { operation: first, count: 1 };
    const entries: SegmentEntry[] = [];
    let count = 0;
    let batchBytes = 0;
    for (const { operation, bytes } of this.#queue) {
      if (operation?.kind !== 'append' || operation.segment !== first.segment) break;
      for (const entry of operation.entries) entries.push(entry);
      count += 1;
      batchBytes += bytes;
      if (batchBytes >= BATCH_FACTOR_MAX * this.#limits.applyBytes) break;
    }
    return { operation: { kind: 'append', segment: first.segment, entries }, count };
  }

  #onDone(count: number, operation: Operation | null, error: StoreError | null): void {
    if (this.#state === 'closed') return;
    this.#state = 'idle';
    this.isStalled = error !== null;
    if (error === null) {
      const applied = this.#queue.splice(0, count);
      for (const { bytes } of applied) this.bytes -= bytes;
      assert(this.bytes >= 0 && (this.bytes === 0 || !this.isIdle), 'the size of the queue is that of its operations');
      this.#urgent = Math.max(0, this.#urgent - count);
      this.#events.onApplied(applied[count - 1].mark);
      this.resume();
    } else if (error.fault === 'disk-full' || error.fault === 'busy') {
      this.#hurryAfter(RETRY_MS);
      if (error.fault === 'disk-full') this.#removeEarly();
    } else this.#fail(error, operation === null || operation.kind === 'table' ? null : operation.segment);
  }

  /**
   * Applies the removals that wait behind a write without room, and drops the earlier operations on their segments. It stops at a split,
   * because the new lanes need the segments as they were at that time.
   */
  #removeEarly(): void {
    const queue = this.#queue;
    const splitAt = queue.findIndex(({ operation }) => operation !== null && splitOf(operation) !== null);
    const removed = new Set<SegmentId>();
    for (let at = (splitAt < 0 ? queue.length : splitAt) - 1; at >= 0 && this.#state !== 'closed'; at -= 1) {
      const { operation, mark } = queue[at];
      if (operation === null || operation.kind === 'table') continue;
      const { kind, segment } = operation;
      if (removed.has(segment)) queue[at] = { ...queue[at], operation: null };
      else if (kind === 'remove') {
        removed.add(segment);
        this.#copy.apply(operation, mark.configuration, (error) => error !== null && this.#fail(error, segment));
      }
    }
  }

  #fail(error: StoreError, segment: SegmentId | null): void {
    this.close();
    this.#events.onFault(error, segment);
  }
}
