import { EMPTY_CONFIGURATION, type NodeId } from '../../raft/messages.js';
import type { SegmentStore, StoredVersion, StoreError } from '../../storage/ports.js';
import { checkCopy } from './copy-check.js';
import { LaneCopy } from './lane-copy.js';
import { REPLICA_LIMITS } from './limits.js';
import { ReplicaLog } from './replica-log.js';
import { isTableBehind } from './table-check.js';

/**
 * Makes a lane's store the state of a new Raft group after its first entry, with this node as the only voter. Other copies are filled from it.
 * A log that has been begun stays as it is. @throws StoreError.
 */
export async function foundLane(logStore: SegmentStore, self: NodeId, logVersion: StoredVersion | null = null): Promise<void> {
  const log = new ReplicaLog(logStore, REPLICA_LIMITS, logVersion);
  if (!log.isEmpty) return;
  log.hardState = { term: 1, vote: self, commit: 1 };
  await new Promise<void>((resolve, reject) => {
    log.onFault = reject;
    log.reset({ index: 1, term: 1, configuration: { ...EMPTY_CONFIGURATION, voters: [self] } }, resolve);
  });
}

/**
 * Applies all that the Raft log has to the lane's store, which a node without copies can then open. Entries that are not known to be committed
 * count too, because they may have been acknowledged.
 * @returns false if the copy was still being filled, or has lost data. @throws StoreError.
 */
export async function releaseLane(store: SegmentStore, logStore: SegmentStore, logVersion: StoredVersion | null = null): Promise<boolean> {
  const log = new ReplicaLog(logStore, REPLICA_LIMITS, logVersion);
  const copy = new LaneCopy(store);
  const hasTable = !isTableBehind(store, log);
  const { lost } = checkCopy(copy, log);
  for (const operation of log.unappliedOperations()) {
    const error = await new Promise<StoreError | null>((resolve) => copy.apply(operation, resolve));
    if (error !== null) throw error;
  }
  return hasTable && lost.size === 0 && !log.isEmpty && !log.hasLostRecords && log.lastIndex >= log.votesFrom;
}
