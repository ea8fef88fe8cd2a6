import type { Task } from '../../base/task.js';
import type { SegmentStore, StoredVersion } from '../../storage/ports.js';
import { LaneCopy } from './lane-copy.js';
import type { ReplicaLimits } from './limits.js';
import { ReplicaLog } from './replica-log.js';

/** A copy of a lane and its Raft log, read and ready for a `LaneReplica`. */
export interface ReplicaFiles {
  readonly copy: LaneCopy;
  readonly log: ReplicaLog;
}

/** Reads what a replica keeps in memory of its two stores. @throws StoreError. */
export function* readReplicaFiles(
  store: SegmentStore,
  logStore: SegmentStore,
  logVersion: StoredVersion | null,
  limits: ReplicaLimits,
): Task<ReplicaFiles> {
  const copy = new LaneCopy(store);
  const log = new ReplicaLog(logStore, limits, logVersion, copy, true);
  yield* log.read();
  yield* copy.openUnsealed();
  return { copy, log };
}
