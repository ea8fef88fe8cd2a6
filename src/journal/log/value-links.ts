import type { SegmentEntry, SegmentId } from '../../storage/ports.js';
import type { BatchView } from '../batch/batch-view.js';
import { BatchWriter } from '../batch/batch-writer.js';
import { BLOCK, type EntryPlace } from '../keeper.js';
import type { GroupId } from '../ports.js';
import { BLOCK_HEAD_BYTES, ENTRY_HEAD_BYTES, forEachBlock, readU32, readU48, writeU32, writeU48 } from './entry.js';
import type { Segments } from './segments.js';

/*
  A record with a shared value is stored as a batch of its own with an empty value. A link block follows its records block directly:

    link     group u16 | index u48 | id u32      the entry that has the value, and the value's id in that entry
    value    id u32 | bytes

  The value is always in the same segment, and in the same commit or an earlier one. Its entry may belong to any log group, and after a
  split to one of another lane. So code that copies a part of a segment must also copy the entries that the part links to.
*/
export const LINK_BYTES = 12;
export const VALUE_HEAD_BYTES = 4;
const INDEX_AT = 2;
const ID_AT = 8;

type LinkedEntry = Pick<EntryPlace, 'group' | 'index'>;

export interface ValueLink extends LinkedEntry {
  readonly id: number;
}

const writer = new BatchWriter();

export function writeLink(bytes: Uint8Array, at: number, { group, index }: LinkedEntry, id: number): void {
  bytes[at] = group >>> 8;
  bytes[at + 1] = group & 0xff;
  writeU48(bytes, at + INDEX_AT, index);
  writeU32(bytes, at + ID_AT, id);
}

export function readLink(bytes: Uint8Array, at: number): ValueLink {
  return { group: (bytes[at] << 8) | bytes[at + 1], index: readU48(bytes, at + INDEX_AT), id: readU32(bytes, at + ID_AT) };
}

/** Returns the link of the batch that ends at this position of an entry, if it has one. */
export function linkAfter(entry: Uint8Array, batchEnd: number): ValueLink | null {
  return batchEnd < entry.length && entry[batchEnd] === BLOCK.link ? readLink(entry, batchEnd + BLOCK_HEAD_BYTES) : null;
}

/** The name is unique within a segment. */
export function nameOfValue({ group, index, id }: ValueLink): string {
  return `${group}.${index}.${id}`;
}

export function hasValues(entry: Uint8Array): boolean {
  for (let at = ENTRY_HEAD_BYTES; at < entry.length; at += BLOCK_HEAD_BYTES + readU32(entry, at + 1))
    if (entry[at] === BLOCK.value) return true;
  return false;
}

/**
 * Replaces the stored batch in `view` with one that has the value. That batch is valid until the next call.
 * @returns false if the value cannot be read. The damage has been reported then. @throws StoreError busy.
 */
export function resolveLink(segments: Segments, segment: SegmentId, { group, index, id }: ValueLink, view: BatchView): boolean {
  const entry = segments.entry(segment, group, index);
  if (entry === null) return false;
  const value = findValue(entry, id);
  if (value === null) {
    segments.report(segment, group, index, 'a shared value is missing');
    return false;
  }
  view.next();
  const { recordsBytes, timestamp, keyOffset, keyLength, headersAt } = view;
  const key = keyLength < 0 ? null : recordsBytes;
  const headersLength = view.headersOffset + view.headersLength - headersAt;
  writer.begin(view.baseOffset, timestamp);
  writer.append(timestamp, key, keyOffset, keyLength, value, 0, value.length, recordsBytes, headersAt, headersLength);
  writer.finish();
  view.reset(writer.bytes, 0, writer.length);
  return true;
}

function findValue(entry: Uint8Array, id: number): Uint8Array | null {
  for (let at = ENTRY_HEAD_BYTES; at < entry.length;) {
    const from = at + BLOCK_HEAD_BYTES;
    const to = from + readU32(entry, at + 1);
    if (entry[at] === BLOCK.value && readU32(entry, from) === id) return entry.subarray(from + VALUE_HEAD_BYTES, to);
    at = to;
  }
  return null;
}

/** Collects the entries of other log groups that a copy of some groups of a segment needs for its values. */
export class ForeignLinks {
  readonly #isOwn: (group: GroupId) => boolean;
  readonly #entries = new Map<string, LinkedEntry>();

  constructor(isOwn: (group: GroupId) => boolean) {
    this.#isOwn = isOwn;
  }

  add(copied: readonly SegmentEntry[]): void {
    for (const { bytes } of copied)
      forEachBlock(bytes, (kind, from) => {
        if (kind !== BLOCK.link) return;
        const link = readLink(bytes, from);
        if (!this.#isOwn(link.group)) this.#entries.set(`${link.group}.${link.index}`, link);
      });
  }

  sorted(): LinkedEntry[] {
    return [...this.#entries.values()].sort((left, right) => left.group - right.group || left.index - right.index);
  }
}
