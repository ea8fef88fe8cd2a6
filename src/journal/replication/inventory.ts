import type { Task } from '../../base/task.js';
import { readWhole, WIDE_BYTES, writeWide } from '../../raft/wide-number.js';
import type { ReadableSegment, SegmentId } from '../../storage/ports.js';
import type { WireReader } from '../../wire/reader.js';
import type { WireWriter } from '../../wire/writer.js';
import type { GroupId } from '../ports.js';
import { scanInSteps } from './scan-in-steps.js';

const COUNT_STEP = 1024;

/** The entries of one log group in one segment. Compaction leaves gaps, so only the count shows that an entry is missing. */
export interface Extent {
  readonly last: number;
  readonly count: number;
}

export type Extents = ReadonlyMap<GroupId, Extent>;
export type SegmentRange = readonly [first: SegmentId, last: SegmentId];

/*
  The durable content of a lane's store. It is stored in the Raft log, so that it outlives the files that it lists, and never sent.

    inventory   count u32 | (first u64 | last u64) * | count u32 | unsealed * | count u32 | lost u64 * | table version u64
    unsealed    segment u64 | count u32 | (log group u16 | last index u64 | entries u32) *
*/
export interface Inventory {
  /** The store may have more than this, because the writes of a fill are not in the Raft log. log-record.ts stores the flag. */
  readonly isFilling?: boolean;
  readonly sealed: readonly SegmentRange[];
  readonly unsealed: ReadonlyMap<SegmentId, Extents>;
  /** Segments that are known to be missing or incomplete, and are not repaired yet. */
  readonly lost: readonly SegmentId[];
  /** See `StateTableStore.version`. */
  readonly tableVersion: number;
}

export function rangesOf(ids: readonly SegmentId[]): SegmentRange[] {
  const ranges: [SegmentId, SegmentId][] = [];
  for (const id of ids.toSorted((left, right) => left - right)) {
    const range = ranges.at(-1);
    if (range?.[1] === id - 1) range[1] = id;
    else ranges.push([id, id]);
  }
  return ranges;
}

export function hasSealed({ sealed }: Inventory, id: SegmentId): boolean {
  return sealed.some(([first, last]) => first <= id && id <= last);
}

export function withoutSegment(inventory: Inventory, id: SegmentId): Inventory {
  const sealed = inventory.sealed
    .flatMap(([first, last]): SegmentRange[] => [
      [first, Math.min(last, id - 1)],
      [Math.max(first, id + 1), last],
    ])
    .filter(([first, last]) => first <= last);
  return { ...inventory, sealed, unsealed: new Map([...inventory.unsealed].filter(([other]) => other !== id)) };
}

export function countEntry(extents: Map<GroupId, Extent>, group: GroupId, index: number): void {
  extents.set(group, { last: index, count: (extents.get(group)?.count ?? 0) + 1 });
}

/** Counts the entries of a segment. @throws StoreError. */
export function* extentsOf(segment: ReadableSegment): Task<Map<GroupId, Extent>> {
  const extents = new Map<GroupId, Extent>();
  yield* scanInSteps<[]>(indexScanOf(segment), COUNT_STEP, (group, index) => {
    countEntry(extents, group, index);
    return true;
  });
  return extents;
}

/** Counts the entries of a log group that follow an index. @throws StoreError. */
export function countAfter(segment: ReadableSegment, group: GroupId, index: number): number {
  let count = 0;
  const visit = (found: GroupId): boolean => {
    if (found === group) count += 1;
    return found === group;
  };
  indexScanOf(segment)(visit, group, index + 1);
  return count;
}

function indexScanOf(segment: ReadableSegment): NonNullable<ReadableSegment['scanIndexes']> {
  return segment.scanIndexes?.bind(segment) ?? segment.scan.bind(segment);
}

export function inventoryBytes({ sealed, unsealed, lost }: Inventory): number {
  let bytes = 12 + (2 * sealed.length + lost.length + 1) * WIDE_BYTES;
  for (const { size } of unsealed.values()) bytes += WIDE_BYTES + 4 + size * (WIDE_BYTES + 6);
  return bytes;
}

export function writeInventory(writer: WireWriter, { sealed, unsealed, lost, tableVersion }: Inventory): void {
  writer.writeU32(sealed.length);
  for (const id of sealed.flat()) writeWide(writer, id);
  writer.writeU32(unsealed.size);
  for (const [id, extents] of unsealed) {
    writeWide(writer, id);
    writer.writeU32(extents.size);
    for (const [group, { last, count }] of extents) {
      writer.writeU16(group);
      writeWide(writer, last);
      writer.writeU32(count);
    }
  }
  writer.writeU32(lost.length);
  for (const id of lost) writeWide(writer, id);
  writeWide(writer, tableVersion);
}

/** @throws WireViolation. */
export function readInventory(reader: WireReader): Inventory {
  const readExtent = (): [GroupId, Extent] => [reader.readU16(), { last: readWhole(reader), count: reader.readU32() }];
  const readUnsealed = (): [SegmentId, Extents] => [readWhole(reader), new Map(readList(reader, readExtent))];
  return {
    sealed: readList(reader, (): SegmentRange => [readWhole(reader), readWhole(reader)]),
    unsealed: new Map(readList(reader, readUnsealed)),
    lost: readList(reader, () => readWhole(reader)),
    tableVersion: reader.remaining > 0 ? readWhole(reader) : 0,
  };
}

function readList<Item>(reader: WireReader, readItem: () => Item): Item[] {
  const items: Item[] = [];
  for (let count = reader.readU32(); count > 0; count -= 1) items.push(readItem());
  return items;
}
