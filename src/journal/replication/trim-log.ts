import { StoreError } from '../../storage/ports.js';
import type { Followers } from './followers.js';
import type { LaneCopy } from './lane-copy.js';
import type { ReplicaLimits } from './limits.js';
import type { ReplicaLog } from './replica-log.js';
import { readSplit } from './split-row.js';

/** Decides how much of its Raft log a copy keeps, and frees the rest. @param followers null unless this node leads. @throws StoreError. */
export function trimLog(log: ReplicaLog, copy: LaneCopy, followers: Followers | null, limits: ReplicaLimits, isDiskLow: boolean): void {
  // A copy that is filled during a split makes the new lanes only if the leader's log still has the start of that split.
  const savesRoom = isDiskLow && !maySplitNow(copy);
  const wantedFrom = (savesRoom ? followers?.wantedSoonFrom : followers?.wantedFrom) ?? Number.POSITIVE_INFINITY;
  const keepsMore = followers?.isAnyFilling === true && !savesRoom;
  log.trim(wantedFrom, keepsMore ? limits.logSegmentsWhileFilling : limits.logSegmentsMax, savesRoom);
}

function maySplitNow({ store }: LaneCopy): boolean {
  try {
    const { from, to } = readSplit(store.table);
    return from > 0 && from < to;
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return true; // The next use of the table reports the damage.
  }
}
