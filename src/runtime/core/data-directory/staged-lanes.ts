import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { flushPath } from '../../../base/durable-file.js';
import { systemCodeOf } from '../../../base/errors.js';
import type { StageLane } from '../../../journal/replication/ports.js';
import { type SegmentStore, StoreError } from '../../../storage/ports.js';

/**
 * The copies of new lanes during a split. The thread of the old lane makes them, and the thread of each new lane adopts its own:
 *
 *   journal/staging-N  ->  journal/staged-N  ->  journal/lane-N
 *
 * All methods throw StoreError.
 */
export interface StagedLanes {
  readonly stage: StageLane;
  stateOf(lane: number): 'none' | 'staging' | 'staged';
  /** Makes a staged copy the node's copy of the lane. The node must have none. */
  adopt(lane: number): void;
  /** Deletes a staged copy that came too late. */
  discard(lane: number): void;
}

export interface StoreOpeners {
  openCopy(laneDirectory: string): SegmentStore;
  openLog(laneDirectory: string): SegmentStore;
}

/** A new lane that was being made, or a moved copy that was being deleted. */
const INCOMPLETE = /^(staging-\d+|removed-(all|log)-\d+-\d+)$/;

export function openStagedLanes(journalPath: string, openers: StoreOpeners): StagedLanes {
  const pathOf = (state: 'staging' | 'staged' | 'lane', lane: number): string => join(journalPath, `${state}-${lane}`);
  const move = (from: string, to: string): void =>
    changeFiles(() => {
      renameSync(from, to);
      flushPath(journalPath);
    });
  return {
    stage: async (lane, write) => {
      if (existsSync(pathOf('staged', lane)) || existsSync(pathOf('lane', lane))) return;
      const path = pathOf('staging', lane);
      removeTree(path);
      try {
        await withStore(
          () => openers.openCopy(path),
          (store) =>
            withStore(
              () => openers.openLog(path),
              (logStore) => write(store, logStore),
            ),
        );
        move(path, pathOf('staged', lane));
      } finally {
        removeTree(path);
      }
    },
    stateOf: (lane) => (['staging', 'staged'] as const).find((state) => existsSync(pathOf(state, lane))) ?? 'none',
    adopt: (lane) => move(pathOf('staged', lane), pathOf('lane', lane)),
    discard: (lane) => {
      move(pathOf('staged', lane), pathOf('staging', lane));
      removeTree(pathOf('staging', lane));
    },
  };
}

/** Deletes the incomplete copies that a crash has left. No shard may be running. @throws StoreError. */
export function removeIncompleteLanes(dataPath: string): void {
  const journalPath = join(dataPath, 'journal');
  for (const name of readdirSync(journalPath)) if (INCOMPLETE.test(name)) removeTree(join(journalPath, name));
}

async function withStore(open: () => SegmentStore, use: (store: SegmentStore) => Promise<void>): Promise<void> {
  const store = open();
  try {
    await use(store);
  } finally {
    await store.close();
  }
}

function removeTree(path: string): void {
  changeFiles(() => rmSync(path, { recursive: true, force: true }));
}

function changeFiles(change: () => void): void {
  try {
    change();
  } catch (error) {
    const code = systemCodeOf(error);
    const fault = /^(ENOSPC|EDQUOT)$/.test(code) ? 'disk-full' : /^E[MN]FILE$/.test(code) ? 'busy' : 'io-error';
    throw new StoreError(fault, `the directory of a new lane cannot be changed (${code})`, { cause: error });
  }
}
