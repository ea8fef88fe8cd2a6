import { chmodSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { BrokerError, systemCodeOf } from '../base/errors.js';
import type { Logger } from '../base/logger.js';

/** The data folders and logs, which older versions left open to other accounts. */
const PRIVATE_ENTRY = /^(?:metadata|secrets|journal|journal\.set-aside-\d+|server\.log(?:\.1)?)$/;
const GROUP = 0o070;
const OTHERS = 0o007;

/**
 * Closes existing data folders and logs to all but their owner; new ones are created that way. `data_path` itself keeps its mode, because
 * it may be a mount point, and its group may need the control socket.
 * @throws BrokerError RMQ-1005 if all accounts can still read one of them.
 */
export function makeDataFoldersPrivate(dataPath: string, log: Logger): void {
  for (const name of readdirSync(dataPath).filter((entry) => PRIVATE_ENTRY.test(entry))) {
    const path = join(dataPath, name);
    const stats = statSync(path, { throwIfNoEntry: false });
    // The log may be a link to a device.
    if (stats === undefined || !(stats.isFile() || stats.isDirectory()) || (stats.mode & (GROUP | OTHERS)) === 0) continue;
    try {
      chmodSync(path, stats.mode & 0o7777 & ~(GROUP | OTHERS));
      log.info('data.made-private', 'a data folder or log is now accessible only to its owner', { path });
    } catch (error) {
      // The folder of another owner is usually shared through its group, as on a volume of Kubernetes.
      if ((stats.mode & OTHERS) === 0 || (statSync(dataPath).mode & OTHERS) === 0) continue;
      throw new BrokerError('RMQ-1005', `${path}: all accounts can read it, and its mode cannot be changed (${systemCodeOf(error)})`, {
        cause: error,
        cure: 'Give it to the account of the broker, or close it or data_path to others with `chmod o-rwx`',
      });
    }
  }
}
