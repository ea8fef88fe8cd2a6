import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import { foundLane, releaseLane } from '../../../journal/replication/founding.js';
import { newLanesOf, readSplit, type SplitRow, splitInCluster, writeSplit } from '../../../journal/replication/split-row.js';
import { forkStore } from '../../../journal/split/fork-store.js';
import { JOURNAL_GROUPS_MAX } from '../../../metadata/catalogue/limits.js';
import type { NodeId } from '../../../raft/messages.js';
import type { Settings } from '../../../settings/schema.js';
import { type SegmentStore, StoreError } from '../../../storage/ports.js';
import type { ReleasedLanes } from '../formation/ports.js';
import { type LaneDisks, openLaneDisks } from './lane-disks.js';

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
 * It completes a split that was under way. @param firstLanes the number of lanes before any split. @throws BrokerError RMQ-1018.
 */
export async function releaseLanes(settings: Settings, firstLanes: number, log: Logger): Promise<ReleasedLanes> {
  const disks = openLaneDisks(settings, log, false);
  const { staged } = disks;
  const whole = new Set<number>();
  const splits = new Map<number, SplitRow>();
  // A split in the Raft log of a lane stages lanes with higher numbers, which this loop then reaches.
  for (let lane = 0; lane < JOURNAL_GROUPS_MAX; lane += 1) {
    if (staged.stateOf(lane) === 'staged') staged[disks.has(lane) ? 'discard' : 'adopt'](lane);
    if (!disks.has(lane)) continue;
    await withStore(
      () => disks.openCopy(lane),
      async (copy) => {
        if (await releaseCopy(disks, lane, copy)) whole.add(lane);
        splits.set(lane, splitInCluster(readSplit(copy.table), firstLanes));
      },
    );
  }
  const lanes = Math.max(firstLanes, ...Array.from(splits.values(), ({ to }) => to));
  // The latest lanes come first, because their data is newer than that of the lanes that they came from.
  for (const [lane, { from, to }] of [...splits].reverse())
    for (const next of newLanesOf(lane, { from: from || to, to: lanes }).filter((one) => !disks.has(one))) {
      await withStore(
        () => disks.openCopy(lane),
        async (copy) => {
          await staged.stage(next, (store) =>
            forkStore(copy, store, (group) => group % lanes === next).then(() => writeSplit(store, { from: lanes, to: lanes })),
          );
          staged.adopt(next);
        },
      );
      if (whole.has(lane)) whole.add(next);
    }
  const all = Array.from({ length: lanes }, (_, lane) => lane);
  for (const lane of all) disks.remove(lane, 'log');
  return { lanes, missing: all.filter((lane) => !whole.has(lane)) };
}

function releaseCopy(disks: LaneDisks, lane: number, copy: SegmentStore): Promise<boolean> {
  return withStore(
    () => disks.openLog(lane),
    (logStore) => {
      const version = disks.openLogVersion(lane);
      return releaseLane(copy, logStore, version, { lane, stage: disks.staged.stage }).finally(() => version.close());
    },
  );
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
