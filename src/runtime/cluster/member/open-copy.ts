import type { Task } from '../../../base/task.js';
import type { ReplicaLimits } from '../../../journal/replication/limits.js';
import { type ReplicaFiles, readReplicaFiles } from '../../../journal/replication/replica-files.js';
import { type SegmentStore, type StoredVersion, StoreError } from '../../../storage/ports.js';
import type { LaneDisks } from './lane-disks.js';

/** The outcome of opening this node's copy of a lane. */
export type OpenedCopy = {
  /** Closes what was opened. A replica that has taken the files closes them itself. */
  close(): Promise<unknown>;
} & ({ readonly files: ReplicaFiles; readonly logStore: SegmentStore } | { readonly error: StoreError; readonly part: 'log' | 'copy' });

/** Opens and reads the stores of a copy, and makes them if they are not there. */
export function* openCopy(disks: LaneDisks, lane: number, limits: ReplicaLimits): Task<OpenedCopy> {
  const stores: SegmentStore[] = [];
  let logVersion: StoredVersion | null = null;
  const close = (): Promise<unknown> => {
    logVersion?.close();
    return Promise.all(stores.map((store) => store.close()));
  };
  try {
    stores.push(disks.openCopy(lane));
    yield;
    stores.push(disks.openLog(lane));
    logVersion = disks.openLogVersion(lane);
    return { files: yield* readReplicaFiles(stores[0], stores[1], logVersion, limits), logStore: stores[1], close };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return { error, part: stores.length === 0 ? 'copy' : 'log', close };
  }
}
