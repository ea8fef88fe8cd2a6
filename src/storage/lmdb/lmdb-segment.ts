import { assert } from '../../base/assert.js';
import {
  type AppendDone,
  type BorrowedFile,
  type EntryLocator,
  type FilePosition,
  type LentFile,
  type SegmentEntry,
  type SegmentId,
  type StoreDone,
  StoreError,
  type WritableSegment,
} from '../ports.js';
import { beginsWith } from '../sorted-rows.js';
import type { WriteAheadLog } from '../wal/write-ahead-log.js';
import type { BorrowedFiles } from './borrowed-files.js';
import { contentOf, isWhole, storedValue } from './checked-value.js';
import type { EntryFile } from './entry-file.js';
import { bufferOf, type Environment, roomFor, writeBatch } from './environment.js';
import { corrupt } from './file-meta.js';
import type { GrowingFile } from './growing-file.js';
import {
  entryKey,
  footerKey,
  groupOf,
  INDEX_MAX,
  indexOf,
  isEntryKey,
  isFooterKey,
  removedMark,
  SEALED_MARK,
  writeEntryKey,
} from './keys.js';
import { dataName } from './names.js';
import { isPlace, OWN_FILE, placeOf, readPlace } from './place.js';
import type { WriteLine } from './write-line.js';

const EMPTY = Buffer.alloc(0);
const NOTHING: readonly SegmentEntry[] = [];
const lookupKey = entryKey(0, 0);

type Row = readonly [key: Buffer, value: Buffer];

