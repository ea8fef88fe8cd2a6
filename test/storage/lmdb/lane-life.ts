import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SeededRandom } from '../../../src/base/random.js';
import { adoptLongCommits } from '../../../src/storage/lmdb/earlier-commits.js';
import { EntryFile } from '../../../src/storage/lmdb/entry-file.js';
import { AHEAD_FILE, dataName, segmentName } from '../../../src/storage/lmdb/names.js';
import type { SegmentEntry, SegmentId } from '../../../src/storage/ports.js';
import type { LongCommit } from '../../../src/storage/wal/append-order.js';
import { type FlushedFile, openFlushedFile } from '../../../src/storage/wal/flushed-file.js';
import type { SettleDone } from '../../../src/storage/wal/half.js';
import { WriteAheadLog } from '../../../src/storage/wal/write-ahead-log.js';

const SECTOR_BYTES = 512;
/** Of a long commit: see long-commits.ts. */
const HEAD_BYTES = 34;
const ROW_BYTES = 12;
const FULL = new Error('ENOSPC');

/** What was appended, in order. */
export interface Commit {
  readonly segment: SegmentId;
  readonly entries: readonly SegmentEntry[];
  answer: 'none' | 'stored' | 'refused';
  /** Those before it that had no answer when it was appended. */
  readonly follows: readonly Commit[];
}

/** A segment without LMDB: what is in it is on the disk. */
export interface ModelSegment {
  readonly entries: Map<string, Uint8Array>;
  isSealed: boolean;
}

/** What is on the disk after an end. */
export interface Left {
  readonly segments: Map<SegmentId, ModelSegment>;
  readonly files: Map<string, Buffer>;
}

export function keyOf({ group, index }: Pick<SegmentEntry, 'group' | 'index'>): string {
  return `${group}.${index}`;
}

/*
  The write-ahead log and the files of long commits between two ends of a process, on a disk that is full now and then. What was flushed is known at any
  time: of everything else a power cut may leave any sector.
*/
export class LaneLife {
  readonly commits: Commit[] = [];
  readonly segments: Map<SegmentId, ModelSegment>;
  readonly ahead: WriteAheadLog;
  readonly #random: SeededRandom;
  readonly #directory: string;
  readonly #data = new Map<SegmentId, EntryFile>();
  /** As it was before the start, until `begin`. */
  #flushed: Map<string, Buffer>;

  /** @param directory is empty. */
  constructor(directory: string, { segments, files }: Left, random: SeededRandom) {
    this.#random = random;
    this.#directory = directory;
    this.segments = segments;
    for (const [name, bytes] of files) writeFileSync(join(directory, name), bytes);
    const settle = (id: SegmentId, entries: readonly SegmentEntry[], done: SettleDone): void => this.#settle(id, entries, done);
    this.ahead = new WriteAheadLog({
      path: join(directory, AHEAD_FILE),
      settle,
      spareTime: null,
      openFile: (...given) => this.#watched(openFlushedFile(...given)),
    });
    assert.ok(!this.ahead.isDamaged, 'nothing is damaged');
    const isOver = (id: SegmentId): boolean => segments.get(id)?.isSealed !== false;
    this.ahead.forget(isOver);
    const isEntry = ({ bytes }: SegmentEntry): boolean => bytes.length > 0 && !bytes.includes(0);
    const missingOf = (id: SegmentId, entries: readonly SegmentEntry[]): readonly SegmentEntry[] =>
      entries.filter((entry) => segments.get(id)?.entries.has(keyOf(entry)) !== true);
    adoptLongCommits({ ahead: this.ahead, directory, names: new Set(files.keys()), isOver, isEntry, missingOf });
    this.#flushed = new Map(files);
  }

  /** The start is over. */
  begin(): void {
    this.#flushed = this.#files();
  }

  /** The segment and the write-ahead log together. */
  entriesOf(id: SegmentId): Map<string, Uint8Array> {
    const stored = new Map(this.segments.get(id)?.entries);
    for (const entry of this.ahead.entriesOf(id)) stored.set(keyOf(entry), entry.bytes);
    const data = this.#dataOf(id);
    return new Map([...stored].map(([key, bytes]) => [key, data.entryOf(bytes)]));
  }

