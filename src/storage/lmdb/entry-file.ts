import { closeSync, constants, readSync, rmSync, writev } from 'node:fs';
import { type FileName, identityOf } from '../../base/file-ranges.js';
import { type FileEntry, type FileExtent, isBusy, type SegmentEntry, StoreError } from '../ports.js';
import type { LongCommit } from '../wal/append-order.js';
import { corrupt } from './file-meta.js';
import { openFile } from './files.js';
import { GrowingFile } from './growing-file.js';
import type { LaneDirectory } from './lane-directory.js';
import { eraseLongCommits, headOf, isHeadAt, NO_HEAD, pageFrom, readLongCommits } from './long-commits.js';
import type { BorrowedName } from './names.js';
import { prefetch, readCached } from './page-cache.js';
import { isPlace, OWN_FILE, placeOf, readPlace } from './place.js';

/*
  Entries of long commits lie beside their segment, one after another, and are written once. The segment has their places instead:

    segment-0000000002.mdb     place | place | ...                              [place.ts]
    segment-0000000002.data    head | entry | entry | .....| head | entry        each commit begins on a page    [long-commits.ts]

  A place is written when what it points to is on the disk. Whether that is what was written is said by the entry, which has a checksum.
*/
const NO_BYTES = new Uint8Array(0);
const PADDING = new Uint8Array(pageFrom(1));
/** A write is a flush, too: one trip to another thread. */
const TO_WRITE = constants.O_RDWR | constants.O_CREAT | constants.O_DSYNC;

type Written = (error: unknown) => void;

/** The `.data` file of one segment. It is there if something was written to it. */
export class EntryFile {
  /** Its end is where the next commit begins. */
  readonly extent: FileExtent;
  readonly #file: GrowingFile;
  readonly #borrowed: BorrowedName | null;
  /** The number of this file in places. */
  readonly #number: number;
  readonly #directory: LaneDirectory | null;
  #descriptor = -1;
  /** Calls under way: the descriptor stays until they are over. */
  #uses = 0;
  #isClosed = false;
  #name: FileName | null = null;
  /** The end of the extent when `#name` was made. */
  #namedEnd = 0;

