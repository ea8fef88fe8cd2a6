import { chmodSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { systemCodeOf } from '../base/errors.js';
import type { Logger } from '../base/logger.js';

/** Folders that older versions created with the process's umask. */
const DATA_FOLDER = /^(?:metadata|journal|journal\.set-aside-\d+)$/;
const GROUP_AND_OTHERS = 0o077;

/**
 * Closes existing data folders to all but their owner; new ones are created that way. `data_path` itself keeps its mode, because it may be
 * a mount point, and its group may need the control socket.
 */
export function makeDataFoldersPrivate(dataPath: string, log: Logger): void {
  for (const name of readdirSync(dataPath).filter((entry) => DATA_FOLDER.test(entry))) {
    const path = join(dataPath, name);
    try {
      const { mode } = statSync(path);
      if ((mode & GROUP_AND_OTHERS) === 0) continue;
      chmodSync(path, mode & 0o7777 & ~GROUP_AND_OTHERS);
      log.info('data.made-private', 'a data folder is now accessible only to its owner', { path });
    } catch (error) {
      const fields = { path, code: systemCodeOf(error) };
      log.warn('data.not-private', 'other accounts may be able to read a data folder; give it to this user, with mode 700', fields);
    }
  }
}
