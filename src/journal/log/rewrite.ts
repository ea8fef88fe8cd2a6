import type { SegmentEntry, SegmentId, SegmentStore, StoreDone, StoreError, TableChange, WritableSegment } from '../../storage/ports.js';
import { BLOCK, type FooterRow, footerPrefix } from '../keeper.js';
import { RecordBlocks } from '../merging/merged-blocks.js';
import type { GroupId, PartitionKey } from '../ports.js';
import { BatchRows, type SealedPart } from './batch-rows.js';
import { checkEntry, ENTRY_HEAD_BYTES, firstSequenceOf, isRewritten, spanOf } from './entry.js';
import { EntryRows } from './entry-rows.js';
import type { Group } from './group.js';
import { batchFooters, entryFooters, partFooters } from './record-footers.js';
import { rewriteEntry, type Sieve, type ValueSieve } from './rewritten-entry.js';
import { PortionReader, surveySegment } from './segment-survey.js';
import type { Segments } from './segments.js';
import { hasValues } from './value-links.js';

/*
  A sealed segment once more, under a new number, with what is left of it:

    note in the table: from, to | entries, in portions | footers, and sealed | the old one is replaced in memory, and removed | note deleted

  A process that ends within finds the note: if `to` is sealed it has everything, and `from` goes; else `to` goes.
*/
const NOTE_KEY: Uint8Array = Buffer.from('rewrite');
const NOTE_BYTES = 16;
/** The greatest number of a segment that was removed while it was the last, as a 64-bit float. Only a lane with copies has the row. */
const LAST_SEGMENT_KEY: Uint8Array = Buffer.from('last-segment');

/** Makes the entries of the new segment. */
export interface EntryStage {
  /** Makes the portions smaller. */
  readonly portionShare: number;
  /** Takes what is left of the next entry, whose bytes are valid during the call. @returns false if `take` must come first. */
  add(group: GroupId, index: number, entry: Uint8Array, sieve: Sieve, values: ValueSieve): boolean;
  /** Returns the entries that are complete. @param isLast no more will be added. */
  take(isLast: boolean): Promise<SegmentEntry[]>;
}

export interface RewriteTools {
  readonly store: SegmentStore;
  readonly segments: Segments;
  readonly groups: readonly Group[];
  /** Awaited between portions: others have their turns. */
  readonly pause: () => Promise<void>;
  /** Merges the batches on their way. Without it they stay as they are. */
  readonly windows?: EntryStage | undefined;
}

export interface RewriteNote {
  readonly from: SegmentId;
  readonly to: SegmentId;
}

/** What is left of one group. */
interface Kept {
  readonly group: Group;
  readonly entries: EntryRows;
  readonly parts: Map<PartitionKey, BatchRows>;
}

/**
 * The start: ends what an earlier process was at. Before anything of the lane is read. @throws StoreError.
 * @returns the greatest number that a segment has or had: the note may stay for a while, and must not speak of new ones.
 */
export function finishRewrite(store: SegmentStore): SegmentId {
  const removed = store.table.get(LAST_SEGMENT_KEY);
  const idLast = store
    .list()
    .reduce((greatest, { id }) => Math.max(greatest, id), removed === null ? 0 : Buffer.from(removed).readDoubleBE());
  const note = store.table.get(NOTE_KEY);
  if (note === null) return idLast;
  const { from, to } = decodeNote(note);
  const find = (id: SegmentId) => store.list().find((it) => it.id === id && !it.isQuarantined);
  const goes = find(to)?.isSealed === true ? from : to;
  if (find(goes) !== undefined) store.remove(goes);
  // If that is lost, the next start finds nothing to remove.
  if (store.flushRemoved()) store.table.apply([{ key: NOTE_KEY, value: null }], () => {});
  return Math.max(idLast, to);
}

/** The row that keeps later starts from using the number of a segment again. */
export function lastSegmentChange(id: SegmentId): TableChange {
  const value = Buffer.alloc(Float64Array.BYTES_PER_ELEMENT);
  value.writeDoubleBE(id);
  return { key: LAST_SEGMENT_KEY, value };
}

