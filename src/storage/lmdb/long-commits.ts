import { closeSync, constants, fstatSync, openSync, readSync, writeSync } from 'node:fs';
import { checksum } from '../checksum.js';
import type { SegmentEntry } from '../ports.js';
import type { Order } from '../wal/append-order.js';
import type { BorrowedName } from './names.js';
import { isPlace, PLACE_BYTES, readPlace } from './place.js';

/*
  A long commit says what it is, so that one write is enough. It begins on a page of the `.data` file. Big-endian.

    head    'RMQL' u32 | crc u32 | salt u32 | position u48 | answered u48 | bytes u48 | count u32 | rows      crc: CRC-32C of what follows it
    row     group u16 | index u48 | length u32                                                                bytes: of the commit, its head included
    entry | entry | ...

  Salt, position and answered: see wal/append-order.ts.

  From format 15 on, an entry may be a place in the same file. And in a borrowed file the first row names the link that wrote the commit,
  because a store may have several links to one file:    file u16 | segment u48 | 0 u32
*/
const MAGIC = 0x524d_514c;
const SUMMED_FROM = 8;
const HEAD_BYTES = 34;
const ROW_BYTES = 12;
const PAGE_BYTES = 4096;
const NO_BYTES = new Uint8Array(0);
/** Stands where a head was. */
export const NO_HEAD: Uint8Array = new Uint8Array(HEAD_BYTES);

export interface PlacedLong extends Omit<Order, 'salt'> {
  /** Where it begins in its file. */
  readonly from: number;
  readonly entries: readonly { readonly group: number; readonly index: number; readonly from: number; readonly length: number }[];
}

export function pageFrom(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES;
}

export function headOf(
  entries: readonly SegmentEntry[],
  { salt, position, answered }: Order,
  borrowed: BorrowedName | null = null,
): Buffer {
  const rows = borrowed === null ? entries : [{ group: borrowed.file, index: borrowed.segment, bytes: NO_BYTES }, ...entries];
  const head = Buffer.allocUnsafe(HEAD_BYTES + rows.length * ROW_BYTES);
  let bytes = head.length;
  let at = HEAD_BYTES;
  for (const { group, index, bytes: entry } of rows) {
    head.writeUInt16BE(group, at);
    head.writeUIntBE(index, at + 2, 6);
    head.writeUInt32BE(entry.length, at + 8);
    at += ROW_BYTES;
    bytes += entry.length;
  }
  head.writeUInt32BE(MAGIC, 0);
  head.writeUInt32BE(salt, 8);
  head.writeUIntBE(position, 12, 6);
  head.writeUIntBE(answered, 18, 6);
  head.writeUIntBE(bytes, 24, 6);
  head.writeUInt32BE(rows.length, 30);
  head.writeUInt32BE(checksum(head, SUMMED_FROM, head.length), 4);
  return head;
}

/** Those that were written with this salt, in order of their places. @throws Error of the system. */
export function readLongCommits(path: string, salt: number, borrowed: BorrowedName | null = null): readonly PlacedLong[] {
  const descriptor = openSync(path, constants.O_RDONLY);
  try {
    const { size } = fstatSync(descriptor);
    const page = Buffer.alloc(PAGE_BYTES);
    const found: PlacedLong[] = [];
    for (let at = borrowed?.from ?? 0; at < size;) {
      readSync(descriptor, page, 0, page.length, at);
      const head = page.readUInt32BE(0) === MAGIC && page.readUInt32BE(8) === salt ? wholeHead(descriptor, page, at, size) : null;
      if (head !== null) found.push(placedLong(descriptor, head, at));
      at += head === null ? PAGE_BYTES : pageFrom(head.readUIntBE(24, 6));
    }
    return borrowed === null ? found : writtenBy(borrowed, found);
  } finally {
    closeSync(descriptor);
  }
}

/** No start finds them any more, and what is written next may get their positions. @throws Error of the system. */
export function eraseLongCommits(path: string, commits: readonly PlacedLong[]): void {
  const descriptor = openSync(path, constants.O_RDWR | constants.O_DSYNC);
  try {
    for (const { from } of commits) writeSync(descriptor, NO_HEAD, 0, NO_HEAD.length, from);
  } finally {
    closeSync(descriptor);
  }
}

export function isHeadAt(descriptor: number, from: number): boolean {
  const magic = Buffer.alloc(4);
  readSync(descriptor, magic, 0, magic.length, from);
  return magic.readUInt32BE(0) === MAGIC;
}

/**
 * Those that count: whatever was answered, and what follows it without a gap.
 * @param answered the write-ahead log has all up to this position that it should have.
 */
export function finishedOf<Commit extends PlacedLong>(
  commits: readonly Commit[],
  answered: number,
  isWhole: (commit: Commit) => boolean,
): { readonly finished: readonly Commit[]; readonly unfinished: readonly Commit[]; readonly last: number } {
  const finished: Commit[] = [];
  const unfinished: Commit[] = [];
  const known = commits.reduce((most, commit) => Math.max(most, commit.answered), answered);
  let last = known;
  for (const commit of [...commits].sort((a, b) => a.position - b.position)) {
    if (commit.position > known && (commit.position !== last + 1 || !isWhole(commit))) unfinished.push(commit);
    else {
      finished.push(commit);
      last = Math.max(last, commit.position);
    }
  }
  return { finished, unfinished, last };
}

/** Null: it is not as it was written. */
function wholeHead(descriptor: number, page: Buffer, at: number, size: number): Buffer | null {
  const length = HEAD_BYTES + page.readUInt32BE(30) * ROW_BYTES;
  if (at + length > size) return null;
  let head = page.subarray(0, length);
  if (length > page.length) {
    head = Buffer.alloc(length);
    readSync(descriptor, head, 0, length, at);
  }
  return checksum(head, SUMMED_FROM, length) === head.readUInt32BE(4) ? head : null;
}

function writtenBy({ file, segment }: BorrowedName, commits: readonly PlacedLong[]): PlacedLong[] {
  return commits
    .filter(({ entries }) => entries[0].group === file && entries[0].index === segment)
    .map((commit) => ({ ...commit, entries: commit.entries.slice(1) }));
}

/** Finds the bytes of an entry: they are elsewhere if the commit has only their place. */
function rangeOf(descriptor: number, from: number, length: number): { readonly from: number; readonly length: number } {
  if (length !== PLACE_BYTES) return { from, length };
  const stored = Buffer.alloc(PLACE_BYTES);
  readSync(descriptor, stored, 0, length, from);
  if (!isPlace(stored)) return { from, length };
  // No checksum covers the place. If it is torn or damaged, the entry fails its own checksum.
  const place = readPlace(stored);
  return place.from + place.length <= from ? place : { from, length };
}

function placedLong(descriptor: number, head: Buffer, at: number): PlacedLong {
  const entries: PlacedLong['entries'][number][] = [];
  let from = at + head.length;
  for (let row = HEAD_BYTES; row < head.length; row += ROW_BYTES) {
    const length = head.readUInt32BE(row + 8);
    const range = rangeOf(descriptor, from, length);
    entries.push({ group: head.readUInt16BE(row), index: head.readUIntBE(row + 2, 6), from: range.from, length: range.length });
    from += length;
  }
  return { from: at, position: head.readUIntBE(12, 6), answered: head.readUIntBE(18, 6), entries };
}
