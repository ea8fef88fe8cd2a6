import { BrokerError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { foundLane, releaseLane } from '../../journal/replication/founding.js';
import type { NodeId } from '../../raft/messages.js';
import type { Settings } from '../../settings/schema.js';
import { type SegmentStore, StoreError } from '../../storage/ports.js';
import { openLaneDisks } from './lane-disks.js';

/** Makes this node the only voter of each lane, with the data that it has. No shard has the lanes open. @throws BrokerError RMQ-1018. */
export async function foundLanes(settings: Settings, lanes: number, self: NodeId, log: Logger): Promise<void> {
  const disks = openLaneDisks(settings, log);
  for (let lane = 0; lane < lanes; lane += 1)
    await withStore(
      () => disks.openLog(lane),
      (store) => {
        const version = disks.openLogVersion(lane);
        return foundLane(store, self, version).finally(() => version.close());
      },
    );
}

/**
 * Turns this node's copies into the lanes of a broker by itself. It can be repeated after a crash. No shard has the lanes open.
 * @returns the lanes of which the node has no whole copy. @throws BrokerError RMQ-1018.
 */
export async function releaseLanes(settings: Settings, lanes: number, log: Logger): Promise<readonly number[]> {
  const disks = openLaneDisks(settings, log, false);
  const missing: number[] = [];
  for (let lane = 0; lane < lanes; lane += 1) {
    const release = (copy: SegmentStore): Promise<boolean> =>
      withStore(
        () => disks.openLog(lane),
        (logStore) => {
          const version = disks.openLogVersion(lane);
          return releaseLane(copy, logStore, version).finally(() => version.close());
        },
      );
    if (!disks.has(lane) || !(await withStore(() => disks.openCopy(lane), release))) missing.push(lane);
  }
  for (let lane = 0; lane < lanes; lane += 1) disks.remove(lane, 'log');
  return missing;
}

async function withStore<Result>(open: () => SegmentStore, use: (store: SegmentStore) => Promise<Result>): Promise<Result> {
  let store: SegmentStore | null = null;
  try {
    store = open();
    return await use(store);
  } catch (error) {
    throw error instanceof StoreError ? new BrokerError('RMQ-1018', `(${error.message})`, { cause: error }) : error;
  } finally {
    await store?.close();
  }
}