/** Whether a segment that is not sealed is what was left of a rewrite that was given up: the write-ahead log may bring that back when its note is gone. */
export function isGivenUp(segment: Pick<WritableSegment, 'scan'>): boolean {
  let isAllCopies = false;
  segment.scan((group, index, bytes) => {
    isAllCopies = checkEntry(bytes, group, index) === null && isRewritten(bytes);
    return isAllCopies;
  });
  return isAllCopies;
}

/**
 * Writes the segment again. @returns the number of the new one, which the journal uses from now on; null if it could not be read or written: all
 * is as it was. Errors of the store fail the lane by themselves. @throws StoreError busy or disk-full, and all is as it was.
 */
export async function rewriteSegment(tools: RewriteTools, from: SegmentId, to: SegmentId, sieve: Sieve): Promise<SegmentId | null> {
  const { store, segments, groups } = tools;
  const byId = new Map<GroupId, Kept>(groups.map((group) => [group.id, { group, entries: new EntryRows(), parts: new Map() }]));
  if (!(await written((done) => store.table.apply([{ key: NOTE_KEY, value: noteOf(from, to) }], done)))) return null;
  const target = store.create(to);
  let isCopied = false;
  try {
    isCopied = (await copyEntries(tools, from, target, byId, sieve)) && (await isSealed(target, footersOf(segments, from, to, byId)));
  } finally {
    target.close();
    if (!isCopied) {
      store.remove(to);
      await deleteNote(store);
    }
  }
  if (!isCopied) return null;
  for (const kept of byId.values()) replace(kept, segments, from, to);
  segments.remove(from);
  await deleteNote(store);
  return to;
}

async function copyEntries(
  tools: RewriteTools,
  from: SegmentId,
  target: WritableSegment,
  byId: ReadonlyMap<GroupId, Kept>,
  sieve: Sieve,
): Promise<boolean> {
  const { windows } = tools;
  const stage = windows ?? oneByOne();
  const reader = new PortionReader(tools.segments, from, stage.portionShare);
  const linked = new Set<string>();
  const values: ValueSieve = { onLink: (name) => linked.add(name), keeps: (name) => linked.has(name) };
  let knowsLinks = false;
  for (;;) {
    let needsLinks = false;
    const status = reader.next((group, index, entry) => {
      const isLinkable = hasValues(entry);
      needsLinks = isLinkable && !knowsLinks;
      if (needsLinks) return false;
      // A split or the conversion to format 9 has put the other groups elsewhere. Only their shared values can be needed here.
      return (!byId.has(group) && !isLinkable) || stage.add(group, index, entry, sieve, values);
    });
    if (status === 'damaged') return false;
    const entries = await stage.take(status === 'end');
    for (const entry of entries) {
      const kept = byId.get(entry.group);
      if (kept !== undefined) noteEntry(kept, entry);
    }
    if (entries.length > 0 && !(await written((done) => target.append(entries, done)))) return false;
    if (status === 'end') return windows === undefined || byId.values().every((kept) => hasAllRecords(kept, from));
    if (needsLinks) {
      // Later entries may link to the value. The sieve never takes a record back, so the survey finds every link that will be copied.
      const survey = await surveySegment(tools, from, sieve);
      if (survey === null) return false;
      for (const name of survey.linked) linked.add(name);
      knowsLinks = true;
    }
    await tools.pause();
  }
}

function oneByOne(): EntryStage {
  const entries: SegmentEntry[] = [];
  return {
    portionShare: 1,
    add(group, index, entry, sieve, values) {
      const bytes = rewriteEntry(entry, group, index, sieve, values);
      if (bytes !== null) entries.push({ group, index, bytes });
      return true;
    },
    take: async () => entries.splice(0),
  };
}

/** Adds the rows of an entry of the new segment. */
function noteEntry({ group, entries, parts }: Kept, { index, bytes }: SegmentEntry): void {
  let hasRecords = false;
  for (const block = new RecordBlocks(bytes, ENTRY_HEAD_BYTES); block.next();) {
    const { key, batch } = block;
    const end = batch.lastOffset + 1;
    const rows = parts.getOrInsertComputed(key, () => new BatchRows(0));
    // One without a time does not become new by this.
    const before = batch.maxTimestamp < 0 ? group.find(key)?.sealed.find((part) => part.end >= end) : undefined;
    rows.add(
      batch.baseOffset,
      end,
      index,
      group.rowTimeOf(before?.maxTimestamp ?? batch.maxTimestamp),
      batch.recordCount,
      batch.byteLength,
    );
    rows.savedBytes += block.savedBytes;
    hasRecords = true;
  }
  if (hasRecords) entries.add(index, firstSequenceOf(bytes), firstSequenceOf(bytes) + spanOf(bytes));
}