function roomOf(entries: readonly SegmentEntry[], rows: readonly Row[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entry.bytes.length;
  for (const [key, value] of rows) bytes += key.length + value.length;
  return roomFor(entries.length + rows.length, bytes);
}

const ownMemory = (length: number): Uint8Array => new Uint8Array(length);

export interface LmdbSegmentOptions {
  readonly id: SegmentId;
  readonly file: GrowingFile;
  /** Has entries of long commits. */
  readonly data: EntryFile;
  readonly borrowed: BorrowedFiles;
  readonly mayLend: boolean;
  readonly environment: Environment;
  readonly line: WriteLine;
  /** Has what was appended and is not in the file yet; null: everything is. */
  readonly ahead: WriteAheadLog | null;
  readonly onSealed: () => void;
  readonly onClosed: () => void;
}

/** A segment that is one LMDB environment. */
export class LmdbSegment implements WritableSegment {
  readonly id: SegmentId;
  readonly #options: LmdbSegmentOptions;
  readonly #environment: Environment;
  isSealed: boolean;
  #isClosed = false;
  /** From the call of `seal` on. */
  #isSealing: boolean;
  /** Null until the data file is first lent. */
  #lent: LentFile | null = null;

  constructor(options: LmdbSegmentOptions) {
    this.id = options.id;
    this.#options = options;
    this.#environment = options.environment;
    this.isSealed = this.#environment.getBinary(SEALED_MARK) !== undefined;
    this.#isSealing = this.isSealed;
  }

  get bytes(): number {
    const { file, data, borrowed, ahead } = this.#options;
    return file.bytes + data.bytes + borrowed.bytesOf(this.id) + (ahead?.bytesOf(this.id) ?? 0);
  }

  get borrowed(): readonly BorrowedFile[] {
    return this.#options.borrowed.of(this.id);
  }

  lend(): LentFile | null {
    const { file, data, mayLend } = this.#options;
    if (this.#isSealing || this.#isClosed || !mayLend) return null;
    this.#lent ??= { segment: this.id, path: dataName(file.path), extent: data.extent };
    return this.#lent;
  }

  append(given: readonly SegmentEntry[], done: AppendDone, into: LentFile | null = null): void {
    assert(!this.#isSealing, 'nothing is appended to a sealed segment');
    if (into !== null && this.#maybeAppendInto(into, given, done)) return;
    const { ahead, line, data } = this.#options;
    const entries = this.#lent === null ? given : given.map((entry) => this.#placeIfWritten(entry));
    if (ahead === null || this.#isClosed) line.appendInTurn(roomOf(entries, []), () => this.#commit(entries, []), done);
    else if (ahead.takes(entries)) line.append(0, (finish) => ahead.append(this.id, entries, finish), done);
    else line.append(roomOf(entries, []), (finish) => ahead.appendLong(this.id, data.commitOf(entries), finish), done);
  }

  truncate(group: number, fromIndex: number, done: StoreDone): void {
    const { line } = this.#options;
    assert(!this.#isSealing && line.isIdle, 'an open segment is truncated, while no other is written');
    assert(this.borrowed.length === 0, 'a segment with borrowed files is not truncated');
    line.push(roomFor(0, 0), () => this.#remove(group, fromIndex), done);
  }

  seal(footers: readonly (readonly [key: Uint8Array, value: Uint8Array])[], done: StoreDone): void {
    assert(!this.#isSealing, 'a segment is sealed once');
    this.#isSealing = true;
    const rows = footers.map(([own, value]): Row => {
      const key = footerKey(own);
      return [key, storedValue(key, value)];
    });
    rows.push([SEALED_MARK, EMPTY]);
    const { ahead, line } = this.#options;
    ahead?.beginSeal(this.id);
    const entries = this.#ahead();
    let isBegun = false;
    // The log hears of it at once: the answer waits behind those to appends, which may wait for the room that these entries have.
    const write = async (): Promise<void> => {
      isBegun = true;
      try {
        await this.#commit(entries, rows);
        this.isSealed = true;
      } finally {
        ahead?.endSeal(this.id, this.isSealed);
      }
    };
    line.push(roomOf(entries, rows), write, (error) => {
      this.#isSealing = this.isSealed;
      if (error === null) this.#options.onSealed();
      done(error);
    });
    if (!isBegun) queueMicrotask(() => ahead?.endSeal(this.id, false));
  }

  /** All of the entries or none. Those of the write-ahead log need not be there any more then. */
  settle(entries: readonly SegmentEntry[], line: WriteLine, done: StoreDone): void {
    line.push(roomOf(entries, []), () => this.#commit(entries, []), done);
  }

  /** Those that the file has not got. */
  missingOf(entries: readonly SegmentEntry[]): readonly SegmentEntry[] {
    return this.#reading((environment) =>
      entries.filter(({ group, index }) => environment.getBinaryFast(entryKey(group, index)) === undefined),
    );
  }

  read(group: number, index: number, take: (length: number) => Uint8Array = ownMemory, mayWait = true): Uint8Array | null {
    return this.#reading(() => {
      const shared = this.#stored(group, index);
      if (shared === undefined) return null;
      if (isPlace(shared)) return this.#fileOf(shared).read(shared, take, mayWait);
      const { length } = shared; // Of the entry: the memory is longer.
      const entry = take(length).subarray(0, length);
      entry.set(shared.subarray(0, length));
      return entry;
    });
  }

  locator(): EntryLocator | null {
    const { data } = this.#options;
    if (data.isEmpty) return null;
    this.#mustBeMapped(); // This system call is made once for all entries.
    return (group, index) => {
      const stored = this.#isClosed ? undefined : this.#readingMapped(() => this.#stored(group, index));
      return stored !== undefined && isPlace(stored) ? data.locate(stored) : null;
    };
  }

  async prefetch(entries: readonly { readonly group: number; readonly index: number }[]): Promise<void> {
    try {
      this.mustBeWhole();
      await this.#environment.prefetch(entries.map(({ group, index }) => entryKey(group, index)));
      if (this.#options.data.isEmpty) return;
      const places: Uint8Array[] = [];
      for (const { group, index } of entries) {
        const stored = this.#stored(group, index);
        if (stored !== undefined && isPlace(stored)) places.push(Uint8Array.from(stored.subarray(0, stored.length))); // Its memory is that of the next one, too.
      }
      await this.#options.data.prefetch(places.filter((place) => readPlace(place).file === OWN_FILE));
    } catch {
      // The read that follows will say what is wrong.
    }
  }

  scan(visitEntry: (group: number, index: number, bytes: Uint8Array) => boolean, fromGroup = 0, fromIndex = 0): void {
    this.#scanStored((group, index, stored) => visitEntry(group, index, this.#fileOf(stored).entryOf(stored)), fromGroup, fromIndex);
  }

  scanIndexes(visit: (group: number, index: number) => boolean, fromGroup = 0, fromIndex = 0): void {
    this.#scanStored(visit, fromGroup, fromIndex);
  }

  /** Visits each entry, or its place in the data file. */
  #scanStored(visit: (group: number, index: number, stored: Uint8Array) => boolean, fromGroup: number, fromIndex: number): void {
    const ahead = this.#ahead().filter(({ group, index }) => group > fromGroup || (group === fromGroup && index >= fromIndex));
    let next = 0;
    this.#reading((environment) => {
      for (const { key, value } of environment.getRange({ start: entryKey(fromGroup, fromIndex) })) {
        if (!isEntryKey(key)) break;
        const group = groupOf(key);
        const index = indexOf(key);
        for (; next < ahead.length; next += 1) {
          const entry = ahead[next];
          if (entry.group > group || (entry.group === group && entry.index > index)) break;
          const isHereToo = entry.group === group && entry.index === index;
          if (!isHereToo && !visit(entry.group, entry.index, entry.bytes)) return;
        }
        if (!visit(group, index, value)) return;
      }
      while (next < ahead.length) {
        const { group, index, bytes } = ahead[next];
        if (!visit(group, index, bytes)) return;
        next += 1;
      }
    });
  }

  lastIndexOf(group: number): number {
    const ahead = this.#ahead().findLast((entry) => entry.group === group)?.index ?? 0;
    return this.#reading((environment) => {
      for (const key of environment.getKeys({ start: entryKey(group, INDEX_MAX), reverse: true, limit: 1 }))
        if (isEntryKey(key) && groupOf(key) === group) return Math.max(indexOf(key), ahead);
      return ahead;
    });
  }

  footer(own: Uint8Array): Uint8Array | null {
    const key = footerKey(own);
    const stored = this.#reading((environment) => environment.getBinary(key));
    return stored === undefined ? null : this.#whole(key, stored);
  }

  footerAtOrBefore(key: Uint8Array, prefixLength: number): { readonly key: Uint8Array; readonly value: Uint8Array } | null {
    return this.#reading((environment) => {
      for (const found of environment.getRange({ start: footerKey(key), reverse: true, limit: 1 })) {
        const own = found.key.subarray(1);
        if (!isFooterKey(found.key) || !beginsWith(own, key, prefixLength)) return null;
        return { key: own, value: this.#whole(found.key, found.value) };
      }
      return null;
    });
  }

  scanFooters(prefix: Uint8Array, visit: (key: Uint8Array, value: Uint8Array) => boolean): void {
    this.#reading((environment) => {
      for (const { key, value } of environment.getRange({ start: footerKey(prefix) })) {
        const own = key.subarray(1);
        if (!isFooterKey(key) || !beginsWith(own, prefix) || !visit(own, this.#whole(key, value))) return;
      }
    });
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#options.onClosed();
  }

  /** The store closes it: for whoever still has it, it is closed too. */
  markClosed(): void {
    this.#isClosed = true;
    this.#options.data.close();
    this.#options.borrowed.close(this.id);
  }

  /** @returns false if the file cannot be borrowed, and nothing was begun. */
  #maybeAppendInto(file: LentFile, entries: readonly SegmentEntry[], done: AppendDone): boolean {
    const { ahead, line, borrowed } = this.#options;
    if (ahead === null || this.#isClosed) return false;
    const commit = borrowed.writer(this.id, file)?.commitOf(entries);
    if (commit === undefined) return false;
    const positionOf = ({ bytes }: SegmentEntry): FilePosition => ({ file, from: readPlace(bytes).from });
    line.append(
      roomOf(entries, []),
      (finish) => ahead.appendLong(this.id, commit, finish),
      (error) => (error === null ? done(null, commit.places.map(positionOf)) : done(error)),
    );
    return true;
  }

  #placeIfWritten(entry: SegmentEntry): SegmentEntry {
    const { group, index, bytes, written } = entry;
    return written !== undefined && written.file === this.#lent ? { group, index, bytes: placeOf(written.from, bytes.length) } : entry;
  }

  /** If a borrowed file is missing, the segment's own data file reports that when it is read. */
  #fileOf(stored: Uint8Array): EntryFile {
    const { data, borrowed } = this.#options;
    if (this.borrowed.length === 0 || !isPlace(stored)) return data;
    return borrowed.reader(this.id, readPlace(stored).file) ?? data;
  }

  async #commit(entries: readonly SegmentEntry[], rows: readonly Row[]): Promise<void> {
    this.mustBeWhole();
    await writeBatch(this.#environment, (put) => {
      const key = entryKey(0, 0); // LMDB copies it at once.
      for (const { group, index, bytes } of entries) put(writeEntryKey(key, group, index), bufferOf(bytes));
      for (const row of rows) put(...row);
    });
  }

  /** First they are nowhere but in the file, so that one transaction decides. */
  async #remove(group: number, fromIndex: number): Promise<void> {
    const { ahead, data } = this.#options;
    this.mustBeWhole();
    if (ahead !== null) {
      await ahead.drain();
      data.forget(ahead.salt, group, fromIndex);
    }
    const environment = this.#environment;
    const keys = [...environment.getKeys({ start: entryKey(group, fromIndex), end: entryKey(group, INDEX_MAX) })];
    const before = environment.getKeysCount({ start: removedMark(0), end: SEALED_MARK });
    await writeBatch(environment, (put) => {
      for (const [i, key] of keys.entries()) {
        put(key, null);
        put(removedMark(before + i), EMPTY);
      }
    });
  }

  /** The entry or its place, good until the next one is read. */
  #stored(group: number, index: number): Uint8Array | undefined {
    return this.#environment.getBinaryFast(writeEntryKey(lookupKey, group, index)) ?? this.#options.ahead?.find(this.id, group, index);
  }

  /** What is not in the file yet, in order of group and index. */
  #ahead(): readonly SegmentEntry[] {
    return this.#options.ahead?.entriesOf(this.id) ?? NOTHING;
  }

  /** @throws StoreError if LMDB cannot read it; what a visitor throws passes through. */
  #reading<Result>(read: (environment: Environment) => Result): Result {
    this.#mustBeMapped(); // What is missing of the other file is found by who reads there.
    return this.#readingMapped(read);
  }

  #readingMapped<Result>(read: (environment: Environment) => Result): Result {
    try {
      return read(this.#environment);
    } catch (error) {
      if (!(error instanceof Error) || typeof (error as { code?: unknown }).code !== 'number') throw error;
      throw new StoreError('corrupt', `LMDB cannot read ${this.#options.file.path}: ${error.message}`, { cause: error });
    }
  }

  /** @throws StoreError. */
  mustBeWhole(): void {
    this.#mustBeMapped();
    this.#options.data.mustBeWhole();
    this.#options.borrowed.mustBeWhole(this.id);
  }

  #mustBeMapped(): void {
    if (this.#isClosed) throw new StoreError('closed', 'the segment is closed');
    this.#options.file.mustBeWhole();
  }

  #whole(key: Uint8Array, stored: Uint8Array): Uint8Array {
    if (!isWhole(key, stored)) throw corrupt(this.#options.file.path, 'a footer fails its checksum');
    return contentOf(stored);
  }
}
