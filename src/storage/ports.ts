import type { FileName } from '../base/file-ranges.js';
import type { Task } from '../base/task.js';

/*
  The storage port: where a lane of the journal keeps its segments. Backends: memory and LMDB. Remote stores have objects/ports.ts.

  A lane is one writer: all calls come from its shard's thread. Bytes are opaque here; what an entry holds, and its checksum, is the
  journal's affair.

    lane directory
      segment 1   sealed   entries + footers     removed by unlink when everything in it has expired
      segment 2   sealed   entries + footers
      segment 3   active   entries               the only one that is written
      table                small and long-lived  manifest, checkpoints of state
*/

/** Ascending in order of creation, from 1. Not reused. */
export type SegmentId = number;

/** One entry of a group's log. `index` counts from 1 within the group, without gaps. */
export interface SegmentEntry {
  readonly group: number;
  readonly index: number;
  readonly bytes: Uint8Array;
  /** The bytes are already durable here. If that is in the segment's own data file, an append stores only their position. */
  readonly written?: FilePosition;
}

/** All writers of a data file share this object, and reserve their space by advancing `end`. */
export interface FileExtent {
  end: number;
}

/** The data file of an unsealed segment, to which another store on the same thread may append. */
export interface LentFile {
  readonly segment: SegmentId;
  readonly path: string;
  readonly extent: FileExtent;
}

export interface FilePosition {
  readonly file: LentFile;
  readonly from: number;
}

/** A lent file as its borrower sees it. Its space is freed when both stores have removed their segments. */
export interface BorrowedFile {
  readonly lender: SegmentId;
  readonly extent: Readonly<FileExtent>;
}

/** @param positions one for each entry; absent if the entries were not written to the lent file. */
export type AppendDone = (error: StoreError | null, positions?: readonly FilePosition[]) => void;

/**
 * disk-full: nothing was written, the segment is still usable; reads go on. io-error: what was written is not known; never try again.
 * too-slow: no answer within the deadline, which is treated like io-error. corrupt: the file cannot be read. busy: the process has no descriptor
 * left to open it, or see NOT_LOADED: try again later. closed: our own doing.
 */
export type StoreFault = 'disk-full' | 'io-error' | 'too-slow' | 'corrupt' | 'busy' | 'closed';

export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly fault: StoreFault;

  constructor(fault: StoreFault, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.fault = fault;
  }
}

/** The records are in the remote store and are being loaded. That can take as long as the store is away. */
export const NOT_LOADED: StoreError = new StoreError('busy', 'the records are not loaded from the remote store yet');

export function isNotLoaded(error: unknown): boolean {
  return error === NOT_LOADED;
}

/** The records cannot be read now, and later they can. */
export function isBusy(error: unknown): boolean {
  return error instanceof StoreError && error.fault === 'busy';
}

/** What `read` finds; `otherwise` if the store is busy. */
export function unlessBusy<Found, Otherwise>(read: () => Found, otherwise: Otherwise): Found | Otherwise {
  try {
    return read();
  } catch (error) {
    if (!isBusy(error)) throw error;
    return otherwise;
  }
}

/** What `read` finds; `otherwise` if it needs remote records that are not loaded yet. */
export function unlessNotLoaded<Found, Otherwise>(read: () => Found, otherwise: Otherwise): Found | Otherwise {
  try {
    return read();
  } catch (error) {
    if (!isNotLoaded(error)) throw error;
    return otherwise;
  }
}

/** The answer to an append that follows one which was refused. */
export function refusedBefore(): StoreError {
  return new StoreError('disk-full', 'the disk had no room for an append before this one');
}

/** Called once. Null: everything is durable. */
export type StoreDone = (error: StoreError | null) => void;

export interface SegmentListing {
  readonly id: SegmentId;
  /** On disk. */
  readonly bytes: number;
  readonly isSealed: boolean;
  /** Set aside because it could not be read. Its bytes are still there, under another name. */
  readonly isQuarantined: boolean;
}

