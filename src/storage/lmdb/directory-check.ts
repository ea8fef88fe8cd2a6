import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Task } from '../../base/task.js';
import { type FileRole, isSealedFile, LmdbFile } from './file-check.js';
import { SEGMENT_FILE, TABLE_FILE } from './names.js';

/**
 * Checks the table and the unsealed segments of a store in steps, because opening them would check each in one turn. The store must not be
 * open. Sealed segments are left for `SegmentStore.checkSealed`, because a follower's copy does not read them.
 * A file that fails the check is left out of the result, so the store checks it again and reports the damage in its usual way.
 * @returns the names of the intact files, for the option `checkedFiles`.
 */
export function* checkStoreFiles(directory: string): Task<ReadonlySet<string>> {
  const intact = new Set<string>();
  for (const name of namesIn(directory)) {
    const path = join(directory, name);
    const role = name === TABLE_FILE ? 'table' : SEGMENT_FILE.test(name) && isUnsealed(path) ? 'segment' : null;
    if (role !== null && (yield* isIntactFile(path, role))) intact.add(name);
    yield;
  }
  return intact;
}

function isUnsealed(path: string): boolean {
  try {
    return !isSealedFile(path);
  } catch {
    return false;
  }
}

function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return []; // Opening the store creates the directory, or reports why it cannot be read.
  }
}

/** Checks a file that nothing writes. @returns false if it is damaged or cannot be read. */
export function* isIntactFile(path: string, role: FileRole): Task<boolean> {
  let file: LmdbFile | undefined;
  try {
    file = new LmdbFile(path, role);
    yield* file.checkInSteps();
    return true;
  } catch {
    return false;
  } finally {
    file?.close();
  }
}
