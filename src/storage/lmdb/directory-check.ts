import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Steps } from '../../base/steps.js';
import { type FileRole, LmdbFile } from './file-check.js';
import { SEGMENT_FILE, TABLE_FILE } from './names.js';

/**
 * Checks the LMDB files of a store in steps, because opening the store would check each of them in one turn. The store must not be open.
 * A file that fails the check is left out of the result, so the store checks it again and reports the damage in its usual way.
 * @returns the names of the intact files, for the option `checkedFiles`.
 */
export function* checkStoreFiles(directory: string): Steps<ReadonlySet<string>> {
  const intact = new Set<string>();
  for (const name of namesIn(directory)) {
    const role = name === TABLE_FILE ? 'table' : SEGMENT_FILE.test(name) ? 'segment' : null;
    if (role !== null && (yield* isIntact(join(directory, name), role))) intact.add(name);
  }
  return intact;
}

function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return []; // Opening the store creates the directory, or reports why it cannot be read.
  }
}

function* isIntact(path: string, role: FileRole): Steps<boolean> {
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