/** An entry in a data file. The descriptor is the segment's own, and is valid until the segment is closed. */
export interface FileEntry {
  readonly file: FileName;
  readonly descriptor: number;
  readonly from: number;
  readonly length: number;
}

/** @returns null unless the entry is in the segment's data file. @throws StoreError. */
export type EntryLocator = (group: number, index: number) => FileEntry | null;

export interface ReadableSegment {
  readonly id: SegmentId;
  /** On disk, as of now. */
  readonly bytes: number;
  /**
   * The entry, in memory that is the caller's; null if there is none.
   * @param take gives memory for so many bytes, or more.
   * @param mayWait false: busy, if the store can tell that it would wait for the disk. `prefetch` mends that. @throws StoreError.
   */
  read(group: number, index: number, take?: (length: number) => Uint8Array, mayWait?: boolean): Uint8Array | null;
  /** Finds entries without reading them, within this turn. @returns null if the segment has no data file. @throws StoreError. */
  locator?(): EntryLocator | null;
  /** Brings entries into memory in the background, so that `read` does not wait for the disk. Never rejects. */
  prefetch(entries: readonly { readonly group: number; readonly index: number }[]): Promise<void>;
  /** All entries in order of (group, index) from the given one on; `bytes` is valid during the call. Ends when `visit` returns false. */
  scan(visit: (group: number, index: number, bytes: Uint8Array) => boolean, fromGroup?: number, fromIndex?: number): void;
  /** Visits the same entries as `scan` without reading their bytes. A store has it if that is cheaper. */
  scanIndexes?(visit: (group: number, index: number) => boolean, fromGroup?: number, fromIndex?: number): void;
  /** Index of the last entry of a group; 0 if the segment has none of it. */
  lastIndexOf(group: number): number;
  /** The footer with exactly this key; null if there is none. Keys are at most 64 bytes, in byte order. */
  footer(key: Uint8Array): Uint8Array | null;
  /** The footer with the greatest key that is not above `key` and begins with its first `prefixLength` bytes; null if there is none. */
  footerAtOrBefore(key: Uint8Array, prefixLength: number): { readonly key: Uint8Array; readonly value: Uint8Array } | null;
  /** All footers whose keys begin with the prefix, ascending; both arrays are valid during the call. Ends when `visit` returns false. */
  scanFooters(prefix: Uint8Array, visit: (key: Uint8Array, value: Uint8Array) => boolean): void;
  close(): void;
}

export interface WritableSegment extends ReadableSegment {
  /**
   * Writes all of the entries or none, and flushes. Several calls may be under way; they become durable in order, and `done` is called in
   * order, never before `append` has returned. `bytes` of the entries must stay unchanged until then.
   *
   * No append of a store is kept behind one that is not: a refusal goes on until all that were made meanwhile have their answer.
   * @param into takes the bytes instead of the segment's own files, if the store can do that. Such a segment must not be truncated.
   */
  append(entries: readonly SegmentEntry[], done: AppendDone, into?: LentFile | null): void;
  /** Offers the data file for the appends of another store. @returns null if the store does not allow that. */
  lend?(): LentFile | null;
  /** The lent files that this segment has appended to. */
  readonly borrowed?: readonly BorrowedFile[];
  /**
   * Removes the entries of a group from this index on, all or none, and flushes: others may take their indexes then. It is slow, and for a tail
   * that a new leader replaces (Raft, section 5.3). No segment of the store is written until it is done.
   */
  truncate(group: number, fromIndex: number, done: StoreDone): void;
  /** Writes the footers and marks the segment as sealed, in one step. Nothing is appended after it. */
  seal(footers: readonly (readonly [key: Uint8Array, value: Uint8Array])[], done: StoreDone): void;
}

export interface TableChange {
  readonly key: Uint8Array;
  /** Null deletes. */
  readonly value: Uint8Array | null;
}

