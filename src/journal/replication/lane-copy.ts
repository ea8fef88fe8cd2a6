import { finishNow, type Task } from '../../base/task.js';
import {
  type LentFile,
  type ReadableSegment,
  type SegmentEntry,
  type SegmentId,
  type SegmentListing,
  type SegmentStore,
  type StoreDone,
  StoreError,
  type WritableSegment,
} from '../../storage/ports.js';
import type { GroupId } from '../ports.js';
import { countEntry, type Extent, type Extents, extentsOf, type Inventory, rangesOf, type SegmentRange } from './inventory.js';
import type { Operation } from './operation.js';

/** The shared segments whose links one report counts again. */
const RECOUNTS_MAX = 64;

interface Unsealed {
  readonly segment: WritableSegment;
  /** The durable entries of each log group. */
  readonly extents: Map<GroupId, Extent>;
}

/*
  This node's copy of a lane: a store that changes only by committed operations.

  An operation may meet a store that is ahead of it, because the Raft log is replayed from an earlier mark after a crash, and because a copy
  is filled while the lane changes. So what is there already is skipped: an existing segment, an entry at or below a group's last one, and
  anything for a segment that is sealed or gone. Rows of the table end with their latest value. Whatever the store had, it is right once the
  log has been replayed as far as the newest thing in it, and a copy is opened only by a leader that has replayed all.
  Skipping would hide a lost file, so copy-check.ts looks for losses before the first operation, and gaps.ts before each one.
*/
export class LaneCopy {
  readonly store: SegmentStore;
  /** Whether each segment is sealed. */
  readonly #isSealed = new Map<SegmentId, boolean>();
  readonly #unsealed = new Map<SegmentId, Unsealed>();
  readonly #readers = new Map<SegmentId, ReadableSegment>();
  /** The number of lanes that shared each sealed segment when it was last counted, oldest count first. Counting takes a system call. */
  readonly #sharers = new Map<SegmentId, number>();
  /** Cached for inventories; null after a segment was sealed or removed. */
  #sealedRanges: readonly SegmentRange[] | null = null;

  constructor(store: SegmentStore) {
    this.store = store;
    for (const { id, isSealed } of this.list()) this.#isSealed.set(id, isSealed);
  }

  get isEmpty(): boolean {
    return this.#isSealed.size === 0;
  }

  /** Segments that were set aside are this node's own affair, and are left out. */
  list(): SegmentListing[] {
    return this.store.list().filter(({ isQuarantined }) => !isQuarantined);
  }

  /** Estimates what a fill of the segment writes. Lanes that share a file since a split count equal parts of it. */
  ownBytesOf({ id, bytes, isSealed }: SegmentListing): number {
    if (!isSealed) return bytes;
    const sharers = this.#sharers.get(id) ?? Math.max(1, this.store.linksOf?.(id) ?? 1);
    this.#sharers.set(id, sharers);
    return Math.ceil(bytes / sharers);
  }

  /** Forgets the link counts of some shared segments, because other lanes remove their links. Each report of the lane calls it. */
  expireSharers(): void {
    let left = RECOUNTS_MAX;
    for (const [id, sharers] of this.#sharers) {
      if (sharers === 1) continue;
      this.#sharers.delete(id);
      left -= 1;
      if (left === 0) return;
    }
  }

  /** The lane has split, so its segments are shared now. */
  onSplit(): void {
    this.#sharers.clear();
  }

