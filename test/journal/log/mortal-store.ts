import assert from 'node:assert/strict';
import type { Random } from '../../../src/base/random.js';
import { isRewritten } from '../../../src/journal/log/entry.js';
import type { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import {
  type ReadableSegment,
  type SegmentEntry,
  type SegmentId,
  type SegmentListing,
  type SegmentStore,
  type StateTableStore,
  type StoreDone,
  StoreError,
  type WritableSegment,
} from '../../../src/storage/ports.js';

interface Write {
  readonly start: (done: StoreDone) => void;
  readonly done: StoreDone;
  /** Of an append. */
  readonly entries?: readonly SegmentEntry[];
  isRefused?: boolean;
}

/** Writes that are done one after the other. */
type Line = Write[];

/**
 * A store on a memory disk whose process may end at any moment. Segments and the table are different files: writes to one do not wait for those
 * to the other. The test says when one is done.
 */
export class MortalStore implements SegmentStore {
  readonly kind = 'lmdb';
  readonly table: StateTableStore;
  readonly #inner: SegmentStore;
  readonly #random: Random;
  readonly #lines: readonly [segments: Line, table: Line] = [[], []];
  /** By group. */
  readonly #lastIndexes = new Map<number, number>();
  isFull = false;
  #isDead = false;

  constructor(disk: MemoryDisk, random: Random) {
    this.#inner = openMemoryStore(disk);
    this.#random = random;
    const { table } = this.#inner;
    this.table = {
      get: (key) => table.get(key),
      scan: (prefix, visit, from) => table.scan(prefix, visit, from),
      apply: (changes, done) => this.#lines[1].push({ start: (answer) => table.apply(changes, answer), done }),
    };
  }

  get isIdle(): boolean {
    return this.#lines.every((line) => line.length === 0);
  }

  /** The oldest write of one of the lines is done, or refused. */
  async step(): Promise<void> {
    const lines = this.#lines.filter((line) => line.length > 0);
    if (lines.length === 0) return;
    const write = lines[this.#random.below(lines.length)].shift();
    if (write === undefined) return;
    if (!this.isFull && !write.isRefused) return write.done(await this.#write(write));
    if (write.entries !== undefined) for (const later of this.#lines[0]) later.isRefused = later.entries !== undefined;
    write.done(new StoreError('disk-full', 'as the test wants it'));
  }

  /** The process ends. Some of what was under way is on the disk, though nobody was told. */
  async kill(): Promise<void> {
    this.#isDead = true;
    for (const line of this.#lines) {
      const kept = this.isFull ? 0 : this.#random.below(line.length + 1);
      for (const write of line.splice(0).slice(0, kept)) if (!write.isRefused) await this.#write(write);
    }
    await this.#inner.close();
  }

  list(): readonly SegmentListing[] {
    return this.#inner.list();
  }

  create(id: SegmentId): WritableSegment {
    this.#mustLive();
    if (this.isFull) throw new StoreError('disk-full', 'no room for a segment');
    return this.#wrap(this.#inner.create(id));
  }

  reopen(id: SegmentId): WritableSegment {
    return this.#wrap(this.#inner.reopen(id));
  }

  open(id: SegmentId): ReadableSegment {
    return this.#inner.open(id);
  }

  remove(id: SegmentId): void {
    this.#mustLive();
    this.#inner.remove(id);
  }

  flushRemoved(): boolean {
    return this.#inner.flushRemoved();
  }

  quarantine(id: SegmentId, why: string): WritableSegment | null {
    return this.#inner.quarantine(id, why);
  }

  freeBytes(): number {
    return this.isFull ? 0 : Number.POSITIVE_INFINITY;
  }

  async close(): Promise<void> {
    while (!this.isIdle) await this.step();
    await this.#inner.close();
  }

  #write({ start, entries = [] }: Write): Promise<StoreError | null> {
    for (const { group, index, bytes } of entries) {
      if (isRewritten(bytes)) continue;
      assert.equal(index, (this.#lastIndexes.get(group) ?? index - 1) + 1, `group ${group} has no gap`);
      this.#lastIndexes.set(group, index);
    }
    return new Promise((resolve) => start(resolve));
  }

  #mustLive(): void {
    if (this.#isDead) throw new StoreError('closed', 'the process has ended');
  }

  #wrap(inner: WritableSegment): WritableSegment {
    const [line] = this.#lines;
    return {
      id: inner.id,
      get bytes() {
        return inner.bytes;
      },
      append: (entries, done) =>
        line.push({ start: (answer) => inner.append(entries, answer), done, entries, isRefused: line.some(({ isRefused }) => isRefused) }),
      truncate: (group, fromIndex, done) => line.push({ start: (answer) => inner.truncate(group, fromIndex, answer), done }),
      seal: (footers, done) => line.push({ start: (answer) => inner.seal(footers, answer), done }),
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
