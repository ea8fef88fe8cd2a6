import type { ReadableSegment } from '../../storage/ports.js';
import { RunReader, writeInteger } from '../index/run-codec.js';
import { BLOCK, type FooterRow, footerPrefix } from '../keeper.js';
import { partitionKeyOf, partitionOf, streamOf } from '../partition-key.js';
import type { GroupId, Offset, PartitionKey, Sequence } from '../ports.js';
import type { BatchRows, SealedPart } from './batch-rows.js';
import { writeU32, writeU48 } from './entry.js';
import type { EntryRows } from './entry-rows.js';
import type { RowVisitor } from './partition.js';

/*
  What the footers of a sealed segment say of the records of a group. Keys: kind u8 (BLOCK.records) | group u16 | page u8 | ..., big-endian.
  Values: integers of run-codec.ts, all of them relative to the one before where they rise.

    page 0  | chunk u32                                what there is     part*
      part  => stream | partition | first | end - first | records | bytes | newest timestamp
    page 1  | stream u32 | partition u32 | base u48    batches           next | part*     `base` is the first of the page
      part  => stream | partition | rows | row*
      row   => base - end before | end - base | entry - entry before | newest timestamp, zigzag from the one before
    page 2  | first sequence u48                       entries           row*
      row   => first - end before | end - first | entry - entry before
    page 3  | chunk u32                                merged parts      (stream | partition | saved bytes)*

  `next`: the base offset of the row that follows in the next page if it is of the partition that this page ends with, plus 1; else 0.
*/
const PAGE = { parts: 0, batches: 1, entries: 2, savings: 3 } as const;
const PAGE_AT = 3;
const PREFIX_BYTES: number = PAGE_AT + 1;
const PARTS_PER_CHUNK = 1000;
const ROWS_PER_PAGE = 256;
const PART_BYTES_MAX = 64;
const ROW_BYTES_MAX = 32;

const reader = new RunReader();

export type Footers = Pick<ReadableSegment, 'footerAtOrBefore' | 'scanFooters'>;

function prefixOf(group: GroupId, page: number, length: number): Uint8Array {
  const key = footerPrefix(BLOCK.records, group, length);
  key[PAGE_AT] = page;
  return key;
}

/** The prefix of the footers that summarise each partition of the log group. */
export function partsPrefix(group: GroupId): Uint8Array {
  return prefixOf(group, PAGE.parts, PREFIX_BYTES);
}

function batchesKey(group: GroupId, key: PartitionKey, offset: Offset): Uint8Array {
  const bytes = prefixOf(group, PAGE.batches, PREFIX_BYTES + 14);
  writeU32(bytes, PREFIX_BYTES, streamOf(key));
  writeU32(bytes, PREFIX_BYTES + 4, partitionOf(key));
  writeU48(bytes, PREFIX_BYTES + 8, offset);
  return bytes;
}

/** Writes integers into memory that grows. */
class Page {
  bytes: Uint8Array = new Uint8Array(4096);
  length = 0;

  reserve(more: number): void {
    if (this.length + more <= this.bytes.length) return;
    const grown = new Uint8Array(this.bytes.length * 2 + more);
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
  }

  put(value: number): void {
    this.length = writeInteger(this.bytes, this.length, value);
  }

  putSigned(value: number): void {
    this.put(value < 0 ? -value * 2 - 1 : value * 2);
  }

  take(): Uint8Array {
    const bytes = this.bytes.slice(0, this.length);
    this.length = 0;
    return bytes;
  }
}

const page = new Page();

/** @param parts in order of their keys. */
export function partFooters(group: GroupId, parts: readonly (readonly [PartitionKey, SealedPart])[], rows: FooterRow[]): void {
  for (let from = 0, chunk = 0; from < parts.length; from += PARTS_PER_CHUNK, chunk += 1) {
    const some = parts.slice(from, from + PARTS_PER_CHUNK);
    for (const [key, part] of some) {
      page.reserve(PART_BYTES_MAX);
      page.put(streamOf(key));
      page.put(partitionOf(key));
      page.put(part.first);
      page.put(part.end - part.first);
      page.put(part.records);
      page.put(part.bytes);
      page.put(Math.max(0, part.maxTimestamp));
    }
    rows.push([chunkKey(group, PAGE.parts, chunk), page.take()]);
    for (const [key, { savedBytes }] of some) {
      if (savedBytes === 0) continue;
      page.reserve(PART_BYTES_MAX);
      page.put(streamOf(key));
      page.put(partitionOf(key));
      page.put(savedBytes);
    }
    if (page.length > 0) rows.push([chunkKey(group, PAGE.savings, chunk), page.take()]);
  }
}

