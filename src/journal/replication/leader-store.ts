import { assert } from '../../base/assert.js';
import type { Task } from '../../base/task.js';
import type { LogIndex } from '../../raft/messages.js';
import {
  type ReadableSegment,
  type SegmentId,
  type SegmentListing,
  type SegmentStore,
  type StateTableStore,
  type StoreDone,
  StoreError,
  type WritableSegment,
} from '../../storage/ports.js';
import { lastSegmentChange } from '../log/rewrite.js';
import type { LaneCopy } from './lane-copy.js';
import { decodeOperation, encodeOperation, type Operation } from './operation.js';

export interface LeaderStoreHost {
  /** Appends to the Raft log. @returns the entry's index. */
  propose(data: Uint8Array): LogIndex;
  /**
   * The journal has found a part of a segment damaged, or all of it.
   * @returns true if it should go on without what is lost, because no other copy can serve.
   */
  onDamage(segment: SegmentId, extent: 'part' | 'all'): boolean;
  /** The free space of the other voters that a commit needs. */
  majorityFreeBytes(): number;
}

/** An operation that this node's copy does not have yet. */
interface Pending {
  /** 0 until it is proposed. */
  index: LogIndex;
  readonly kind: Operation['kind'];
  readonly segment: SegmentId;
  readonly data: Uint8Array;
  readonly done: StoreDone | null;
}

/**
 * The store that the journal of a lane's leader writes to. Each write becomes an entry of the Raft log. An append is done when a majority has
 * flushed that entry; any other write when it is also in this node's copy. Reads go to the copy, and to the appends that are on their way to it.
 * When the lead ends, the store falls silent, and its journal is thrown away with it.
 */
export class LeaderStore implements SegmentStore {
  readonly kind: SegmentStore['kind'];
  readonly isReplicated = true;
  readonly table: StateTableStore;
  readonly #copy: LaneCopy;
  readonly #host: LeaderStoreHost;
  /** Oldest first. The first `#committed` are committed, and if they are appends they have been answered. */
  readonly #pending: Pending[] = [];
  #committed = 0;
  /** While the journal opens, its writes are kept back: they must not count if it finds the copy damaged. */
  #state: 'opening' | 'open' | 'closed' = 'opening';
  readonly #setAside: SegmentListing[] = [];

