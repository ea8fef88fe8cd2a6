import { randomInt } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import type { SegmentEntry, SegmentId } from '../ports.js';
import { AppendOrder, type LongCommit } from './append-order.js';
import { type FlushedFile, openFlushedFile } from './flushed-file.js';
import {
  ENTRY_HEAD_BYTES,
  FRAME_HEAD_BYTES,
  GONE_INDEX,
  NO_SEGMENT,
  NOTE_ANSWERED,
  type PlacedEntry,
  placedBytes,
  writeEntry,
  writeHead,
} from './frame.js';
import { Half, type Settle } from './half.js';
import { HALF_BYTES, readFrames } from './read-frames.js';
import type { SpareTime } from './spare-time.js';

const NO_BYTES = new Uint8Array(0);
/** What goes to the segments at a time: all of it is handed to LMDB in one turn. */
const HALF_ENTRIES_MAX = 1024;
/** More in one go is written elsewhere: to write it twice would cost more than it saves. */
const APPEND_BYTES_MAX = 32 * 1024;

type Finish = (error: unknown) => void;

interface Append {
  readonly position: number;
  readonly segment: SegmentId;
  /** Null: they are written beside the log, and what follows waits. */
  readonly entries: readonly SegmentEntry[] | null;
  readonly finish: Finish;
}

/** Keeps track of whether the file must exist. */
export interface FileGuard {
  /** The whole file is on the disk, and no append has been answered yet. */
  onUsable(): void;
  /** All entries are in their segments. @returns whether the file may be removed. */
  release(): boolean;
}

export interface WriteAheadLogOptions {
  readonly path: string;
  readonly settle: Settle;
  /** Of the thread that appends; null: it never has any. */
  readonly spareTime: SpareTime | null;
  readonly openFile?: typeof openFlushedFile;
  readonly guard?: FileGuard | null;
}

/*
  Where small commits of a lane go first: one write and one flush, where a transaction takes several writes and two flushes. Their entries follow into
  the segments many at a time, when nobody waits for them.

    half 0   [frame 7][frame 8]               its entries are being written to their segments
    half 1   [frame 9][frame 10] ...          new frames

  One frame is written at a time; what comes meanwhile is the next. After an orderly end there is no file.

  What is too long for it is written beside it, once, and says itself where it stands (append-order.ts). Only its places are kept here, in memory, until
  they are in the segment with the rest.

  A new file is written through before its first frame. A block that was only reserved is readable after a crash when the file system has noted that it was
  written, and ext4 forgets to say if it could not: fdatasync succeeds, and the frame is gone.
*/
export class WriteAheadLog {
  /** A frame that could be read again is missing before others. */
  readonly isDamaged: boolean;
  /** Of the file that an earlier process left; 0: there was none. */
  readonly earlierSalt: number;
  /** Appends up to this one are in that file, or in long commits. */
  readonly answered: number;
  /** Of its frames and of long commits. */
  readonly salt: number;
  readonly #order: AppendOrder;
  readonly #options: WriteAheadLogOptions;
  readonly #memory: Buffer;
  readonly #file: FlushedFile;
  readonly #halves: readonly [Half, Half];
  #active: Half;
  /** All frames up to this number are in their segments. */
  #settled: number;
  #waiting: Append[] = [];
  #isWriting = false;
  /** A part of the file that has to be written before anything else is. Each append tries it again. */
  #owed: { readonly from: number; readonly length: number } | null = null;
  #onIdle: () => void = () => {};
  /** Segments that get their last entries together with their footers. */
  readonly #sealing = new Set<SegmentId>();

