import { type Compatibility, CURRENT_COMPATIBILITY } from '../base/compatibility.js';
import type { Command } from './catalogue/commands.js';
import type { ResourceKey, SettingValue } from './catalogue/resources.js';
import { liveNodes } from './cluster-records.js';
import { levelOf } from './feature-level.js';
import type { CatalogueReader } from './ports.js';

/*
  Sinks and API tokens from before version 0.11 do not record their compatibility. One setting stands for all of them:

    setting   scope 0, key "upgraded-from"   "0.9": the catalogue came from 0.9 or earlier, and 0.10 never ran on all its nodes

  Without it they have the compatibility 0.10, because that version has made or upgraded them. The key is not reserved, so backups keep it.
*/

const KEY: ResourceKey<'setting'> = { scope: 0, key: 'upgraded-from' };
export const UPGRADED_FROM_0_9: SettingValue = { ...KEY, value: '0.9' };
const LEVEL_OF_0_10 = 6;

/** The compatibility of a sink or token that does not record one. */
export function impliedCompatibility(reader: CatalogueReader): Compatibility {
  if (levelOf(reader) === LEVEL_OF_0_10) return '0.10';
  return reader.get('setting', KEY) !== null || hasNodeBefore010(reader) ? '0.9' : '0.10';
}

/** The compatibility to record in a new sink or token. It is undefined while older nodes would ignore or refuse it. */
export function newCompatibility(_reader: CatalogueReader): Compatibility | undefined {
  return CURRENT_COMPATIBILITY;
}

/**
 * The command that brings the setting up to date, or null. A node proposes it in one entry with its new version, because the old version
 * is the only evidence.
 */
export function upgradeCommand(reader: CatalogueReader): Command | null {
  const isStored = reader.get('setting', KEY) !== null;
  if (isStored === (impliedCompatibility(reader) === '0.9')) return null;
  return isStored
    ? { kind: 'delete-setting', key: KEY, expected: null }
    : { kind: 'put-setting', value: UPGRADED_FROM_0_9, expected: null };
}

export function isBefore010(version: string): boolean {
  return /^0\.\d\./.test(version);
}

function hasNodeBefore010(reader: CatalogueReader): boolean {
  return levelOf(reader) < LEVEL_OF_0_10 && liveNodes(reader).some(({ version }) => isBefore010(version));
}
