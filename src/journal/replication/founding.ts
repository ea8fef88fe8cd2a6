import { EMPTY_CONFIGURATION, type NodeId } from '../../raft/messages.js';
import type { SegmentStore, StoredVersion, StoreError } from '../../storage/ports.js';
import { checkCopy } from './copy-check.js';
import { foundLog } from './found-log.js';
import { LaneCopy } from './lane-copy.js';
import { REPLICA_LIMITS } from './limits.js';
import { ReplicaLog } from './replica-log.js';
import { Splitter, type SplitterParts } from './splitter.js';
import { isTableBehind } from './table-check.js';

/**
 * Makes a lane's store the state of a new Raft group after its first entry, with this node as the only voter. Other copies are filled from it.
 * A log that has been begun stays as it is. @throws StoreError.
 */
export async function foundLane(logStore: SegmentStore, self: NodeId, logVersion: StoredVersion | null = null): Promise<void> {
  await foundLog(logStore, { ...EMPTY_CONFIGURATION, voters: [self] }, logVersion);
}

/**
 * Applies all that the Raft log has to the lane's store, which a node without copies can then open. Entries that are not known to be committed
 * count too, because they may have been acknowledged.
 * @returns false if the copy was still being filled, or has lost data. @throws StoreError.
 */
export async function releaseLane(
  store: SegmentStore,
  logStore: SegmentStore,
  logVersion: StoredVersion | null,
  site: Pick<SplitterParts, 'lane' | 'stage'>,
): Promise<boolean> {
  const log = new ReplicaLog(logStore, REPLICA_LIMITS, logVersion);
  const copy = new LaneCopy(store);
  const hasTable = !isTableBehind(store, log);
  const { lost } = checkCopy(copy, log);
  const splitter = new Splitter({ ...site, copy, isWhole: () => true });
  for (const operation of log.unappliedOperations()) {
    const error = await new Promise<StoreError | null>((resolve) => splitter.apply(operation, log.configuration, resolve));
    if (error !== null) throw error;
  }
  const isFilled = log.inventory?.isFilling !== true;
  return hasTable && isFilled && lost.size === 0 && !log.isEmpty && !log.hasLostRecords && log.lastIndex >= log.votesFrom;
}
