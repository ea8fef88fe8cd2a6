import { copyFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { flushPath } from '../../base/durable-file.js';
import type { Logger } from '../../base/logger.js';
import { StoreError } from '../ports.js';
import { WriteAheadLog, type WriteAheadLogOptions } from '../wal/write-ahead-log.js';
import { sizeOf } from './files.js';
import { quarantineName } from './names.js';

/**
 * Opens the write-ahead log of a lane with what an earlier process left in it. A damaged log is copied before it is written again.
 * @param names of the lane's files; the copy is added. @returns null if the disk has no room for a new log. @throws StoreError.
 */
export function openAhead(options: WriteAheadLogOptions, names: Set<string>, log: Logger): WriteAheadLog | null {
  const { path } = options;
  let ahead: WriteAheadLog;
  try {
    ahead = new WriteAheadLog(options);
  } catch (cause) {
    // Going on without an existing log would lose acknowledged messages.
    if (sizeOf(path) > 0) throw new StoreError('io-error', `cannot open ${path}: ${String(cause)}`, { cause });
    rmSync(path, { force: true });
    return null;
  }
  if (ahead.isDamaged) {
    const copy = quarantineName(0, 'the write-ahead log is damaged', Date.now());
    const copyPath = join(dirname(path), copy);
    copyFileSync(path, copyPath);
    flushPath(copyPath);
    names.add(copy);
    log.error('journal.log-corrupt', 'a part of the write-ahead log is damaged; its records are missing', {
      code: 'RMQ-1021',
      copy,
    });
  }
  return ahead;
}
