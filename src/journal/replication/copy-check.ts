import { type SegmentEntry, type SegmentId, StoreError } from '../../storage/ports.js';
import { type Extents, extentsOf, type Inventory } from './inventory.js';
import type { LaneCopy } from './lane-copy.js';
import type { ReplicaLog } from './replica-log.js';

export interface CopyCheck {
  /** Segments that are missing, or lack entries that replaying the Raft log would not restore. */
  readonly lost: ReadonlySet<SegmentId>;
  /** The store has entries that the Raft log does not know, so the log has lost its end. */
  readonly isLogBehind: boolean;
}

/**
 * Compares a lane's store with the inventory in its Raft log, before the copy is used. The store may be ahead of the inventory, but only
 * by the operations that follow the applied mark in the log. @throws StoreError.
 */
export function checkCopy(copy: LaneCopy, log: ReplicaLog): CopyCheck {
  const { inventory } = log;
  const lost = new Set(inventory?.lost);
  const expect = (id: SegmentId, isComplete: () => boolean): void => {
    try {
      if (!isComplete()) lost.add(id);
    } catch (error) {
      if (!(error instanceof StoreError) || error.fault !== 'corrupt') throw error;
      lost.add(id);
    }
  };
  // Opening an unsealed segment also counts its entries for the next inventory.
  for (const { id, isSealed } of copy.list()) if (!isSealed) expect(id, () => copy.reader(id).id === id);
  if (inventory === null) return { lost, isLogBehind: false };

  for (const [first, last] of inventory.sealed) for (let id = first; id <= last; id += 1) expect(id, () => copy.isSealed(id));
  for (const [id, extents] of inventory.unsealed) expect(id, () => copy.has(id) && hasExtents(copy, id, extents));

  const unexplained = changesSince(inventory, copy, lost);
  for (const operation of log.unappliedOperations()) {
    if (operation.kind === 'remove') lost.delete(operation.segment);
    if (operation.kind === 'seal') unexplained.delete(`${operation.segment}/sealed`);
    if (operation.kind !== 'append') continue;
    const { segment: id, entries } = operation;
    for (const { group, index } of entries) unexplained.delete(`${id}/${group}/${index}`);
    if (copy.has(id) && !copy.isSealed(id)) expect(id, () => !entries.some((entry) => isInGap(copy, id, entry)));
  }
  copy.releaseAll();
  return { lost, isLogBehind: unexplained.size > 0 };
}

/** Names the latest changes to the inventory's unsealed segments: `segment/sealed`, or `segment/log group/index` for an entry. */
function changesSince({ unsealed }: Inventory, copy: LaneCopy, lost: ReadonlySet<SegmentId>): Set<string> {
  const changes = new Set<string>();
  const current = copy.inventory([]).unsealed;
  for (const [id, recorded] of unsealed) {
    // An unreadable segment is listed as sealed.
    if (copy.isSealed(id) && !lost.has(id)) changes.add(`${id}/sealed`);
    for (const [group, { last }] of current.get(id) ?? [])
      if (last > (recorded.get(group)?.last ?? 0)) changes.add(`${id}/${group}/${last}`);
  }
  return changes;
}

function hasExtents(copy: LaneCopy, id: SegmentId, expected: Extents): boolean {
  const found = extentsOf(copy.reader(id), expected);
  return [...expected].every(([group, { count }]) => (found.get(group)?.count ?? 0) >= count);
}

/** A replay skips an entry if the segment has a later one, so it does not close a gap. */
function isInGap(copy: LaneCopy, id: SegmentId, { group, index }: SegmentEntry): boolean {
  return index < copy.lastIndexOf(id, group) && copy.reader(id).read(group, index) === null;
}
