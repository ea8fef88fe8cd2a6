import { RECORDS_MAX } from './catalogue/limits.js';
import type { ResourceKey } from './catalogue/resources.js';
import type { CatalogueReader } from './ports.js';

/*
  `robust-server restore` writes this setting, and `robust-ctl node resume` deletes it. While it exists, bridges do not connect to
  other brokers, and connectors that are new in the settings are created paused.
*/
export const RESTORE_PAUSE_KEY: ResourceKey<'setting'> = { scope: 0, key: 'restore-pause' };

export function isPausedByRestore(reader: Pick<CatalogueReader, 'get'>): boolean {
  return reader.get('setting', RESTORE_PAUSE_KEY) !== null;
}

/** Counts what `node resume` would start. @param bridges the number of bridges in the settings of this node. */
export function countPausedByRestore(reader: CatalogueReader, bridges: number): number {
  if (!isPausedByRestore(reader)) return 0;
  const connectors = reader.list('connector', { limit: RECORDS_MAX.connector });
  return bridges + connectors.filter(({ isEnabled, settings }) => !isEnabled && JSON.parse(settings)?.isPausedByRestore === true).length;
}
