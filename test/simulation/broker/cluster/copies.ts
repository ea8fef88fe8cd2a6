import type { Random } from '../../../../src/base/random.js';
import { groupOfFooter } from '../../../../src/journal/keeper.js';
import { checkEntry } from '../../../../src/journal/log/entry.js';
import { ForeignLinks } from '../../../../src/journal/log/value-links.js';
import type { MemoryDisk, MemorySegment } from '../../../../src/storage/memory-disk.js';
import type { SortedRows } from '../../../../src/storage/sorted-rows.js';

/* The copies of a lane on the simulated disks. */

/** Flips a bit in one stored entry. */
export function damageEntry(disk: MemoryDisk, random: Random): void {
  const entries = [...disk.segments.values()].flatMap(({ groups }) => [...groups.values()].flatMap(({ bytes }) => bytes));
  if (entries.length === 0) return;
  const entry = entries[random.below(entries.length)];
  entry[random.below(entry.length)] ^= 0x10;
}

/**
 * @param isOwn selects the log groups of the lane. A fill leaves the others out, apart from the entries with its shared values.
 * @returns how two copies of a lane differ; null if they are equal, apart from damage that nobody has read yet.
 */
export function differenceOf(left: MemoryDisk, right: MemoryDisk, isOwn: (group: number) => boolean = () => true): string | null {
  const idsOf = ({ segments }: MemoryDisk): string =>
    String([...segments.values()].flatMap(({ id, quarantined }) => (quarantined === null ? [id] : [])).sort((a, b) => a - b));
  if (idsOf(left) !== idsOf(right)) return `segments ${idsOf(left)} and ${idsOf(right)}`;
  if (!areRowsEqual(left.table, right.table)) return 'their tables';
  for (const [id, segment] of left.segments) {
    const other = right.segments.get(id);
    if (segment.quarantined === null && other !== undefined && !areSegmentsEqual(ownPartOf(segment, isOwn), ownPartOf(other, isOwn)))
      return `segment ${id}`;
  }
  return null;
}

type SegmentPart = Pick<MemorySegment, 'isSealed' | 'isUnreadable'> & {
  readonly groups: ReadonlyMap<number, { readonly indexes: readonly number[]; readonly bytes: readonly Uint8Array[] }>;
  readonly footers: Rows;
};
type Rows = { readonly rows: readonly SortedRows['rows'][number][] };

function ownPartOf({ isSealed, isUnreadable, groups, footers }: MemorySegment, isOwn: (group: number) => boolean): SegmentPart {
  const own = new Map([...groups].filter(([group]) => isOwn(group)));
  const links = new ForeignLinks(isOwn);
  for (const [group, { indexes, bytes }] of own)
    links.add(
      bytes.flatMap((entry, at) => (checkEntry(entry, group, indexes[at]) === null ? [{ group, index: indexes[at], bytes: entry }] : [])),
    );
  const linked = new Map<number, { indexes: number[]; bytes: Uint8Array[] }>();
  for (const { group, index } of links.sorted()) {
    const bytes = groups.get(group)?.bytes[groups.get(group)?.indexes.indexOf(index) ?? -1];
    const part = linked.get(group) ?? { indexes: [], bytes: [] };
    if (bytes !== undefined) linked.set(group, { indexes: [...part.indexes, index], bytes: [...part.bytes, bytes] });
  }
  const rows = footers.rows.filter(({ key }) => isOwn(groupOfFooter(key)));
  return { isSealed, isUnreadable, groups: new Map([...own, ...linked]), footers: { rows } };
}

function areSegmentsEqual(left: SegmentPart, right: SegmentPart): boolean {
  // An unreadable file has no content to compare. If its segment is sealed, only a read or the scrub finds it, and the scrub is not simulated.
  if (left.isUnreadable || right.isUnreadable) return left.isSealed && right.isSealed;
  if (left.isSealed !== right.isSealed || left.groups.size !== right.groups.size || !areRowsEqual(left.footers, right.footers))
    return false;
  return [...left.groups].every(([group, { indexes, bytes }]) => {
    const other = right.groups.get(group);
    if (other === undefined || String(other.indexes) !== String(indexes)) return false;
    const isDamaged = (at: number): boolean => [bytes[at], other.bytes[at]].some((entry) => checkEntry(entry, group, indexes[at]) !== null);
    return bytes.every((entry, at) => Buffer.compare(entry, other.bytes[at]) === 0 || isDamaged(at));
  });
}

function areRowsEqual({ rows: left }: Rows, { rows: right }: Rows): boolean {
  const isSame = (at: number): boolean =>
    Buffer.compare(left[at].key, right[at].key) === 0 && Buffer.compare(left[at].value, right[at].value) === 0;
  return left.length === right.length && left.every((_, at) => isSame(at));
}
