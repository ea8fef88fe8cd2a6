import { type SegmentId, StoreError } from '../../storage/ports.js';
import { isGivenUp } from '../log/rewrite.js';
import { isInGap } from './gaps.js';
import { countAfter, type Extents, hasSealed, type Inventory } from './inventory.js';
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
  // An unreadable segment is listed as sealed, so a sealed one is opened too unless the inventory has it.
  for (const { id, isSealed } of copy.list()) {
    if (!isSealed || inventory === null || !hasSealed(inventory, id)) expect(id, () => copy.reader(id).id === id);
    copy.release(id);
  }
  if (inventory === null) return { lost, isLogBehind: false };

  for (const [first, last] of inventory.sealed) for (let id = first; id <= last; id += 1) expect(id, () => copy.isSealed(id));
  for (const [id, extents] of inventory.unsealed) expect(id, () => copy.has(id) && hasExtents(copy, id, extents));

  const unexplained = inventory.isFilling === true ? new Set<string>() : changesSince(inventory, copy, lost);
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

/** Names the latest changes that the inventory lacks: `segment/sealed`, or `segment/log group/index` for an entry. */
function changesSince(inventory: Inventory, copy: LaneCopy, lost: ReadonlySet<SegmentId>): Set<string> {
  const changes = new Set<string>();
  const idLast = Math.max(inventory.sealed.at(-1)?.[1] ?? 0, ...inventory.unsealed.keys());
  const current = copy.inventory([]).unsealed;
  for (const { id } of copy.list()) {
    const recorded = inventory.unsealed.get(id);
    if (hasSealed(inventory, id) || (recorded === undefined && inventory.lost.includes(id))) continue;
    // After a crash, the write-ahead log can bring back a removed segment: an earlier one, or the target of an abandoned compaction.
    if (recorded === undefined && id < idLast) continue;
    if (recorded === undefined && !lost.has(id) && isGivenUp(copy.reader(id))) continue;
    // An unreadable segment is listed as sealed.
    if (copy.isSealed(id) && !lost.has(id)) changes.add(`${id}/sealed`);
    for (const [group, { last }] of current.get(id) ?? [])
      if (last > (recorded?.get(group)?.last ?? 0)) changes.add(`${id}/${group}/${last}`);
  }
  return changes;
}

function hasExtents(copy: LaneCopy, id: SegmentId, expected: Extents): boolean {
  const extents = copy.extentsOf(id);
  return [...expected].every(([group, { last, count }]) => {
    const found = extents.get(group) ?? { last: 0, count: 0 };
    return found.count - (found.last > last ? countAfter(copy.reader(id), group, last) : 0) >= count;
  });
}
