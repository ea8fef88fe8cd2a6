import type { Random } from '../../../../src/base/random.js';
import { MemoryDisk, MemorySegment } from '../../../../src/storage/memory-disk.js';
import type { SegmentEntry } from '../../../../src/storage/ports.js';
import type { DamageKind, StoredFile } from '../plan.js';

/*
  The simulated disk holds stores, not files. This module changes a store in the way in which a damaged file shows through the storage port.

                          flip              truncate       empty          remove         roll back
    segment               a wrong entry     unreadable     unreadable     missing        older content
    write-ahead log       a gap             a lost end     a lost end     a lost end     a lost end
    table                 no store          no store       no rows        no rows        older rows
    Raft write-ahead log  no store          no store       a lost end     no store       a lost end

  An emptied Raft write-ahead log is modelled without its marker file, which is the harder case: with the marker, the store does not open.
*/

/** The content of a store that refuses to open. */
export class UnreadableDisk extends MemoryDisk {}

/** The two stores of one copy of a lane, and the version file of its Raft log. */
export interface LaneFiles {
  readonly store: MemoryDisk;
  readonly log: MemoryDisk;
  readonly logVersion: number;
}

export function cloneFiles({ store, log, logVersion }: LaneFiles): LaneFiles {
  return { store: cloneDisk(store), log: cloneDisk(log), logVersion };
}

/** @param earlier the state that a rollback returns to. @returns damaged files; the given ones are not changed. */
export function damageFiles(files: LaneFiles, earlier: LaneFiles, file: StoredFile, how: DamageKind, random: Random): LaneFiles {
  const { store, log, logVersion } = cloneFiles(files);
  const damageOneOf = (disk: MemoryDisk, old: MemoryDisk, isSealed: boolean): void => {
    const segments = [...disk.segments.values()];
    const segment =
      pick(
        segments.filter((each) => each.isSealed === isSealed),
        random,
      ) ?? segments.at(-1);
    if (segment !== undefined) damageSegment(disk, segment, old, how, random);
  };
  switch (file) {
    case 'sealed-segment':
    case 'active-segment':
      damageOneOf(store, earlier.store, file === 'sealed-segment');
      break;
    case 'write-ahead-log':
      loseEntries(store, how, random);
      break;
    case 'table':
      if (how === 'flip' || how === 'truncate') return { store: new UnreadableDisk(), log, logVersion };
      for (const { key } of [...store.table.rows]) store.table.delete(key);
      store.tableVersion = how === 'roll-back' ? earlier.store.tableVersion : 0;
      if (how === 'roll-back') for (const { key, value } of earlier.store.table.rows) store.table.set(key, value);
      break;
    case 'raft-segment':
      damageOneOf(log, earlier.log, false);
      break;
    case 'raft-write-ahead-log':
      return { store, log: how === 'roll-back' || how === 'empty' ? cloneDisk(earlier.log) : new UnreadableDisk(), logVersion };
    case 'raft-directory':
      return { store, log: replaced(earlier, how).log, logVersion };
    case 'lane-directory':
      return { ...replaced(earlier, how), logVersion };
    case 'journal-directory':
      return replaced(earlier, how);
  }
  return { store, log, logVersion };
}

/** A damaged directory is either empty or rolled back. */
function replaced(earlier: LaneFiles, how: DamageKind): LaneFiles {
  return how === 'remove' || how === 'empty' ? { store: new MemoryDisk(), log: new MemoryDisk(), logVersion: 0 } : cloneFiles(earlier);
}

function damageSegment(disk: MemoryDisk, segment: MemorySegment, earlier: MemoryDisk, how: DamageKind, random: Random): void {
  const { id } = segment;
  if (how === 'remove') disk.segments.delete(id);
  else if (how === 'roll-back') disk.segments.set(id, cloneSegment(earlier.segments.get(id) ?? new MemorySegment(id)));
  else if (how === 'flip') {
    const bytes = pick(entriesOf(segment), random)?.bytes;
    if (bytes !== undefined) bytes[random.below(bytes.length)] ^= 1 << random.below(8);
  } else {
    // The LMDB store lists a file that it cannot read as sealed.
    segment.isUnreadable = true;
    segment.isSealed = true;
  }
}

/** The write-ahead log has the latest entries of the unsealed segments. */
function loseEntries(disk: MemoryDisk, how: DamageKind, random: Random): void {
  for (const segment of [...disk.segments.values()].filter(({ isSealed }) => !isSealed)) {
    if (how === 'flip') {
      const entries = entriesOf(segment);
      const lost = pick(entries, random);
      disk.segments.set(
        segment.id,
        cloneSegment(
          segment,
          entries.filter((entry) => entry !== lost),
        ),
      );
      continue;
    }
    for (const [group, { indexes }] of segment.groups) segment.truncate(group, how === 'empty' ? 0 : (pick(indexes, random) ?? 0));
    disk.segments.set(segment.id, cloneSegment(segment));
  }
}

export function entriesOf({ groups }: MemorySegment): SegmentEntry[] {
  return [...groups].flatMap(([group, { indexes, bytes }]) => indexes.map((index, at) => ({ group, index, bytes: bytes[at] })));
}

function cloneDisk(disk: MemoryDisk): MemoryDisk {
  if (disk instanceof UnreadableDisk) return new UnreadableDisk();
  const clone = new MemoryDisk();
  clone.tableVersion = disk.tableVersion;
  for (const [id, segment] of disk.segments) clone.segments.set(id, cloneSegment(segment));
  for (const { key, value } of disk.table.rows) clone.table.set(key, value);
  return clone;
}

function cloneSegment(segment: MemorySegment, entries: readonly SegmentEntry[] = entriesOf(segment)): MemorySegment {
  const clone = new MemorySegment(segment.id);
  for (const entry of entries) clone.put({ ...entry, bytes: new Uint8Array(entry.bytes) });
  for (const { key, value } of segment.footers.rows) clone.footers.set(key, value);
  clone.isSealed = segment.isSealed;
  clone.isUnreadable = segment.isUnreadable;
  return clone;
}

function pick<Item>(items: readonly Item[], random: Random): Item | undefined {
  return items.length === 0 ? undefined : items[random.below(items.length)];
}