function chunkKey(group: GroupId, page: number, chunk: number): Uint8Array {
  const key = prefixOf(group, page, PREFIX_BYTES + 4);
  writeU32(key, PREFIX_BYTES, chunk);
  return key;
}

/** @throws StoreError, WireViolation. */
export function readParts(footers: Footers, group: GroupId, visit: (key: PartitionKey, part: Omit<SealedPart, 'segment'>) => void): void {
  const savings = new Map<PartitionKey, number>();
  footers.scanFooters(prefixOf(group, PAGE.savings, PREFIX_BYTES), (_key, value) => {
    reader.reset(value, 0, value.length, 0);
    while (!reader.isAtEnd) savings.set(partitionKeyOf(reader.readInteger(), reader.readInteger()), reader.readInteger());
    return true;
  });
  footers.scanFooters(partsPrefix(group), (_key, value) => {
    reader.reset(value, 0, value.length, 0);
    while (!reader.isAtEnd) {
      const stream = reader.readInteger();
      const key = partitionKeyOf(stream, reader.readInteger());
      const first = reader.readInteger();
      const end = first + reader.readInteger();
      const records = reader.readInteger();
      const bytes = reader.readInteger();
      visit(key, { first, end, records, bytes, savedBytes: savings.get(key) ?? 0, maxTimestamp: reader.readInteger() });
    }
    return true;
  });
}

/** @param parts in order of their keys. */
export function batchFooters(group: GroupId, parts: readonly (readonly [PartitionKey, BatchRows])[], rows: FooterRow[]): void {
  let inPage = 0;
  let pageKey: Uint8Array | null = null;
  const finish = (next: number): void => {
    if (pageKey === null) return;
    const value = new Uint8Array(8 + page.length);
    const at = writeInteger(value, 0, next);
    value.set(page.bytes.subarray(0, page.length), at);
    rows.push([pageKey, value.subarray(0, at + page.length)]);
    page.length = 0;
    pageKey = null;
    inPage = 0;
  };
  for (const [key, batches] of parts) {
    for (let row = 0; row < batches.length;) {
      if (inPage === ROWS_PER_PAGE) finish(row > 0 ? batches.baseOffsets.get(row) + 1 : 0);
      if (pageKey === null) pageKey = batchesKey(group, key, batches.baseOffsets.get(row));
      const count = Math.min(ROWS_PER_PAGE - inPage, batches.length - row);
      page.reserve(PART_BYTES_MAX + count * ROW_BYTES_MAX);
      page.put(streamOf(key));
      page.put(partitionOf(key));
      page.put(count);
      let [end, entry, timestamp] = [0, 0, 0];
      for (const last = row + count; row < last; row += 1) {
        page.put(batches.baseOffsets.get(row) - end);
        page.put(batches.ends.get(row) - batches.baseOffsets.get(row));
        page.put(batches.entries.get(row) - entry);
        page.putSigned(batches.maxTimestamps.get(row) - timestamp);
        end = batches.ends.get(row);
        entry = batches.entries.get(row);
        timestamp = batches.maxTimestamps.get(row);
      }
      inPage += count;
    }
  }
  finish(0);
}

/** The rows that one page has of one partition. */
export interface BatchPage {
  /** The base offset, end, entry and newest timestamp of each batch. */
  readonly cells: Float64Array;
  /** The base offset of the partition's first row in the next page; null if it has none there. */
  readonly next: Offset | null;
}

export const CELLS_PER_ROW = 4;