  /** Goes on with what is there. @throws Error of the system, as on a disk without room for a new one. */
  constructor(options: WriteAheadLogOptions) {
    const { path, openFile = openFlushedFile } = options;
    this.#options = options;
    this.#memory = Buffer.alloc(2 * HALF_BYTES);
    const fileBytes = readInto(path, this.#memory);
    const { halves, settled, salt, isDamaged, answered } = readFrames(this.#memory);
    this.isDamaged = isDamaged;
    this.earlierSalt = salt;
    this.answered = answered;
    this.#settled = settled;
    this.salt = salt || randomInt(1, 2 ** 32);
    this.#order = new AppendOrder(this.salt, answered);
    this.#halves = [new Half(this.#memory, 0, halves[0]), new Half(this.#memory, HALF_BYTES, halves[1])];
    this.#active = this.#halves[halves[1].number > halves[0].number ? 1 : 0];
    this.#file = openFile(path, this.#memory);
    if (salt === 0) this.#writeThrough();
    else if (fileBytes >= this.#memory.length) options.guard?.onUsable();
  }

  /** Segments that miss some of their entries. */
  get segments(): ReadonlySet<SegmentId> {
    return new Set(this.#halves.flatMap(({ entries }) => entries.map(({ segment }) => segment)));
  }

  has(segment: SegmentId): boolean {
    return this.#halves.some(({ entries }) => entries.some((entry) => entry.segment === segment));
  }

  /** Entries that are not in their segment yet, in order of group and index. Their bytes are good until they are. */
  entriesOf(segment: SegmentId): readonly SegmentEntry[] {
    const entries: SegmentEntry[] = [];
    for (const half of this.#halves) for (const entry of half.entries) if (entry.segment === segment) entries.push(half.read(entry));
    return entries.sort((a, b) => a.group - b.group || a.index - b.index);
  }

  /** An entry that is not in its segment yet. Its bytes are good until it is. */
  find(segment: SegmentId, group: number, index: number): Uint8Array | undefined {
    for (const half of this.#halves)
      for (const entry of half.entries)
        if (entry.index === index && entry.group === group && entry.segment === segment) return half.read(entry).bytes;
    return undefined;
  }

  /** Of the entries that are not in the segment yet. */
  bytesOf(segment: SegmentId): number {
    let sum = 0;
    for (const { entries } of this.#halves) for (const entry of entries) if (entry.segment === segment) sum += entry.length;
    return sum;
  }

  /** The segment gets what `entriesOf` says now: nothing else is written to it any more. Ends with `endSeal`. */
  beginSeal(segment: SegmentId): void {
    this.#sealing.add(segment);
  }

  endSeal(segment: SegmentId, isSealed: boolean): void {
    this.#sealing.delete(segment);
    if (isSealed) this.forget((id) => id === segment);
    this.#pump();
  }

  /** What is here of these segments is in them, too. */
  forget(isMeant: (segment: SegmentId) => boolean): void {
    for (const half of this.#halves) half.entries = half.entries.filter(({ segment }) => !isMeant(segment));
  }

  /** The segment is gone. Another may get its number, which must not have these entries after a start. */
  drop(segment: SegmentId): void {
    if (!this.has(segment)) return;
    this.forget((id) => id === segment);
    this.append(segment, [{ group: 0, index: GONE_INDEX, bytes: NO_BYTES }], () => {});
  }

  /** What is too much for it is written elsewhere, and what says where is appended. */
  takes(entries: readonly SegmentEntry[]): boolean {
    return placedBytes(entries) <= APPEND_BYTES_MAX;
  }

  append(segment: SegmentId, entries: readonly SegmentEntry[], finish: Finish): void {
    this.#writeOwed();
    this.#waiting.push({ position: this.#order.begin(), segment, entries, finish });
    this.#pump();
  }

  /** What is appended meanwhile follows it. */
  appendLong(segment: SegmentId, commit: LongCommit, finish: Finish): void {
    this.#writeOwed();
    const append: Append = { position: this.#order.begin(), segment, entries: null, finish };
    this.#waiting.push(append);
    this.#order.write(segment, append.position, commit, (error) => {
      this.#waiting.splice(this.#waiting.indexOf(append), 1);
      if (error === null) this.#keep(segment, commit.places);
      if (this.#active.entries.length >= HALF_ENTRIES_MAX && !this.#isWriting && this.#owed === null) this.#halfFor(0);
      finish(error);
      this.#pump();
    });
  }

  /** Places of entries in long commits that an earlier process left, the last of them at this position. Before anything is appended. */
  adopt(places: ReadonlyMap<SegmentId, readonly SegmentEntry[]>, last: number): void {
    this.#order.goOnFrom(last);
    for (const [segment, entries] of places) this.#keep(segment, entries);
  }

  /** All entries are in their segments, and the file says so: no start takes one from it. Nothing is appended or sealed meanwhile. @throws Error. */
  async drain(): Promise<void> {
    const fault = await this.#settleAll();
    if (fault !== null) throw fault;
    this.#settled = this.#lastNumber;
    await new Promise<void>((resolve, reject) => this.append(NO_SEGMENT, [], (error) => (error === null ? resolve() : reject(error))));
  }

  /** Nothing is appended any more. What is still to be settled is; if that fails the next start does it. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
      this.#pump();
    });
    await this.#settleAll();
    this.#file.close();
    const isSettled = this.#halves.every(({ entries }) => entries.length === 0);
    if (isSettled && this.#options.guard?.release() !== false) rmSync(this.#options.path, { force: true });
  }

  get #lastNumber(): number {
    return Math.max(this.#halves[0].number, this.#halves[1].number);
  }

  /** @returns why some entries are not in their segments; null if all are. */
  async #settleAll(): Promise<Error | null> {
    const faults: (Error | null)[] = [];
    for (const half of [this.#otherThan(this.#active), this.#active])
      faults.push(await new Promise((resolve) => half.settle(this.#options.settle, this.#sealing, resolve)));
    return faults[0] ?? faults[1];
  }

  /** With a frame in each half, which says the salt: without it long commits are not found, and one may be damaged. */
  #writeThrough(): void {
    for (const half of this.#halves) {
      half.number = half === this.#active ? 2 : 1;
      half.end = writeAnswered(this.#memory, half.from + FRAME_HEAD_BYTES, 0);
      writeHead(this.#memory, half.from, half.end, { salt: this.salt, number: half.number, settled: 0 });
    }
    this.#owed = { from: 0, length: this.#memory.length };
    this.#writeOwed();
  }

  #writeOwed(): void {
    if (this.#owed === null || this.#isWriting) return;
    this.#isWriting = true;
    this.#order.hold();
    const isWholeFile = this.#owed.length === this.#memory.length;
    this.#file.write(this.#owed.from, this.#owed.length, false, (error) => {
      this.#isWriting = false;
      if (error === null) this.#owed = null;
      if (error === null && isWholeFile) this.#options.guard?.onUsable();
      this.#order.ready(error);
      this.#pump();
    });
  }

  /** Places of entries that are on the disk, until they are in their segment. */
  #keep(segment: SegmentId, places: readonly SegmentEntry[]): void {
    const { entries } = this.#active;
    for (const { group, index, bytes } of places) entries.push({ segment, group, index, from: 0, length: bytes.length, bytes });
  }

  #otherThan(half: Half): Half {
    return half === this.#halves[0] ? this.#halves[1] : this.#halves[0];
  }

  #pump(): void {
    while (!this.#isWriting) {
      const next = this.#waiting.at(0);
      if (next === undefined) {
        this.#onIdle();
        return;
      }
      if (next.entries === null) return;
      const refusal = this.#order.refusalOf(next.position);
      if (refusal !== null) this.#refuse(refusal);
      else if (!this.#writeFrame(placedBytes(next.entries) + ENTRY_HEAD_BYTES)) return;
    }
  }

  /** Everything that waits, as far as there is room: one frame. */
  #writeFrame(bytesOfFirst: number): boolean {
    const half = this.#halfFor(bytesOfFirst);
    if (half === null) return false;
    const from = half.end;
    const appends: Append[] = [];
    const placed: PlacedEntry[] = [];
    let end = from + FRAME_HEAD_BYTES;
    for (const next of this.#waiting) {
      const { segment, entries } = next;
      if (entries === null || end + placedBytes(entries) + ENTRY_HEAD_BYTES > half.from + HALF_BYTES) break;
      for (const entry of entries) {
        const at = writeEntry(this.#memory, end, segment, entry);
        const { length } = entry.bytes;
        if (entry.index !== GONE_INDEX) placed.push({ segment, group: entry.group, index: entry.index, from: at, length, bytes: null });
        end = at + length;
      }
      appends.push(next);
    }
    this.#waiting.splice(0, appends.length);
    end = writeAnswered(this.#memory, end, appends[appends.length - 1].position);
    const number = this.#lastNumber + 1;
    writeHead(this.#memory, from, end, { salt: this.salt, number, settled: this.#settled });
    this.#isWriting = true;
    const { spareTime } = this.#options;
    const mayBlock = spareTime?.hasAny === true;
    const beganMs = performance.now();
    this.#file.write(from, end - from, mayBlock, (error) => {
      spareTime?.noteWrite(mayBlock ? 0 : performance.now() - beganMs);
      this.#isWriting = false;
      if (error === null) {
        half.end = end;
        half.number = number;
        for (const entry of placed) half.entries.push(entry);
      } else this.#oweErasure(from); // It may be on the disk all the same, and other entries will have the indexes of its own.
      this.#answer(appends, error);
      this.#pump();
    });
    return true;
  }

  /** Where the next frame goes; null if it has to wait until one half is settled, and free. */
  #halfFor(bytes: number): Half | null {
    const half = this.#active;
    const hasRoom = half.end + FRAME_HEAD_BYTES + bytes <= half.from + HALF_BYTES;
    if (hasRoom && half.entries.length < HALF_ENTRIES_MAX) return half;
    const other = this.#otherThan(half);
    if (other.entries.length > 0 || other.isSettling) {
      this.#makeRoom(other);
      return hasRoom ? half : null;
    }
    if (half.end === half.from) {
      // It has long commits alone, which are not in the file. The last frames are those of the other half, and stay until others follow them.
      [half.entries, other.entries] = [other.entries, half.entries];
      this.#makeRoom(other);
      return half;
    }
    this.#settled = Math.max(this.#settled, other.number);
    other.end = other.from;
    this.#active = other;
    // Else a frame that is torn over the old ones could leave the first of them and a later one, as if one between them were damaged.
    this.#oweErasure(other.from);
    this.#writeOwed();
    this.#makeRoom(half);
    return null;
  }

  /** No start is to find the frame that begins here. */
  #oweErasure(from: number): void {
    this.#memory.fill(0, from, from + FRAME_HEAD_BYTES);
    this.#owed = { from, length: FRAME_HEAD_BYTES };
  }

  #makeRoom(half: Half): void {
    const hasMore = half.entries.some(({ segment }) => !this.#sealing.has(segment)); // Who seals the others tells when they are gone.
    if (!half.isSettling && hasMore) half.settle(this.#options.settle, this.#sealing, (error) => this.#onRoom(error));
  }

  #onRoom(error: Error | null): void {
    if (error !== null) this.#refuse(error);
    this.#pump();
  }

  /** Whatever waits to be appended. What is on its way hears of it when it is here. */
  #refuse(error: Error): void {
    const refused = this.#waiting.filter(({ entries }) => entries !== null);
    this.#waiting = this.#waiting.filter(({ entries }) => entries === null);
    this.#answer(refused, error);
  }

  #answer(appends: readonly Append[], error: unknown): void {
    for (const { position, finish } of appends) {
      this.#order.end(position, error !== null);
      finish(error);
    }
    this.#order.advance();
  }
}

/** @returns where the frame ends. */
function writeAnswered(memory: Buffer, at: number, position: number): number {
  return writeEntry(memory, at, NO_SEGMENT, { group: NOTE_ANSWERED, index: position, bytes: NO_BYTES });
}

/** Reads the file if it exists. A crash during its creation leaves it short. @returns the number of bytes read. */
function readInto(path: string, memory: Buffer): number {
  try {
    return readFileSync(path).copy(memory);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return 0;
  }
}