/** A small ordered table that outlives segments. Keys are at most 512 bytes. */
export interface StateTableStore {
  /** Rises with each durable `apply` and is stored with the rows, so a lost or rolled-back table has a lower version. */
  readonly version?: number;
  /** The size of the table's file, if it has one. */
  readonly bytesSeen?: number;
  get(key: Uint8Array): Uint8Array | null;
  /** Ascending; both arrays are valid during the call. Ends when `visit` returns false. @param from the least key; it begins with the prefix. */
  scan(prefix: Uint8Array, visit: (key: Uint8Array, value: Uint8Array) => boolean, from?: Uint8Array): void;
  /** All of it or nothing. Calls may overlap; they are done in order. */
  apply(changes: readonly TableChange[], done: StoreDone): void;
}

/** Paces the scrub of a store, and takes its findings. */
export interface ScrubHost {
  /** The scrub begins this far into the list of segments, from 0 to below 1, and wraps around. */
  readonly startShare: number;
  /** Counts a read, and waits until the rate allows the next one. @returns false if the scrub must end. */
  pace(bytes: number): Promise<boolean>;
  /** @param segment null for the table. */
  onDamage(segment: SegmentId | null, why: string): void;
}

/** A sealed segment that one store offers to another. Only a store of the same backend knows its other fields. */
export interface SharedSegment {
  readonly id: SegmentId;
}

export interface SegmentStore {
  readonly kind: 'memory' | 'lmdb';
  /** A write is durable when most of the lane's copies have it, and another node may have taken the lead meanwhile. */
  readonly isReplicated?: boolean;
  /** The write-ahead log was damaged when the store was opened. */
  readonly hasLostWrites?: boolean;
  /** The files of segments that had vanished when the store was opened. Only the lanes of a single node have this list. */
  readonly missingFiles?: readonly string[];
  readonly table: StateTableStore;
  /** Ascending by id. */
  list(): readonly SegmentListing[];
  create(id: SegmentId): WritableSegment;
  /** The segment that was active when the process ended. @throws StoreError corrupt. */
  reopen(id: SegmentId): WritableSegment;
  /** A sealed segment. @throws StoreError corrupt. */
  open(id: SegmentId): ReadableSegment;
  /** Checks the file of a sealed segment in steps, so that `open` need not do it in one. Damage is reported only by `open`. */
  checkSealed?(id: SegmentId): Task;
  /** Offers a sealed segment for `link`. A replicated store has neither method. @throws StoreError. */
  share?(id: SegmentId): SharedSegment;
  /**
   * Adds sealed segments of another store, without copying them where that is possible. Each store can remove them independently.
   * @returns when they are durable. @throws StoreError; some of them may have been added then.
   */
  link?(segments: readonly SharedSegment[]): Promise<void>;
  /** The number of stores that share the files of a segment, including this one. */
  linksOf?(id: SegmentId): number;
  /** Unlinks a segment that nobody has open. Works on a full disk. */
  remove(id: SegmentId): void;
  /** Waits until no power cut can bring removed segments back: before anything is deleted that says that they go. @returns false if nobody knows. */
  flushRemoved(): boolean;
  /**
   * Sets a segment aside that cannot be trusted: renamed with the reason, never deleted.
   * @returns what was appended to it last and is somewhere else still, as a new segment of that number; null if there is nothing.
   */
  quarantine(id: SegmentId, why: string): WritableSegment | null;
  /** An entry or a footer of the segment is not as it was written. A store with copies elsewhere has another one serve. */
  onDamage?(id: SegmentId): void;
  /** Checks all stored bytes in the background, and changes nothing. One scrub runs at a time; it ends early when the store closes. */
  scrub?(host: ScrubHost): Promise<void>;
  /** Bytes that can still be written. */
  freeBytes(): number;
  /** Waits for what is under way. Idempotent. */
  close(): Promise<void>;
}

/** A store's version, kept outside the store so that a rollback can be detected. After a power cut it may be behind, but never ahead. */
export interface StoredVersion {
  /** The latest version that the store is known to have had; 0 if none is known. */
  readonly version: number;
  /** Records a version that is durable in the store. It does not wait for the disk, unless the version decreases. */
  write(version: number): void;
  close(): void;
}