/** Decodes the last page that begins at or before the offset. @throws StoreError, WireViolation. */
export function readBatchPage(footers: Footers, group: GroupId, key: PartitionKey, offset: Offset): BatchPage {
  const found = footers.footerAtOrBefore(batchesKey(group, key, offset), PREFIX_BYTES);
  if (found === null) return { cells: new Float64Array(0), next: null };
  const rowReader = new RunReader(); // A visitor of `readParts` may call this.
  rowReader.reset(found.value, 0, found.value.length, 0);
  const next = rowReader.readInteger();
  const cells: number[] = [];
  let isWanted = false;
  while (!rowReader.isAtEnd) {
    const stream = rowReader.readInteger();
    isWanted = partitionKeyOf(stream, rowReader.readInteger()) === key;
    let [end, entry, timestamp] = [0, 0, 0];
    for (let rows = rowReader.readInteger(); rows > 0; rows -= 1) {
      const base = end + rowReader.readInteger();
      end = base + rowReader.readInteger();
      entry += rowReader.readInteger();
      const signed = rowReader.readInteger();
      timestamp += signed % 2 === 1 ? -(signed + 1) / 2 : signed / 2;
      if (isWanted) cells.push(base, end, entry, timestamp);
    }
  }
  return { cells: new Float64Array(cells), next: isWanted && next > 0 ? next - 1 : null };
}

/**
 * The batches of a partition that end after `offset`, rising, until `visit` returns false.
 * @returns false if it did. @throws StoreError, WireViolation.
 */
export function readBatches(
  footers: Footers,
  group: GroupId,
  key: PartitionKey,
  offset: Offset,
  visit: RowVisitor,
  readPage: typeof readBatchPage = readBatchPage,
): boolean {
  for (let wanted: Offset | null = offset; wanted !== null;) {
    const { cells, next }: BatchPage = readPage(footers, group, key, wanted);
    for (let at = 0; at < cells.length; at += CELLS_PER_ROW)
      if (cells[at + 1] > offset && !visit(cells[at], cells[at + 1], cells[at + 2], cells[at + 3])) return false;
    wanted = next;
  }
  return true;
}

export function entryFooters(group: GroupId, entries: EntryRows, rows: FooterRow[]): void {
  for (let row = 0; row < entries.length;) {
    const key = prefixOf(group, PAGE.entries, PREFIX_BYTES + 6);
    writeU48(key, PREFIX_BYTES, entries.firsts.get(row));
    let [end, index] = [0, 0];
    for (const last = Math.min(entries.length, row + ROWS_PER_PAGE); row < last; row += 1) {
      page.reserve(ROW_BYTES_MAX);
      page.put(entries.firsts.get(row) - end);
      page.put(entries.ends.get(row) - entries.firsts.get(row));
      page.put(entries.indexes.get(row) - index);
      end = entries.ends.get(row);
      index = entries.indexes.get(row);
    }
    rows.push([key, page.take()]);
  }
}

/** One page of entries: those around the sequence; null if none is at or before it. @throws StoreError, WireViolation. */
export function readEntries(footers: Footers, group: GroupId, sequence: Sequence, into: EntryRows): boolean {
  const key = prefixOf(group, PAGE.entries, PREFIX_BYTES + 6);
  writeU48(key, PREFIX_BYTES, sequence);
  const found = footers.footerAtOrBefore(key, PREFIX_BYTES);
  into.clear();
  if (found === null) return false;
  takeEntries(found.value, into);
  return true;
}

/** First and last sequence and entry of a group in the segment; null if it has no records there. @throws StoreError, WireViolation. */
export function readSpan(footers: Footers, group: GroupId, into: EntryRows): { readonly first: Sequence; readonly end: Sequence } | null {
  let first = -1;
  let end = 0;
  footers.scanFooters(prefixOf(group, PAGE.entries, PREFIX_BYTES), (_key, value) => {
    into.clear();
    takeEntries(value, into);
    if (first < 0) first = into.firsts.get(0);
    end = into.ends.get(into.length - 1);
    return true;
  });
  return first < 0 ? null : { first, end };
}

function takeEntries(value: Uint8Array, into: EntryRows): void {
  reader.reset(value, 0, value.length, 0);
  let [end, index] = [0, 0];
  while (!reader.isAtEnd) {
    const first = end + reader.readInteger();
    end = first + reader.readInteger();
    index += reader.readInteger();
    into.add(index, first, end);
  }
}