  /**
   * @param directory is flushed before the first write, because opening the file to write may create it.
   * @param extent the lender's, if a borrowed file is to be written.
   */
  constructor(path: string, directory: LaneDirectory | null = null, borrowed: BorrowedName | null = null, extent?: FileExtent) {
    this.#borrowed = borrowed;
    this.#number = borrowed?.file ?? OWN_FILE;
    this.#directory = directory;
    this.#file = new GrowingFile(path);
    this.extent = extent ?? { end: pageFrom(this.#file.bytes) };
  }

  /** Before `append`: the segment can still be refused then, if no descriptor is left. What else is wrong is said by whoever writes. @throws StoreError busy. */
  openToWrite(): void {
    try {
      this.#open(TO_WRITE);
    } catch (error) {
      if (isBusy(error)) throw error;
    }
  }

  get isEmpty(): boolean {
    return this.extent.end === 0;
  }

  get bytes(): number {
    return this.#file.bytes;
  }

  /** @throws StoreError corrupt. */
  mustBeWhole(): void {
    if (!this.isEmpty) this.#file.mustBeWhole();
  }

  /** A commit of these entries, which stay unchanged until it is written. Some of them may be places in this file. */
  commitOf(entries: readonly SegmentEntry[]): LongCommit {
    const places: SegmentEntry[] = [];
    let from = -1; // The file could not be opened.
    return {
      places,
      write: (order, done) =>
        this.#use(done, (finish) => {
          const head = headOf(entries, order, this.#borrowed);
          from = this.extent.end;
          let at = from + head.length;
          for (const { group, index, bytes } of entries) {
            places.push({ group, index, bytes: isPlace(bytes) ? bytes : placeOf(at, bytes.length, this.#number) });
            at += bytes.length;
          }
          this.extent.end = pageFrom(at);
          const parts = [head, ...entries.map(({ bytes }) => bytes)];
          // ext4 writes a partial last page again when the file grows past it. That matters for the short commits of a Raft log.
          if (this.#borrowed !== null) parts.push(PADDING.subarray(0, this.extent.end - at));
          writeAll(this.#descriptor, parts, from, finish);
        }),
      erase: (done) =>
        this.#use(done, (finish) => {
          // On a full disk there may be nothing, and no room for it either.
          if (from < 0 || !isHeadAt(this.#descriptor, from)) queueMicrotask(() => finish(null));
          else writeAll(this.#descriptor, [NO_HEAD], from, finish);
        }),
    };
  }

  /** No start takes these entries from here any more; their places in the segment stay good. @throws Error of the system. */
  forget(salt: number, group: number, fromIndex: number): void {
    if (this.isEmpty) return;
    const { path } = this.#file;
    const commits = readLongCommits(path, salt);
    eraseLongCommits(
      path,
      commits.filter(({ entries }) => entries.some((entry) => entry.group === group && entry.index >= fromIndex)),
    );
  }

  /** What is stored, or the entry that it is the place of. One that cannot be read has no bytes: whoever checks it says so. @throws StoreError busy. */
  entryOf(stored: Uint8Array): Uint8Array {
    if (!isPlace(stored)) return stored;
    try {
      return this.read(stored, (length) => new Uint8Array(length));
    } catch (error) {
      if (error instanceof StoreError && error.fault === 'corrupt') return NO_BYTES;
      throw error;
    }
  }

  /** The entry that a place stands for, in memory that `take` gives. @throws StoreError. */
  read(place: Uint8Array, take: (length: number) => Uint8Array, mayWait = true): Uint8Array {
    const { file, from, length } = readPlace(place);
    if (file !== this.#number) throw corrupt(this.#file.path, `lacks its borrowed file ${file}`);
    const entry = take(length).subarray(0, length);
    this.#open(constants.O_RDONLY);
    const cached = mayWait ? 0 : readCached(this.#descriptor, entry, from);
    if (cached === null) throw new StoreError('busy', 'the entry is not in memory');
    for (let done = cached; done < length;) {
      const count = readSync(this.#descriptor, entry, done, length - done, from + done);
      if (count === 0) throw corrupt(this.#file.path, `ends before ${from + length}`);
      done += count;
    }
    return entry;
  }

  /** @returns null if the place is in another file. @throws StoreError. */
  locate(place: Uint8Array): FileEntry | null {
    const { file, from, length } = readPlace(place);
    if (file !== this.#number) return null;
    this.#open(constants.O_RDONLY);
    // Without statx(2), Node.js reports the last change as the time of creation, so a write may change the identity.
    if (this.#name === null || this.#namedEnd !== this.extent.end) {
      this.#name = { path: this.#file.path, identity: identityOf(this.#descriptor) };
      this.#namedEnd = this.extent.end;
    }
    return { file: this.#name, descriptor: this.#descriptor, from, length };
  }

  /** Brings entries into memory, so that `read` does not wait for the disk. @throws StoreError. */
  async prefetch(places: readonly Uint8Array[]): Promise<void> {
    if (places.length === 0) return;
    this.#open(constants.O_RDONLY);
    this.#uses += 1;
    await prefetch(this.#descriptor, places.map(readPlace)).finally(() => this.#letGo());
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.isEmpty && this.#descriptor >= 0) rmSync(this.#file.path, { force: true });
    this.#closeUnused();
  }

  #open(flags: number): void {
    if (this.#isClosed) throw new StoreError('closed', 'the segment is closed');
    if (this.#descriptor >= 0) return;
    try {
      this.#descriptor = openFile(this.#file.path, flags);
    } catch (cause) {
      throw isBusy(cause) ? cause : new StoreError('corrupt', `cannot open ${this.#file.path}: ${String(cause)}`, { cause });
    }
    if (flags === TO_WRITE) this.#directory?.noteChange();
  }

  /** Writes something. `done` comes later in any case. */
  #use(done: Written, write: (finish: Written) => void): void {
    try {
      this.#open(TO_WRITE);
      this.#directory?.flush();
    } catch (error) {
      queueMicrotask(() => done(error instanceof StoreError ? (error.cause ?? error) : error));
      return;
    }
    this.#uses += 1;
    write((error) => {
      this.#letGo();
      done(error);
    });
  }

  #letGo(): void {
    this.#uses -= 1;
    if (this.#isClosed) this.#closeUnused();
  }

  #closeUnused(): void {
    if (this.#uses > 0 || this.#descriptor < 0) return;
    closeSync(this.#descriptor);
    this.#descriptor = -1;
  }
}

function writeAll(descriptor: number, parts: readonly Uint8Array[], at: number, done: (error: unknown) => void): void {
  writev(descriptor, parts, at, (error, written) => {
    if (error !== null) {
      done(error);
      return;
    }
    const rest = behind(parts, written);
    if (rest.length === 0) done(null);
    else if (written === 0) done(new Error('ENOSPC: nothing was written'));
    else writeAll(descriptor, rest, at + written, done);
  });
}

/** What follows the first `count` bytes of them. */
function behind(parts: readonly Uint8Array[], count: number): readonly Uint8Array[] {
  let first = 0;
  let left = count;
  for (; first < parts.length && left >= parts[first].length; first += 1) left -= parts[first].length;
  return first === parts.length ? [] : [parts[first].subarray(left), ...parts.slice(first + 1)];
}