/** A merge removes no record that is still needed. If one is missing, the old segment stays as evidence of the damage. */
function hasAllRecords({ group, parts }: Kept, from: SegmentId): boolean {
  for (const { key, sealed, keptFrom, discarded } of group.partitions()) {
    const old = sealed.find(({ segment }) => segment === from);
    if (old === undefined || discarded !== null || old.first < keptFrom || (parts.get(key)?.records ?? 0) >= old.records) continue;
    group.segments.report(from, group.id, 0, 'it has fewer records than its footers say');
    return false;
  }
  return true;
}

function footersOf(segments: Segments, from: SegmentId, to: SegmentId, byId: ReadonlyMap<GroupId, Kept>): FooterRow[] | null {
  const rows: FooterRow[] = [];
  for (const { group, entries, parts } of byId.values()) {
    const sorted = [...parts].sort(([a], [b]) => a - b);
    for (const [, batches] of sorted) batches.segment = to;
    partFooters(
      group.id,
      sorted.map(([key, batches]): [PartitionKey, SealedPart] => [key, batches.summary()]),
      rows,
    );
    batchFooters(group.id, sorted, rows);
    entryFooters(group.id, entries, rows);
    // What the indexes have of the segment stays: sequences that are gone are passed over by who reads them.
    const isRead = segments.guarded(
      from,
      group.id,
      () => {
        segments.reader(from).scanFooters(footerPrefix(BLOCK.index, group.id), (key, value) => rows.push([key.slice(), value.slice()]) > 0);
        return true;
      },
      false,
    );
    if (!isRead) return null;
  }
  return rows;
}

async function isSealed(target: WritableSegment, footers: FooterRow[] | null): Promise<boolean> {
  return footers !== null && (await written((done) => target.seal(footers, done)));
}

/** From now on the journal reads the new segment. */
function replace({ group, parts, entries }: Kept, segments: Segments, from: SegmentId, to: SegmentId): void {
  for (let row = 0; row < entries.length; row += 1) segments.onReplaced(group.id, entries.indexes.get(row));
  for (const partition of group.partitions()) {
    if (!partition.sealed.some(({ segment }) => segment === from)) continue;
    const rows = parts.get(partition.key);
    partition.replaceSealed(from, rows === undefined || rows.end <= partition.keptFrom ? null : rows.summary());
  }
  group.records.onReplaced(from, to, entries.length > 0);
  group.indexes.onReplaced(from, to);
}

function noteOf(from: SegmentId, to: SegmentId): Uint8Array {
  const note = new Uint8Array(NOTE_BYTES);
  const view = new DataView(note.buffer);
  view.setFloat64(0, from);
  view.setFloat64(8, to);
  return note;
}

function decodeNote(note: Uint8Array): RewriteNote {
  const view = new DataView(note.buffer, note.byteOffset, note.length);
  return { from: view.getFloat64(0), to: view.getFloat64(8) };
}

/** @returns null if this row of the table is not the note of a rewrite. */
export function readRewriteNote(key: Uint8Array, value: Uint8Array): RewriteNote | null {
  return Buffer.compare(key, NOTE_KEY) === 0 ? decodeNote(value) : null;
}

/** Without it a segment that comes back after a power cut would have everything twice. If it stays the next start deletes it. */
async function deleteNote(store: SegmentStore): Promise<void> {
  if (store.flushRemoved()) await answered((done) => store.table.apply([{ key: NOTE_KEY, value: null }], done));
}

/** @throws StoreError disk-full, so that the rewrite is tried again when there is room. */
async function written(ask: (done: StoreDone) => void): Promise<boolean> {
  const error = await answered(ask);
  if (error?.fault === 'disk-full') throw error;
  return error === null;
}

function answered(ask: (done: StoreDone) => void): Promise<StoreError | null> {
  return new Promise((resolve) => ask(resolve));
}
