import type { Task } from '../../base/task.js';
import type { SegmentId } from '../../storage/ports.js';
import { firstEndOf, REMAINS_TABLE, Remains } from '../index/remains.js';
import type { Claim, GroupClaims } from '../index-readers.js';
import type { Sequence } from '../ports.js';
import type { Group } from './group.js';
import { COST, eachEntry, type Pace } from './kept-pace.js';

/**
 * Moves the claimed entries of a segment that is about to be removed into the remains of their indexes.
 * @returns the key of the last row that was written, or null if there is none.
 */
export function* retire(group: Group, segment: SegmentId, { byIndex }: GroupClaims, pace: Pace): Task<string | null> {
  const { indexes, kept } = group;
  const table = group.table(REMAINS_TABLE);
  let written: string | null = null;
  for (const key of byIndex?.keys() ?? indexes.keys()) {
    if (pace.spends(COST.index)) yield;
    const index = indexes.find(key);
    const span = index?.parts.spanIn(segment) ?? null;
    if (index === undefined || span === null) continue;
    const floor = byIndex?.get(key)?.floor ?? 0;
    const remains = new Remains();
    yield* eachEntry(index.parts, [Math.max(floor, span.first), span.end], pace, 4, (one) => remains.add(one, kept.has(one)));
    // The index may have been dropped, or its segment rewritten, in one of the pauses.
    if (floor >= span.end || index.isDropped || index.parts.spanIn(segment) === null) continue;
    const before = table.get(key);
    if (before !== undefined) remains.addRow(before, floor, () => true);
    const row = remains.encode();
    if (row === null) continue;
    table.put(key, row);
    index.parts.remove(segment);
    written = key;
    if (pace.spends(COST.row + row.length)) yield;
  }
  return written;
}

/** Frees the kept records that nobody waits for or may have any more, and the remains that all readers have passed. */
export function* sweep(group: Group, { end, byIndex }: GroupClaims, pace: Pace): Task {
  if (byIndex === null) return;
  const { kept } = group;
  const wanted = yield* findWanted(group, byIndex, pace);
  const freed = new Set<Sequence>();
  for (const sequence of kept.sequences()) {
    if (!wanted.has(sequence) || kept.read(sequence) === null) {
      kept.delete(sequence);
      freed.add(sequence);
    }
    if (pace.spends(COST.row)) yield;
  }
  const table = group.table(REMAINS_TABLE);
  for (const [key, before] of table.entries()) {
    const floor = byIndex.get(key)?.floor ?? end;
    if (freed.size === 0 && floor <= firstEndOf(before)) {
      if (pace.spends(COST.row)) yield;
      continue;
    }
    const remains = new Remains();
    remains.addRow(before, floor, (sequence) => !freed.has(sequence));
    const row = remains.encode();
    if (row === null) table.delete(key);
    else if (Buffer.compare(row, before) !== 0) table.put(key, row);
    if (pace.spends(COST.row + before.length)) yield;
  }
}

function* findWanted({ kept, indexes }: Group, claims: ReadonlyMap<string, Claim>, pace: Pace): Task<ReadonlySet<Sequence>> {
  const wanted = new Set<Sequence>();
  let end = 0;
  for (const sequence of kept.sequences()) {
    end = Math.max(end, sequence + 1);
    if (pace.spends(COST.index)) yield;
  }
  const note = (sequence: Sequence): void => {
    if (kept.has(sequence)) wanted.add(sequence);
  };
  for (const [key, { smallFrom, largeFrom, largeTo }] of end === 0 ? [] : claims) {
    if (pace.spends(COST.index)) yield;
    const index = indexes.find(key);
    if (index === undefined) continue;
    yield* eachEntry(index, [largeFrom, Math.min(end, largeTo, smallFrom)], pace, 4, note);
    yield* eachEntry(index, [smallFrom, end], pace, 4, note);
  }
  return wanted;
}
