import { linkSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../base/assert.js';
import { SILENT_LOGGER } from '../../base/logger.js';
import type { Task } from '../../base/task.js';
import { DiskMeter } from '../disk-space.js';
import {
  type ReadableSegment,
  type ScrubHost,
  type SegmentEntry,
  type SegmentId,
  type SegmentListing,
  type SegmentStore,
  type SharedSegment,
  StoreError,
  type WritableSegment,
} from '../ports.js';
import type { Settle } from '../wal/half.js';
import type { WriteAheadLog } from '../wal/write-ahead-log.js';
import { AheadGuard, checkAhead } from './ahead-guard.js';
import { BorrowedFiles } from './borrowed-files.js';
import { isIntactFile } from './directory-check.js';
import { adoptLongCommits } from './earlier-commits.js';
import { flushEarlierFiles } from './earlier-files.js';
import { EntryFile } from './entry-file.js';
import { type Environment, openEnvironment } from './environment.js';
import { checkIfThere, isSealedFile } from './file-check.js';
import { corrupt } from './file-meta.js';
import { decodeSums } from './file-sums.js';
import { isThere, linksOf, refusesWrites, sizeOf, unlinkIfThere, unlinkLong } from './files.js';
import { GrowingFile } from './growing-file.js';
import { segmentOfSums, sumsKey } from './keys.js';
import { LaneDirectory } from './lane-directory.js';
import { LmdbSegment } from './lmdb-segment.js';
import { LmdbTable } from './lmdb-table.js';
import {
  AHEAD_FILE,
  AHEAD_MARKER_FILE,
  DATA_FILE,
  dataName,
  QUARANTINE_FILE,
  quarantineName,
  SEGMENT_FILE,
  segmentName,
  segmentOfData,
  TABLE_FILE,
} from './names.js';
import { openAhead } from './open-ahead.js';
import { SealedSums } from './sealed-sums.js';
import { linkSegments, SharedFiles } from './shared-files.js';
import { hasBytes, type LmdbStoreOptions } from './store-options.js';
import { scrubStore } from './store-scrub.js';
import { WriteLine } from './write-line.js';

/*
  A lane on disk: one LMDB environment a file, each with its lock file.

    <directory>
      segment-0000000001.mdb        sealed
      segment-0000000002.mdb        active
      segment-0000000002.data       its entries of long commits, if it has some
      write-ahead.log               what was appended last and is not in its segment yet
      table.mdb                     and the sums of sealed segments
      quarantine-0000000001-<why>.mdb

  Environments are classic LMDB: a transaction is durable when its commit returns, because the commit flushes and says if it could not. Written
  pages are never overwritten by the transaction that follows, so a torn write loses nothing that was acknowledged.
*/
/** Address space, not memory: a map that never moves. */
const SEGMENT_MAP_BYTES = 2 ** 31;
const TABLE_MAP_BYTES = 2 ** 34;
/** A new segment takes a few pages, and is of no use without room for an entry. */
const SEGMENT_BYTES_MIN = 2 ** 17;

interface OpenEnvironment {
  readonly environment: Environment;
  readonly segment: LmdbSegment;
}

/** Opens a lane's directory, or makes it. Only one process may have it open. @throws StoreError. */
export function openLmdbStore(options: LmdbStoreOptions): SegmentStore {
  return new LmdbStore(options);
}

class LmdbStore implements SegmentStore {
  readonly kind = 'lmdb';
  readonly table: LmdbTable;
  readonly #directory: string;
  readonly #disk: DiskMeter;
  readonly #laneDirectory: LaneDirectory;
  /** Files of the directory: to ask it would take a descriptor, of which clients may leave none. */
  readonly #names: Set<string>;
  /** Writes that somebody waits for, */
  readonly #line: WriteLine;
  /** and those that nobody waits for: the table, and what frees the write-ahead log. */
  readonly #background: WriteLine;
  /** Null: there was no room for it. */
  readonly #ahead: WriteAheadLog | null;
  readonly #tableEnvironment: Environment;
  readonly #open = new Map<SegmentId, OpenEnvironment>();
  readonly #closing = new Set<Promise<void>>();
  /** Sealed segments do not change any more. */
  readonly #sealedBytes = new Map<SegmentId, number>();
  /** Sealed segments that this process checked or wrote: they are opened again without a check, which reads all of a file. */
  readonly #checked = new Set<SegmentId>();
  /** The names of the files that were checked before the store was opened, and have not been mapped yet. */
  readonly #checkedBefore: Set<string>;
  readonly #sums: SealedSums;
  /** See `ScrubbedStore.segments`. */
  readonly #scrubbed = new Map<SegmentId, boolean>();
  /** Counts the segments that were removed or set aside. */
  #removals = 0;
  #closed: Promise<void> | null = null;
  readonly #isEntry: (entry: SegmentEntry) => boolean;
  readonly #mayLend: boolean;
  readonly #borrowed: BorrowedFiles;

  constructor(storeOptions: LmdbStoreOptions) {
    const { directory, flushDeadlineMs, log = SILENT_LOGGER, spareTime, isEntry = hasBytes, needsWholeLog = false } = storeOptions;
    this.#mayLend = storeOptions.mayLend ?? false;
    this.#isEntry = isEntry;
    this.#directory = directory;
    if (needsWholeLog) checkAhead(directory);
    this.#laneDirectory = new LaneDirectory(directory);
    this.#names = new Set(readdirSync(directory));
    this.#borrowed = new BorrowedFiles(directory, this.#laneDirectory, this.#names);
    const guard = needsWholeLog ? new AheadGuard(directory, this.#laneDirectory) : null;
    if (guard !== null) this.#names.delete(AHEAD_MARKER_FILE);
    this.#disk = new DiskMeter(directory);
    const options = {
      deadlineMs: flushDeadlineMs,
      hasRoom: (bytes: number) => this.#disk.hasRoom(bytes),
      refusesWrites: () => refusesWrites(directory),
      prepare: () => this.#laneDirectory.flush(),
    };
    this.#line = new WriteLine({ ...options, check: () => this.#checkActive(), onFailed: (error) => this.#background.fail(error) });
    this.#background = new WriteLine({ ...options, onFailed: (error) => this.#line.fail(error) });
    const path = join(directory, TABLE_FILE);
    this.#checkedBefore = new Set(storeOptions.checkedFiles);
    if (!this.#checkedBefore.delete(TABLE_FILE)) checkIfThere(path, 'table');
    // LMDB ends the process if it cannot write the first pages of a file, and leaves a torn one that no start opens.
    if (sizeOf(path) === 0 && !options.hasRoom(SEGMENT_BYTES_MIN)) throw new StoreError('disk-full', 'the disk has no room for a new lane');
    this.#tableEnvironment = openEnvironment(path, TABLE_MAP_BYTES);
    const table = new LmdbTable(new GrowingFile(path), this.#tableEnvironment, this.#background);
    this.table = table;
    this.#sums = new SealedSums({
      known: table.ownRows().map(([key, value]) => [segmentOfSums(key), decodeSums(value)?.bytes ?? 0] as const),
      pathOf: (id) => this.#pathOf(id),
      store: (id, sums) => new Promise((resolve) => table.applyOwn(sumsKey(id), sums, (error) => resolve(error === null))),
    });
    flushEarlierFiles(directory, this.#names, (id) => this.#sums.has(id));
    const settle: Settle = (id, entries, done) => this.#find(id).settle(entries, this.#background, done);
    this.#ahead = openAhead({ path: join(directory, AHEAD_FILE), spareTime: spareTime ?? null, settle, guard }, this.#names, log);
    if (this.#ahead !== null) this.#adopt(this.#ahead);
    // Older versions did not flush the name of a new segment, so a power cut may have taken it.
    for (const id of this.#ahead?.segments ?? [])
      if (!this.#names.has(segmentName(id))) {
        this.#openSegment(id);
        this.#names.add(segmentName(id));
      }
    // The process ended between the two files of a segment that was removed.
    for (const name of this.#names) if (DATA_FILE.test(name) && !this.#names.has(segmentOfData(name))) unlinkIfThere(join(directory, name));
    for (const id of this.#borrowed.segments) if (!this.#names.has(segmentName(id))) this.#borrowed.remove(id);
  }

  get hasLostWrites(): boolean {
    return this.#ahead?.isDamaged === true;
  }

  list(): readonly SegmentListing[] {
    const listings: SegmentListing[] = [];
    for (const name of this.#names) {
      const segment = SEGMENT_FILE.exec(name);
      const quarantined = QUARANTINE_FILE.exec(name);
      if (segment !== null) {
        const id = Number(segment[1]);
        const sealed = this.#readSealed(id);
        if (sealed === true) this.#sums.want(id);
        const isSealed = sealed ?? true; // Opening an unreadable segment reports the damage.
        listings.push({ id, bytes: this.#sealedBytes.get(id) ?? this.#bytesOf(segmentName(id)), isSealed, isQuarantined: false });
      } else if (quarantined !== null) {
        listings.push({ id: Number(quarantined[1]), bytes: this.#bytesOf(name), isSealed: true, isQuarantined: true });
      }
    }
    return listings.sort((a, b) => a.id - b.id);
  }

  create(id: SegmentId): WritableSegment {
    this.#mustBeOpen();
    assert(Number.isSafeInteger(id) && id >= 1, 'a segment id counts from 1');
    assert(!isThere(this.#pathOf(id)), 'a segment id is not reused');
    if (this.freeBytes() < SEGMENT_BYTES_MIN) throw new StoreError('disk-full', 'the disk has no room for a segment');
    // A lost segment that is copied from another node gets a different file.
    if (this.#sums.has(id)) this.#dropSums(id);
    const segment = this.#openSegment(id);
    this.#names.add(segmentName(id));
    return segment;
  }

  reopen(id: SegmentId): WritableSegment {
    this.#mustBeOpen();
    const segment = this.#find(id);
    assert(!segment.isSealed, 'a sealed segment is not written any more');
    return segment;
  }

  open(id: SegmentId): ReadableSegment {
    this.#mustBeOpen();
    return this.#find(id);
  }

  *checkSealed(id: SegmentId): Task {
    if (this.#checked.has(id) || this.#open.has(id)) return;
    const removals = this.#removals;
    // A segment that is removed meanwhile may come back from another node as a different file.
    if ((yield* isIntactFile(this.#pathOf(id), 'segment')) && removals === this.#removals) this.#checked.add(id);
  }

  share(id: SegmentId): SharedSegment {
    this.#mustBeOpen();
    return new SharedFiles(id, this.#directory, this.table.get(sumsKey(id)));
  }

  async link(segments: readonly SharedSegment[]): Promise<void> {
    this.#mustBeOpen();
    await linkSegments(segments, this.#directory, this.#sums);
    for (const { id } of segments) this.#names.add(segmentName(id));
  }

  linksOf(id: SegmentId): number {
    return linksOf(this.#pathOf(id));
  }

  remove(id: SegmentId): void {
    this.#mustBeOpen();
    this.#ahead?.drop(id);
    this.#forget(id);
    this.#names.delete(segmentName(id));
    for (const path of [this.#pathOf(id), `${this.#pathOf(id)}-lock`, dataName(this.#pathOf(id))]) unlinkLong(path);
    this.#borrowed.remove(id);
    // Also if its sums are not known: they may be on their way to the table. On a full disk they stay, and ids are not reused.
    this.#dropSums(id);
  }

  flushRemoved(): boolean {
    try {
      this.#laneDirectory.noteChange();
      this.#laneDirectory.flush();
      return true;
    } catch {
      return false;
    }
  }

  quarantine(id: SegmentId, why: string): WritableSegment | null {
    this.#mustBeOpen();
    const isAhead = this.#ahead?.has(id) === true;
    this.#forget(id);
    this.#sums.forget(id);
    const name = quarantineName(id, why, Date.now());
    const data = dataName(this.#pathOf(id));
    // What the write-ahead log has of the segment may be in there, too.
    if (isThere(data)) (isAhead ? linkSync : renameSync)(data, join(this.#directory, dataName(name)));
    if (isThere(this.#pathOf(id))) {
      renameSync(this.#pathOf(id), join(this.#directory, name));
      this.#names.add(name);
    }
    this.#names.delete(segmentName(id));
    this.#laneDirectory.noteChange();
    unlinkIfThere(`${this.#pathOf(id)}-lock`);
    if (!isAhead) return null;
    this.#names.add(segmentName(id));
    return this.#openSegment(id);
  }

  scrub({ startShare, pace, onDamage }: ScrubHost): Promise<void> {
    for (const { id, isQuarantined } of this.list()) if (!isQuarantined) this.#scrubbed.set(id, this.#sums.has(id));
    const entriesAhead = (id: SegmentId): readonly SegmentEntry[] => this.#ahead?.entriesOf(id) ?? [];
    return scrubStore(
      {
        directory: this.#directory,
        tableBytes: this.table.bytesSeen,
        segments: this.#scrubbed,
        borrowed: this.#borrowed,
        isEntry: this.#isEntry,
        entriesAhead,
      },
      {
        startShare,
        pace: async (bytes) => (await pace(bytes)) && this.#closed === null,
        onDamage: (segment, why) => {
          if (this.#closed === null) onDamage(segment, why);
        },
      },
    );
  }

  freeBytes(): number {
    try {
      return this.#disk.measure().freeBytes;
    } catch {
      return 0; // It is gone: the next write says so.
    }
  }

  close(): Promise<void> {
    this.#closed ??= this.#closeAll();
    return this.#closed;
  }

  async #closeAll(): Promise<void> {
    await this.#sums.close();
    await this.#line.idle();
    await this.#background.idle();
    await this.#ahead?.close();
    this.#line.close();
    this.#background.close();
    for (const id of [...this.#open.keys()]) this.#close(id);
    await Promise.all(this.#closing);
    await this.#tableEnvironment.close();
    this.#laneDirectory.close();
  }

  /** Null: it cannot be read. */
  #readSealed(id: SegmentId): boolean | null {
    // A sealed file that was cut to nothing would else look new.
    if (this.#sealedBytes.has(id) || this.#sums.has(id)) return true;
    let isSealed: boolean;
    try {
      isSealed = this.#open.get(id)?.segment.isSealed ?? isSealedFile(this.#pathOf(id));
    } catch {
      return null;
    }
    if (isSealed) this.#sealedBytes.set(id, this.#bytesOf(segmentName(id)));
    return isSealed;
  }

  #find(id: SegmentId): LmdbSegment {
    const open = this.#open.get(id);
    if (open !== undefined) return open.segment;
    const path = this.#pathOf(id);
    if (!isThere(path)) throw new StoreError('corrupt', `there is no segment ${path}`);
    const sealedBytes = this.#sums.bytesOf(id);
    if (sealedBytes !== undefined && sizeOf(path) !== sealedBytes)
      throw corrupt(path, `was sealed with ${sealedBytes} bytes and has ${sizeOf(path)}`);
    return this.#openSegment(id);
  }

  #openSegment(id: SegmentId): LmdbSegment {
    const path = this.#pathOf(id);
    if (!this.#checkedBefore.delete(segmentName(id)) && !this.#checked.has(id)) checkIfThere(path, 'segment');
    const environment = openEnvironment(path, SEGMENT_MAP_BYTES);
    const data = new EntryFile(dataName(path), this.#laneDirectory);
    const segment = new LmdbSegment({
      id,
      file: new GrowingFile(path),
      data,
      borrowed: this.#borrowed,
      mayLend: this.#mayLend,
      environment,
      line: this.#line,
      ahead: this.#ahead,
      onSealed: () => {
        this.#checked.add(id);
        this.#sums.want(id);
      },
      onClosed: () => this.#close(id),
    });
    this.#open.set(id, { environment, segment });
    if (segment.isSealed) this.#checked.add(id);
    else {
      this.#laneDirectory.noteChange(); // The file may be new.
      try {
        data.openToWrite();
      } catch (error) {
        this.#close(id);
        throw error;
      }
    }
    return segment;
  }

  /** What is appended goes to another file first: whether its segment is still whole is looked at beside it. */
  #checkActive(): void {
    for (const { segment } of this.#open.values()) if (!segment.isSealed) segment.mustBeWhole();
  }

  /** What the write-ahead log says of a segment that is sealed, or gone, is in it, or was. Long commits are looked for beside the others. */
  #adopt(ahead: WriteAheadLog): void {
    const newest = Math.max(0, ...this.list().map(({ id }) => id));
    // The log asks for each of its commits, and the answer for an unsealed segment comes from its file.
    const answers = new Map<SegmentId, boolean>();
    const isOver = (id: SegmentId): boolean => {
      const answer = answers.get(id) ?? (this.#names.has(segmentName(id)) ? this.#readSealed(id) === true : id < newest);
      answers.set(id, answer);
      return answer;
    };
    ahead.forget(isOver);
    const missingOf = (id: SegmentId, entries: readonly SegmentEntry[]): readonly SegmentEntry[] => {
      try {
        return this.#find(id).missingOf(entries);
      } catch (error) {
        if (error instanceof StoreError && error.fault === 'corrupt') return entries; // Whoever opens it will hear of it.
        throw error;
      }
    };
    adoptLongCommits({ ahead, directory: this.#directory, names: this.#names, isOver, isEntry: this.#isEntry, missingOf });
  }

  #dropSums(id: SegmentId): void {
    this.table.applyOwn(sumsKey(id), null, () => {});
    this.#sums.forget(id);
  }

  #mustBeOpen(): void {
    if (this.#closed !== null) throw new StoreError('closed', 'the store is closed');
  }

  /** With all that is known of its file. */
  #forget(id: SegmentId): void {
    this.#close(id);
    this.#sealedBytes.delete(id);
    this.#removals += 1;
    this.#checked.delete(id);
    this.#checkedBefore.delete(segmentName(id));
    this.#scrubbed.delete(id);
  }

  #close(id: SegmentId): void {
    const open = this.#open.get(id);
    if (open === undefined) return;
    this.#open.delete(id);
    open.segment.markClosed();
    this.#track(open.environment.close());
  }

  #track(closing: Promise<void>): void {
    const tracked = closing.catch(() => {}).finally(() => this.#closing.delete(tracked));
    this.#closing.add(tracked);
  }

  /** Of a segment, or one that was set aside, with what is beside it. */
  #bytesOf(name: string): number {
    return sizeOf(join(this.#directory, name)) + sizeOf(join(this.#directory, dataName(name)));
  }

  #pathOf(id: SegmentId): string {
    return join(this.#directory, segmentName(id));
  }
}
