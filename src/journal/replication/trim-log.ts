import { StoreError } from '../../storage/ports.js';
import type { Followers } from './followers.js';
import type { LaneCopy } from './lane-copy.js';
import type { ReplicaHost } from './ports.js';
import type { ReplicaLog } from './replica-log.js';
import { readSplit, splitInCluster } from './split-row.js';

/** Decides how much of its Raft log a copy keeps, and frees the rest. @param followers null unless this node leads. @throws StoreError. */
export function trimLog(host: ReplicaHost, log: ReplicaLog, copy: LaneCopy, followers: Followers | null, isDiskLow: boolean): void {
  const { limits } = host;
  // A copy that is filled during a split makes the new lanes only if the leader's log still has the start of that split.
  const savesRoom = isDiskLow && !maySplitNow(copy, host.laneCounts().first);
  const wantedFrom = (savesRoom ? followers?.wantedSoonFrom : followers?.wantedFrom) ?? Number.POSITIVE_INFINITY;
  const keepsMore = followers?.needLongLog === true && !savesRoom;
  log.trim(wantedFrom, keepsMore ? limits.logSegmentsWhileFilling : limits.logSegmentsMax, savesRoom);
}

function maySplitNow({ store }: LaneCopy, firstLanes: number): boolean {
  try {
    const { from, to } = splitInCluster(readSplit(store.table), firstLanes);
    return from > 0 && from < to;
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return true; // The next use of the table reports the damage.
  }
}