  constructor(copy: LaneCopy, host: LeaderStoreHost) {
    const { table, kind } = copy.store;
    this.kind = kind;
    this.#copy = copy;
    this.#host = host;
    this.table = {
      get: (key) => table.get(key),
      scan: (prefix, visit, from) => table.scan(prefix, visit, from),
      apply: (changes, done) => this.#write({ kind: 'table', changes }, done),
    };
  }

  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  /** The journal has opened. */
  begin(): void {
    if (this.#state !== 'opening') return;
    this.#state = 'open';
    for (const pending of this.#pending) pending.index = this.#host.propose(pending.data);
  }

  /** Answers what is committed, while not more than `unappliedBytesMax` of it wait for the copy. */
  advance(committed: LogIndex, applied: LogIndex, unappliedBytesMax: number): void {
    const pending = this.#pending;
    let unappliedBytes = 0;
    for (let at = 0; at < this.#committed; at += 1) if (pending[at].index > applied) unappliedBytes += pending[at].data.length;
    while (this.#state === 'open' && this.#committed < pending.length && unappliedBytes <= unappliedBytesMax) {
      const { index, kind, data, done } = pending[this.#committed];
      if (index > committed) break;
      this.#committed += 1;
      if (index > applied) unappliedBytes += data.length;
      if (kind === 'append') done?.(null);
    }
    while (this.#state === 'open' && this.#committed > 0 && pending[0].index <= applied) {
      const { kind, done } = pending.shift() as Pending;
      this.#committed -= 1;
      if (kind !== 'append') done?.(null);
    }
  }

  list(): readonly SegmentListing[] {
    const listings = new Map(this.#copy.list().map((listing) => [listing.id, listing]));
    for (const { kind, segment: id } of this.#pending) {
      if (kind === 'remove') listings.delete(id);
      else if (kind === 'create' && !listings.has(id)) listings.set(id, { id, bytes: 0, isSealed: false, isQuarantined: false });
    }
    return [...listings.values(), ...this.#setAside].sort((left, right) => left.id - right.id);
  }

  create(id: SegmentId): WritableSegment {
    this.#write({ kind: 'create', segment: id }, null);
    return this.#handleOf(id);
  }

  reopen(id: SegmentId): WritableSegment {
    return this.open(id);
  }

  open(id: SegmentId): WritableSegment {
    this.#reader(id);
    return this.#handleOf(id);
  }

  *checkSealed(id: SegmentId): Task {
    const { store } = this.#copy;
    if (this.#copy.isSealed(id) && store.checkSealed !== undefined) yield* store.checkSealed(id);
  }

  linksOf(id: SegmentId): number {
    return this.#copy.store.linksOf?.(id) ?? 1;
  }

  remove(id: SegmentId): void {
    // Copies compare their segments by number, so the next leader must not use this one again.
    if (this.list().at(-1)?.id === id) this.#write({ kind: 'table', changes: [lastSegmentChange(id)] }, null);
    this.#write({ kind: 'remove', segment: id }, null);
  }

  /** Later writes follow the removal in the Raft log. */
  flushRemoved(): boolean {
    return true;
  }

  onDamage(id: SegmentId): void {
    if (!this.isClosed) this.#host.onDamage(id, 'part');
  }

  quarantine(id: SegmentId, why: string): null {
    if (this.isClosed || !this.#host.onDamage(id, 'all')) return null;
    this.#copy.setAside(id, why);
    this.#setAside.push({ id, bytes: 0, isSealed: true, isQuarantined: true });
    return null;
  }

  freeBytes(): number {
    return Math.min(this.#copy.store.freeBytes(), this.#host.majorityFreeBytes());
  }

  /** The lead has ended. No write is answered any more. */
  close(): Promise<void> {
    if (!this.isClosed) this.#copy.releaseAll();
    this.#state = 'closed';
    return Promise.resolve();
  }

  #write(operation: Operation, done: StoreDone | null): void {
    if (this.isClosed) return;
    const data = encodeOperation(operation);
    const index = this.#state === 'open' ? this.#host.propose(data) : 0;
    this.#pending.push({ index, kind: operation.kind, segment: operation.kind === 'table' ? 0 : operation.segment, data, done });
  }

  /** Work of a journal that was thrown away may still try to read. It hears that it should try later, which it never does. */
  #reader(id: SegmentId): ReadableSegment {
    if (this.isClosed) throw new StoreError('busy', 'the lead of the lane has ended');
    return this.#copy.reader(id);
  }

  #read(id: SegmentId, group: number, index: number, take?: (length: number) => Uint8Array, mayWait?: boolean): Uint8Array | null {
    const stored = this.#copy.has(id) || this.isClosed ? this.#reader(id).read(group, index, take, mayWait) : null;
    if (stored !== null) return stored;
    for (const { kind, segment, data } of this.#pending) {
      const operation = kind === 'append' && segment === id ? decodeOperation(data) : null;
      const bytes =
        operation?.kind === 'append' && operation.entries.find((entry) => entry.group === group && entry.index === index)?.bytes;
      if (!bytes) continue;
      const own = (take?.(bytes.length) ?? new Uint8Array(bytes.length)).subarray(0, bytes.length);
      own.set(bytes);
      return own;
    }
    return null;
  }

  /** Only `read` sees pending appends: the journal scans a segment when it opens or when that is sealed, and then nothing is pending. */
  #handleOf(id: SegmentId): WritableSegment {
    const copy = this.#copy;
    const reader = (): ReadableSegment => this.#reader(id);
    return {
      id,
      get bytes() {
        return copy.has(id) ? reader().bytes : 0;
      },
      read: (group, index, take, mayWait) => this.#read(id, group, index, take, mayWait),
      locator: () => (copy.has(id) ? (reader().locator?.() ?? null) : null),
      prefetch: async (entries) => (copy.has(id) ? await reader().prefetch(entries) : undefined),
      scan: (visit, fromGroup, fromIndex) => reader().scan(visit, fromGroup, fromIndex),
      lastIndexOf: (group) => reader().lastIndexOf(group),
      footer: (key) => reader().footer(key),
      footerAtOrBefore: (key, prefixLength) => reader().footerAtOrBefore(key, prefixLength),
      scanFooters: (prefix, visit) => reader().scanFooters(prefix, visit),
      close: () => copy.release(id),
      append: (entries, done) => this.#write({ kind: 'append', segment: id, entries }, done),
      seal: (footers, done) => this.#write({ kind: 'seal', segment: id, footers }, done),
      truncate: () => assert(false, 'only committed entries reach a replicated segment'),
    };
  }
}
