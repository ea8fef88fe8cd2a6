import type { ResourceKey } from './catalogue/resources.js';
import type { CatalogueReader } from './ports.js';

/*
  `robust-server restore --paused` writes this setting, and `robust-ctl node resume` deletes it. While it exists, bridges do not connect to
  other brokers, and connectors that are new in the settings are created paused.
*/
export const RESTORE_PAUSE_KEY: ResourceKey<'setting'> = { scope: 0, key: 'restore-pause' };

export function isPausedByRestore(reader: Pick<CatalogueReader, 'get'>): boolean {
  return reader.get('setting', RESTORE_PAUSE_KEY) !== null;
}
