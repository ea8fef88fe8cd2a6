import { assert } from '../../base/assert.js';
import { durableSiblingOf } from '../../journal/placement.js';
import type { GroupId, GroupLog, Journal } from '../../journal/ports.js';

/** Returns the log whose outbox and rows serve a group of this shard: the group itself, or for one in memory its sibling on the disk. */
export function durableLogOf(journal: Journal, group: GroupId): GroupLog {
  const log = journal.group(durableSiblingOf(group));
  assert(log !== undefined, 'the group is led by this shard');
  return log;
}

/**
 * Whether a message from an outbox can be appended now.
 * @param usesReserve it may use the space that `journal.free_space_min` keeps free. Wills do: their rows in the outbox take as much, and
 * subscribers must hear of a lost client while the disk is full, too.
 */
export function mayAppend(journal: Journal, usesReserve: boolean): boolean {
  return journal.state === 'writable' || (usesReserve && journal.hasReserve);
}
