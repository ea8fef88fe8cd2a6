import { existsSync, renameSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { flushPath } from '../../../base/durable-file.js';
import type { Logger } from '../../../base/logger.js';
import type { Task } from '../../../base/task.js';
import { checkEntry } from '../../../journal/log/entry.js';
import { isIntact } from '../../../journal/replication/checked-bytes.js';
import type { Settings } from '../../../settings/schema.js';
import { checkStoreFiles } from '../../../storage/lmdb/directory-check.js';
import { openLmdbStore } from '../../../storage/lmdb/lmdb-store.js';
import type { SegmentStore, StoredVersion } from '../../../storage/ports.js';
import { VersionFile } from '../../../storage/version-file.js';
import { freeBytesOf } from '../../core/data-directory/free-space.js';
import { openStagedLanes, type StagedLanes, type StoreOpeners } from '../../core/data-directory/staged-lanes.js';

/** The copies of lanes on this node's disk. The simulator has the other implementation. */
export interface LaneDisks {
  /** The free space of the disk; 0 if it cannot be measured. */
  freeBytes(): number;
  has(lane: number): boolean;
  /** Checks the tables and unsealed segments of a closed copy and of its Raft log in steps, which makes the next opening of each quick. */
  checkFiles?(lane: number): Task;
  /** Both make the store if it is not there. @throws StoreError. */
  openCopy(lane: number): SegmentStore;
  openLog(lane: number): SegmentStore;
  /** The version of the Raft log is kept outside the lane's directory. It outlasts `setAside`, but not `remove`. */
  openLogVersion(lane: number): StoredVersion;
  /** Deletes a copy that has moved to other nodes, or only its Raft log. Its stores are closed. */
  remove(lane: number, part: 'log' | 'all'): void;
  /** Renames a damaged copy, or only its Raft log. Its stores are closed. */
  setAside(lane: number, part: 'log' | 'all'): void;
  readonly staged: StagedLanes;
}

const LOG_DIRECTORY = 'raft';

/** @param needsWholeLog false opens a Raft log that has lost writes, to salvage what is left of it. */
export function openLaneDisks(settings: Settings, log: Logger, needsWholeLog = true): LaneDisks {
  const flushDeadlineMs = settings.journal.flush_deadline;
  const pathOf = (lane: number, part: 'log' | 'all'): string =>
    resolve(settings.data_path, 'journal', `lane-${lane}`, part === 'log' ? LOG_DIRECTORY : '');
  const versionPathOf = (lane: number): string => resolve(settings.data_path, 'journal', `raft-${lane}.version`);
  const checked = new Map<string, ReadonlySet<string>>();
  const takeChecked = (directory: string): ReadonlySet<string> | undefined => {
    const names = checked.get(directory);
    checked.delete(directory);
    return names;
  };
  /** A rename is one step, so a crash leaves no half of a copy that would be taken for a whole one. */
  const rename = (lane: number, part: 'log' | 'all', name: string): string => {
    const from = pathOf(lane, part);
    const to = resolve(settings.data_path, 'journal', name);
    if (!existsSync(from)) return to;
    checked.delete(from);
    checked.delete(pathOf(lane, 'log'));
    renameSync(from, to);
    for (const directory of new Set([dirname(from), dirname(to)])) flushPath(directory);
    return to;
  };
  const openers: StoreOpeners = {
    openCopy: (directory) =>
      openLmdbStore({
        directory,
        checkedFiles: takeChecked(directory),
        flushDeadlineMs,
        log,
        mayLend: true,
        isEntry: ({ group, index, bytes }) => checkEntry(bytes, group, index) === null,
      }),
    openLog: (lane) =>
      openLmdbStore({
        directory: resolve(lane, LOG_DIRECTORY),
        checkedFiles: takeChecked(resolve(lane, LOG_DIRECTORY)),
        flushDeadlineMs,
        log,
        needsWholeLog,
        isEntry: ({ bytes }) => isIntact(bytes),
      }),
  };
  return {
    freeBytes: () => freeBytesOf(resolve(settings.data_path, 'journal')) ?? 0,
    staged: openStagedLanes(resolve(settings.data_path, 'journal'), openers),
    has: (lane) => existsSync(pathOf(lane, 'all')),
    *checkFiles(lane): Task {
      for (const directory of [pathOf(lane, 'all'), pathOf(lane, 'log')]) checked.set(directory, yield* checkStoreFiles(directory));
    },
    openCopy: (lane) => openers.openCopy(pathOf(lane, 'all')),
    openLog: (lane) => openers.openLog(pathOf(lane, 'all')),
    openLogVersion: (lane) => new VersionFile(versionPathOf(lane)),
    remove: (lane, part) => {
      rmSync(versionPathOf(lane), { force: true });
      void rm(rename(lane, part, `removed-${part}-${lane}-${Date.now()}`), { recursive: true }).catch(() => {});
    },
    setAside: (lane, part) => void rename(lane, part, `damaged-${part === 'log' ? 'raft' : 'lane'}-${lane}-${Date.now()}`),
  };
}
