import { assert } from '../../base/assert.js';
import { GROUP_MAX } from '../../storage/memory-disk.js';
import type {
  ReadableSegment,
  SegmentEntry,
  SegmentId,
  SegmentStore,
  StateTableStore,
  StoreDone,
  TableChange,
} from '../../storage/ports.js';
import { StoreError } from '../../storage/ports.js';
import { ForeignLinks } from '../log/value-links.js';
import type { GroupId } from '../ports.js';
import { roomOf } from '../replication/fill-source.js';
import { checkpointEnd, groupOfCheckpointKey } from '../state/checkpoint-rows.js';

/** The thread does nothing else while it reads one piece. */
const PIECE_BYTES = 1024 * 1024;
const EVERY_KEY = new Uint8Array(0);
const FIRST_KEY = new Uint8Array(1);

type Keeps = (group: GroupId) => boolean;

/**
 * Fills a new, empty store with the groups that it takes over from `source`, which must not be written meanwhile. Every segment keeps its
 * number. Segments that were set aside are left out. The unsealed segments of the source stay open, because their handles may be shared.
 * @returns when the target is durable. @throws StoreError; the target must be deleted then.
 */
export async function forkStore(source: SegmentStore, target: SegmentStore, keeps: Keeps): Promise<void> {
  assert(source.share !== undefined && target.link !== undefined, 'both stores can share segments');
  assert(target.list().length === 0, 'the target of a fork is empty');
  const segments = source.list().filter(({ isQuarantined }) => !isQuarantined);
  const shared = [];
  for (const { id, isSealed } of segments) if (isSealed) shared.push(source.share(id));
  await target.link(shared);
  for (const { id, isSealed } of segments) if (!isSealed) await copyUnsealed(source, target, id, keeps);
  await copyTable(source.table, target.table, keeps);
  if (!target.flushRemoved()) throw new StoreError('io-error', 'the directory of a new lane cannot be flushed');
}

async function copyUnsealed(source: SegmentStore, target: SegmentStore, id: SegmentId, keeps: Keeps): Promise<void> {
  const original = source.reopen(id);
  const copy = target.create(id);
  const links = new ForeignLinks(keeps);
  for (let entries = readEntries(original, keeps, 0, 0); entries.length > 0;) {
    links.add(entries);
    await written((done) => copy.append(entries, done));
    const { group, index } = entries[entries.length - 1];
    entries = readEntries(original, keeps, group, index + 1);
  }
  for (const entries of linkedPieces(original, links)) await written((done) => copy.append(entries, done));
}

/** Reads the entries of other groups that have shared values of the copied ones. */
function* linkedPieces(segment: ReadableSegment, links: ForeignLinks): Generator<SegmentEntry[]> {
  const entries: SegmentEntry[] = [];
  let hasRoomAfter = roomOf(PIECE_BYTES);
  for (const { group, index } of links.sorted()) {
    const bytes = segment.read(group, index, (length) => new Uint8Array(length));
    if (bytes === null) continue; // The reader of the link reports the damage.
    entries.push({ group, index, bytes });
    if (hasRoomAfter(bytes.length)) continue;
    yield entries.splice(0);
    hasRoomAfter = roomOf(PIECE_BYTES);
  }
  if (entries.length > 0) yield entries;
}

/** Reads one piece. It seeks past other groups, so their size does not matter. */
function readEntries(segment: ReadableSegment, keeps: Keeps, fromGroup: GroupId, fromIndex: number): SegmentEntry[] {
  const entries: SegmentEntry[] = [];
  const hasRoomAfter = roomOf(PIECE_BYTES);
  const starts = [{ group: fromGroup, index: fromIndex }];
  const take = (group: GroupId, index: number, bytes: Uint8Array): boolean => {
    if (!keeps(group)) {
      if (group < GROUP_MAX) starts.push({ group: group + 1, index: 0 });
      return false;
    }
    entries.push({ group, index, bytes: new Uint8Array(bytes) });
    return hasRoomAfter(bytes.length);
  };
  for (const { group, index } of starts) segment.scan(take, group, index);
  return entries;
}

async function copyTable(source: StateTableStore, target: StateTableStore, keeps: Keeps): Promise<void> {
  for (let rows = readRows(source, keeps, FIRST_KEY); rows.length > 0;) {
    await written((done) => target.apply(rows, done));
    rows = readRows(source, keeps, Uint8Array.of(...rows[rows.length - 1].key, 0));
  }
}

/** Reads one piece of the rows that belong to a kept group or to the lane itself. */
function readRows(table: StateTableStore, keeps: Keeps, from: Uint8Array): TableChange[] {
  const rows: TableChange[] = [];
  const hasRoomAfter = roomOf(PIECE_BYTES);
  const starts = [from];
  const take = (key: Uint8Array, value: Uint8Array): boolean => {
    const group = groupOfCheckpointKey(key);
    if (group !== null && !keeps(group)) {
      starts.push(checkpointEnd(group));
      return false;
    }
    rows.push({ key: new Uint8Array(key), value: new Uint8Array(value) });
    return hasRoomAfter(key.length + value.length);
  };
  for (const start of starts) table.scan(EVERY_KEY, take, start);
  return rows;
}

function written(write: (done: StoreDone) => void): Promise<void> {
  return new Promise((resolve, reject) => write((error) => (error === null ? resolve() : reject(error))));
}
