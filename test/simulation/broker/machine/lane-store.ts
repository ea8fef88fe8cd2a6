import assert from 'node:assert/strict';
import type { Random } from '../../../../src/base/random.js';
import type { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import {
  type ReadableSegment,
  type SegmentEntry,
  type SegmentId,
  type SegmentListing,
  type SegmentStore,
  type SharedSegment,
  type StateTableStore,
  type StoreDone,
  StoreError,
  type WritableSegment,
} from '../../../../src/storage/ports.js';
import { type Actor, around } from '../scheduler.js';
import type { FiniteDisk } from './finite-disk.js';

/** The disk that all lanes share. */
export interface DiskState {
  /** `low`: less is free than the broker wants, but writes succeed. `quota`: writes are refused, although there seems to be room. */
  space: 'free' | 'low' | 'full' | 'quota';
  flushMs: number;
  /** Absent if only `space` limits the disk. */
  readonly finite?: FiniteDisk | undefined;
  /** Stored entries have been damaged. */
  isDamaged?: boolean;
  /** The version files of the Raft logs, by lane. A broker by itself has none. */
  readonly logVersions?: Map<number, number>;
}

interface Write {
  readonly start: (done: StoreDone) => void;
  readonly done: StoreDone;
  readonly isAppend: boolean;
  readonly bytes: number;
  /** An append before it was refused. */
  isRefused: boolean;
}

/**
 * The store of one lane, for the life of one thread. A write reaches the disk when its flush ends. Segments and the table are different
 * files, so writes to one do not wait for those to the other.
 */
export class LaneStore implements SegmentStore {
  /** The entries have reached the disk. */
  onStored: (entries: readonly SegmentEntry[]) => void = () => {};
  readonly kind = 'lmdb';
  readonly table: StateTableStore;
  readonly #inner: SegmentStore;
  readonly #content: MemoryDisk;
  readonly #disk: DiskState;
  readonly #thread: Actor;
  readonly #random: Random;
  readonly #segmentWrites: Write[] = [];
  readonly #tableWrites: Write[] = [];
  #finishInner: () => void = () => {};

  constructor(content: MemoryDisk, disk: DiskState, thread: Actor) {
    this.#content = content;
    this.#disk = disk;
    this.#thread = thread;
    this.#random = thread.scheduler.randomFor(`a lane of ${thread.name}`);
    this.#inner = openMemoryStore(content, {
      soon: (run) => {
        this.#finishInner = run;
      },
    });
    const { table } = this.#inner;
    this.table = {
      get version() {
        return table.version ?? 0;
      },
      get: (key) => table.get(key),
      scan: (prefix, visit, from) => table.scan(prefix, visit, from),
      apply: (changes, done) =>
        this.#add(this.#tableWrites, (answer) => table.apply(changes, answer), done, false, sizeOf(changes.map(({ value }) => value))),
    };
  }

  /** The thread has ended. The first of the writes under way may be on the disk, although nobody was told. */
  abandon(): void {
    for (const writes of [this.#segmentWrites, this.#tableWrites]) {
      const kept = this.#refuses ? 0 : this.#random.below(writes.length + 1);
      for (const write of writes.splice(0).slice(0, kept)) if (!write.isRefused && this.#fits(write.bytes)) this.#store(write, () => {});
    }
  }

  list(): readonly SegmentListing[] {
    return this.#inner.list();
  }

  create(id: SegmentId): WritableSegment {
    if (this.#refuses || !this.#fits(0)) throw new StoreError('disk-full', 'no room for a segment');
    return this.#delayed(this.#inner.create(id));
  }

  reopen(id: SegmentId): WritableSegment {
    return this.#delayed(this.#inner.reopen(id));
  }

  open(id: SegmentId): ReadableSegment {
    return this.#inner.open(id);
  }

  remove(id: SegmentId): void {
    this.#inner.remove(id);
  }

  share(id: SegmentId): SharedSegment {
    assert(this.#inner.share !== undefined);
    return this.#inner.share(id);
  }

  async link(segments: readonly SharedSegment[]): Promise<void> {
    if (this.#refuses) throw new StoreError('disk-full', 'no room for a link');
    await this.#inner.link?.(segments);
  }

  linksOf(id: SegmentId): number {
    const segment = this.#content.segments.get(id);
    return segment === undefined ? 1 : (this.#disk.finite?.linksOf(segment) ?? 1);
  }

  flushRemoved(): boolean {
    return this.#inner.flushRemoved();
  }

  quarantine(id: SegmentId, why: string): WritableSegment | null {
    if (this.#disk.isDamaged !== true) throw new Error(`segment ${id} is set aside, although the disk damages nothing: ${why}`);
    // The memory store keeps one segment for each number, and the copy that is filled again needs this one.
    this.#inner.remove(id);
    return null;
  }

  freeBytes(): number {
    return freeBytesOf(this.#disk);
  }

  async close(): Promise<void> {
    while (this.#segmentWrites.length + this.#tableWrites.length > 0) await this.#thread.sleep(1);
    await this.#inner.close();
  }

  get #refuses(): boolean {
    return this.#disk.space === 'full' || this.#disk.space === 'quota';
  }

  #fits(bytes: number): boolean {
    return bytes < (this.#disk.finite?.freeBytes ?? Number.POSITIVE_INFINITY);
  }

  #add(writes: Write[], start: Write['start'], done: StoreDone, isAppend = false, bytes = 0): void {
    const isRefused = isAppend && writes.some((write) => write.isRefused);
    if (writes.push({ start, done, isAppend, bytes, isRefused }) === 1) this.#flushFirst(writes);
  }

  #flushFirst(writes: Write[]): void {
    this.#thread.after(around(this.#random, this.#disk.flushMs), () => {
      const [write] = writes.splice(0, 1);
      if (writes.length > 0) this.#flushFirst(writes);
      if (!this.#refuses && !write.isRefused && this.#fits(write.bytes)) {
        this.#store(write, write.done);
        return;
      }
      if (write.isAppend) for (const later of writes) later.isRefused = later.isAppend;
      write.done(new StoreError('disk-full', 'no room for the write'));
    });
  }

  #store(write: Write, done: StoreDone): void {
    write.start(done);
    this.#finishInner();
  }

  #delayed(inner: WritableSegment): WritableSegment {
    const writes = this.#segmentWrites;
    return {
      id: inner.id,
      get bytes() {
        return inner.bytes;
      },
      append: (entries, done) => {
        const start = (answer: StoreDone): void => {
          inner.append(entries, answer);
          this.onStored(entries);
        };
        this.#add(writes, start, done, true, sizeOf(entries.map(({ bytes }) => bytes)));
      },
      truncate: (group, fromIndex, done) => this.#add(writes, (answer) => inner.truncate(group, fromIndex, answer), done),
      seal: (footers, done) => this.#add(writes, (answer) => inner.seal(footers, answer), done),
      read: (group, index, take) => inner.read(group, index, take),
      prefetch: (entries) => inner.prefetch(entries),
      scan: (visit, fromGroup, fromIndex) => inner.scan(visit, fromGroup, fromIndex),
      lastIndexOf: (group) => inner.lastIndexOf(group),
      footer: (key) => inner.footer(key),
      footerAtOrBefore: (key, prefixLength) => inner.footerAtOrBefore(key, prefixLength),
      scanFooters: (prefix, visit) => inner.scanFooters(prefix, visit),
      close: () => inner.close(),
    };
  }
}

function sizeOf(values: readonly (Uint8Array | null)[]): number {
  return values.reduce((sum, value) => sum + (value?.length ?? 0), 0);
}

export function freeBytesOf({ space, finite }: DiskState): number {
  if (finite !== undefined) return finite.freeBytes;
  if (space === 'full') return 0;
  return space === 'low' ? 2 ** 24 : 2 ** 40;
}
