import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeDurableDirectory, writeDurableFile } from '../../../base/durable-file.js';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import type { Settings } from '../../../settings/schema.js';

/* Links between nodes need the token of the cluster. A node without `metadata.token` keeps the one that it joined with. */

/** @throws BrokerError RMQ-1018. */
export function keepJoinToken(dataPath: string, token: string): void {
  const path = pathOf(dataPath);
  try {
    makeDurableDirectory(dirname(path), 0o700);
    writeDurableFile(path, `${token}\n`);
  } catch (error) {
    throw new BrokerError('RMQ-1018', `at ${path}: ${systemCodeOf(error)}`, { cause: error });
  }
}

/** @throws BrokerError RMQ-1018. */
export function withJoinToken(settings: Settings): Settings {
  if (settings.metadata.token !== '') return settings;
  const path = pathOf(settings.data_path);
  try {
    return { ...settings, metadata: { ...settings.metadata, token: readFileSync(path, 'utf8').trim() } };
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return settings;
    throw new BrokerError('RMQ-1018', `at ${path}: ${systemCodeOf(error)}`, { cause: error });
  }
}

export function hasJoinToken(dataPath: string): boolean {
  return existsSync(pathOf(dataPath));
}

function pathOf(dataPath: string): string {
  return join(dataPath, 'secrets', 'cluster-token');
}