  append(segment: SegmentId, entries: readonly SegmentEntry[], isLong: boolean): void {
    const commit: Commit = { segment, entries, answer: 'none', follows: this.commits.filter(({ answer }) => answer === 'none') };
    this.commits.push(commit);
    const finish = (error: unknown): void => {
      commit.answer = error === null ? 'stored' : 'refused';
    };
    if (isLong) this.ahead.appendLong(segment, this.#longCommit(segment, entries), finish);
    else this.ahead.append(segment, entries, finish);
  }

  /** Once nothing is under way to it. Nothing is appended to it any more. */
  async seal(id: SegmentId): Promise<void> {
    const segment = this.segments.get(id);
    assert.ok(segment !== undefined);
    while (this.commits.some((commit) => commit.segment === id && commit.answer === 'none')) await this.#pause();
    this.ahead.beginSeal(id);
    const entries = this.ahead.entriesOf(id).map((entry) => ({ ...entry, bytes: Uint8Array.from(entry.bytes) }));
    await this.#pause();
    if (this.#random.below(3) > 0) {
      for (const entry of entries) segment.entries.set(keyOf(entry), entry.bytes);
      segment.isSealed = true;
    }
    await this.#pause();
    this.ahead.endSeal(id, segment.isSealed);
  }

  /** The power goes now. What is under way goes on, and nobody sees it. */
  cut(): Left {
    const share = this.#random.below(3);
    const files = new Map(
      [...this.#files()].map(([name, bytes]) => [name, this.#torn(bytes, this.#flushed.get(name) ?? Buffer.alloc(0), share)]),
    );
    const segments = new Map([...this.segments].map(([id, { entries, isSealed }]) => [id, { entries: new Map(entries), isSealed }]));
    return { files, segments };
  }

  async close(): Promise<Left> {
    await this.ahead.close();
    for (const data of this.#data.values()) data.close();
    return { files: this.#files(), segments: this.segments };
  }

  #settle(id: SegmentId, entries: readonly SegmentEntry[], done: SettleDone): void {
    const own = entries.map((entry) => ({ ...entry, bytes: Uint8Array.from(entry.bytes) }));
    const isFull = this.#random.below(10) === 0;
    void this.#pause().then(async () => {
      if (!isFull) for (const entry of own) this.segments.get(id)?.entries.set(keyOf(entry), entry.bytes);
      await this.#pause();
      done(isFull ? FULL : null);
    });
  }

  #longCommit(segment: SegmentId, entries: readonly SegmentEntry[]): LongCommit {
    const commit = this.#dataOf(segment).commitOf(entries);
    const fault = ['none', 'none', 'none', 'before', 'after'][this.#random.below(5)];
    const whenFlushed = (done: (error: unknown) => void) => (error: unknown) => {
      if (commit.places.length > 0) this.#noteFlushed(segment, commit.places);
      void this.#pause().then(() => done(error));
    };
    return {
      places: commit.places,
      write: (order, done) => {
        if (fault === 'before') void this.#pause().then(() => done(FULL));
        else
          commit.write(
            order,
            whenFlushed((error) => done(fault === 'after' ? FULL : error)),
          );
      },
      erase: (done) => commit.erase(whenFlushed(done)),
    };
  }

  /** The file of the log is on the disk whenever a write is over. */
  #watched(file: FlushedFile): FlushedFile {
    return {
      write: (from, length, mayBlock, done) =>
        file.write(from, length, mayBlock, (error) => {
          this.#flushed.set(AHEAD_FILE, readFileSync(join(this.#directory, AHEAD_FILE)));
          done(error);
        }),
      close: () => file.close(),
    };
  }

  /** A long commit is on the disk: from its head to the end of its last entry. */
  #noteFlushed(id: SegmentId, places: readonly SegmentEntry[]): void {
    const name = dataName(segmentName(id));
    const placed = places.map(({ bytes }) => Buffer.from(bytes));
    const from = placed[0].readUIntBE(4, 6) - HEAD_BYTES - ROW_BYTES * placed.length;
    const last = placed[placed.length - 1];
    const end = last.readUIntBE(4, 6) + last.readUInt32BE(10);
    const before = this.#flushed.get(name) ?? Buffer.alloc(0);
    const flushed = Buffer.alloc(Math.max(before.length, end));
    before.copy(flushed);
    readFileSync(join(this.#directory, name)).copy(flushed, from, from, end);
    this.#flushed.set(name, flushed);
  }

  #dataOf(id: SegmentId): EntryFile {
    let data = this.#data.get(id);
    if (data === undefined) {
      data = new EntryFile(join(this.#directory, dataName(segmentName(id))));
      data.openToWrite();
      this.#data.set(id, data);
    }
    return data;
  }

  #files(): Map<string, Buffer> {
    const names = [AHEAD_FILE, ...[...this.segments.keys()].map((id) => dataName(segmentName(id)))];
    const paths = names.map((name) => [name, join(this.#directory, name)] as const);
    return new Map(paths.filter(([, path]) => existsSync(path)).map(([name, path]) => [name, readFileSync(path)]));
  }

  /** @param share 0: of what was not flushed nothing is there, 2: everything. */
  #torn(bytes: Buffer, flushed: Buffer, share: number): Buffer {
    if (share === 2) return bytes;
    const length = flushed.length + (share === 0 ? 0 : this.#random.below(bytes.length - flushed.length + 1));
    const left = Buffer.alloc(length);
    flushed.copy(left);
    for (let at = 0; share > 0 && at < length; at += SECTOR_BYTES)
      if (this.#random.below(2) === 0) bytes.copy(left, at, at, Math.min(at + SECTOR_BYTES, length));
    return left;
  }

  /** Some turns. */
  async #pause(): Promise<void> {
    for (let turns = this.#random.below(4); turns >= 0; turns -= 1) await new Promise((resolve) => setImmediate(resolve));
  }
}