  /** Lists the sealed segments, and the unsealed ones that have been opened. It does not read the disk. */
  inventory(lost: readonly SegmentId[]): Inventory {
    this.#sealedRanges ??= rangesOf([...this.#isSealed.keys()].filter((id) => this.isSealed(id)));
    const unsealed = new Map([...this.#unsealed].map(([id, { extents }]) => [id, new Map(extents)]));
    return { sealed: this.#sealedRanges, unsealed, lost, tableVersion: this.store.table.version ?? 0 };
  }

  /** Opens the unsealed segments ahead of their first use. One that cannot be read stays closed, and that use reports it. */
  *openUnsealed(): Task {
    for (const [id, isSealed] of this.#isSealed) {
      try {
        if (!isSealed && !this.#unsealed.has(id)) yield* this.#openInSteps(id);
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
      }
    }
  }

  /** A sealed segment is scanned for this. @throws StoreError. */
  extentsOf(id: SegmentId): Extents {
    return this.isSealed(id) ? finishNow(extentsOf(this.reader(id))) : this.#open(id).extents;
  }

  has(id: SegmentId): boolean {
    return this.#isSealed.has(id);
  }

  isSealed(id: SegmentId): boolean {
    return this.#isSealed.get(id) === true;
  }

  /** The handle is shared, and good until the caller returns to the event loop. @throws StoreError. */
  reader(id: SegmentId): ReadableSegment {
    if (this.#isSealed.get(id) === false) return this.#open(id).segment;
    const reader = this.#readers.get(id) ?? this.store.open(id);
    this.#readers.set(id, reader);
    return reader;
  }

  /** Offers the data file of an unsealed segment to the Raft log. */
  lend(id: SegmentId): LentFile | null {
    return this.#unsealed.get(id)?.segment.lend?.() ?? null;
  }

  /** Closes a sealed segment. The next reader opens it again. */
  release(id: SegmentId): void {
    this.#readers.get(id)?.close();
    this.#readers.delete(id);
  }

  releaseAll(): void {
    for (const id of [...this.#readers.keys()]) this.release(id);
  }

  /** The index of a group's last entry in a segment that is not sealed; 0 if it has none. @throws StoreError. */
  lastIndexOf(id: SegmentId, group: GroupId): number {
    return this.#open(id).extents.get(group)?.last ?? 0;
  }

  /** One operation at a time. `done` may be called within the call. After `disk-full` or `busy` the operation may be tried again. */
  apply(operation: Operation, done: StoreDone): void {
    try {
      if (this.#begin(operation, done)) return;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      done(error);
      return;
    }
    done(null);
  }

  /** Renames a damaged segment. @throws StoreError. */
  setAside(id: SegmentId, why: string): void {
    if (!this.has(id)) return;
    this.#forget(id);
    // The write-ahead log may have the segment's last entries, which are of no use without those before them.
    if (this.store.quarantine(id, why) !== null) this.store.remove(id);
    this.#flushDirectory();
  }

  /** @returns false if the operation is done already. */
  #begin(operation: Operation, done: StoreDone): boolean {
    if (operation.kind === 'table') {
      this.store.table.apply(operation.changes, done);
      return true;
    }
    const { segment: id } = operation;
    const isWritable = this.#isSealed.get(id) === false;
    switch (operation.kind) {
      case 'create':
        if (!this.has(id)) this.#create(id);
        return false;
      case 'remove':
        if (this.has(id)) this.#remove(id);
        return false;
      case 'append':
        return isWritable && this.#append(id, operation.entries, done);
      case 'seal':
        if (isWritable) this.#open(id).segment.seal(operation.footers, (error) => done(error ?? this.#onSealed(id)));
        return isWritable;
    }
  }

  #create(id: SegmentId): void {
    this.#unsealed.set(id, { segment: this.store.create(id), extents: new Map() });
    this.#isSealed.set(id, false);
    // An empty segment must survive a power cut too, or the appends that follow would be skipped.
    this.#flushDirectory();
  }

  #remove(id: SegmentId): void {
    this.#forget(id);
    this.store.remove(id);
    this.#flushDirectory();
  }

  #flushDirectory(): void {
    if (!this.store.flushRemoved()) throw new StoreError('io-error', 'the directory of a lane cannot be flushed');
  }

  #append(id: SegmentId, entries: readonly SegmentEntry[], done: StoreDone): boolean {
    const { segment, extents } = this.#open(id);
    const fresh = entries.filter(({ group, index }) => index > this.lastIndexOf(id, group));
    if (fresh.length === 0) return false;
    segment.append(fresh, (error) => {
      if (error === null) for (const { group, index } of fresh) countEntry(extents, group, index);
      done(error);
    });
    return true;
  }

  #onSealed(id: SegmentId): null {
    this.#forget(id);
    this.#isSealed.set(id, true);
    return null;
  }

  #open(id: SegmentId): Unsealed {
    return this.#unsealed.get(id) ?? finishNow(this.#openInSteps(id));
  }

  *#openInSteps(id: SegmentId): Task<Unsealed> {
    const segment = this.store.reopen(id);
    const unsealed = { segment, extents: yield* extentsOf(segment) };
    this.#unsealed.set(id, unsealed);
    return unsealed;
  }

  #forget(id: SegmentId): void {
    this.release(id);
    this.#unsealed.get(id)?.segment.close();
    this.#unsealed.delete(id);
    this.#isSealed.delete(id);
    this.#sharers.delete(id);
    this.#sealedRanges = null;
  }
}
