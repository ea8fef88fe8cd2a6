import { GROUP_MAX } from '../../storage/memory-disk.js';
import type { ReadableSegment, StateTableStore } from '../../storage/ports.js';
import { isBusy, type SegmentEntry, type SegmentId, StoreError, type TableChange } from '../../storage/ports.js';
import type { FooterRow } from '../keeper.js';
import { checkEntry } from '../log/entry.js';
import { isInLane } from '../placement.js';
import type { LaneCopy } from './lane-copy.js';
import { encodeOperation, type Operation } from './operation.js';
import type { EntriesRequest, FillAnswer, FillRequest } from './ports.js';

/** What an item counts beside its bytes, so that a part of small ones is read in a short turn too. */
const ITEM_BYTES = 256;
const EVERYTHING = new Uint8Array(0);

export interface FillSource {
  readonly copy: LaneCopy;
  readonly partBytes: number;
  /** @param segment null for the table. @returns true if the damage is tolerated, so the damaged data are left out. */
  onDamage(segment: SegmentId | null): boolean;
}

/** Reads one part of the leader's copy. */
export function readPart(source: FillSource, request: Exclude<FillRequest, { kind: 'manifest' }>): FillAnswer {
  const segment = request.kind === 'rows' ? null : request.segment;
  if (segment !== null && !source.copy.has(segment)) return { kind: 'gone' };
  try {
    return { kind: 'part', part: encodeOperation(readOperation(source, request)) };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return !isBusy(error) && source.onDamage(segment) && segment !== null ? { kind: 'gone' } : { kind: 'refused' };
  }
}

function readOperation(source: FillSource, request: Exclude<FillRequest, { kind: 'manifest' }>): Operation {
  const { copy, partBytes } = source;
  if (request.kind === 'rows') return { kind: 'table', changes: readRows(copy.store.table, request.from, partBytes) };
  const { segment } = request;
  if (request.kind === 'footers') {
    const footers = readFooters(copy.reader(segment));
    copy.release(segment);
    return { kind: 'seal', segment, footers };
  }
  return { kind: 'append', segment, entries: readEntries(source, request) };
}

function readEntries({ copy, partBytes, onDamage }: FillSource, request: EntriesRequest): SegmentEntry[] {
  const { segment, share, only } = request;
  const reader = copy.reader(segment);
  const entries: SegmentEntry[] = [];
  const hasRoomAfter = roomOf(partBytes);
  const take = (group: number, index: number, entry: Uint8Array): boolean => {
    if (checkEntry(entry, group, index) === null) entries.push({ group, index, bytes: new Uint8Array(entry) });
    else if (!onDamage(segment)) throw new StoreError('busy', 'the lead moves to a copy that is not damaged');
    return entries.length === 0 || hasRoomAfter(entry.length);
  };
  if (only !== undefined) {
    for (const [group, index] of only) {
      const entry = reader.read(group, index);
      if (entry !== null && !take(group, index, entry)) break;
    }
    return entries;
  }
  // The scan seeks past the groups of other lanes, so their size does not matter.
  const starts = [{ group: request.group, index: request.index }];
  const takeOwn = (group: number, index: number, entry: Uint8Array): boolean => {
    if (share === undefined || isInLane(group, ...share)) return take(group, index, entry);
    if (group < GROUP_MAX) starts.push({ group: group + 1, index: 0 });
    return false;
  };
  for (const { group, index } of starts) reader.scan(takeOwn, group, index);
  return entries;
}

/** Copies the rows of one part, from the given key on. @throws StoreError. */
export function readRows(table: StateTableStore, from: Uint8Array, partBytes: number): TableChange[] {
  const changes: TableChange[] = [];
  const hasRoomAfter = roomOf(partBytes);
  const take = (key: Uint8Array, value: Uint8Array): boolean =>
    changes.push({ key: new Uint8Array(key), value: new Uint8Array(value) }) > 0 && hasRoomAfter(value.length);
  table.scan(EVERYTHING, take, from);
  return changes;
}

/** Copies all footers of a sealed segment. @throws StoreError. */
export function readFooters(segment: ReadableSegment): FooterRow[] {
  const footers: FooterRow[] = [];
  segment.scanFooters(EVERYTHING, (key, value) => footers.push([new Uint8Array(key), new Uint8Array(value)]) > 0);
  return footers;
}

/** @returns a function that counts an item, and says whether the part has room for another. */
export function roomOf(partBytes: number): (length: number) => boolean {
  let bytes = 0;
  return (length) => {
    bytes += length + ITEM_BYTES;
    return bytes < partBytes;
  };
}
