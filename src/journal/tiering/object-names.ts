import type { Random } from '../../base/random.js';
import type { Group } from '../log/group.js';
import { MANIFEST_TABLE } from '../remote/manifest.js';

/*
  Each log group writes to a folder with a random name, and deletes only there. So a group that has lost its manifest, or another broker that
  shares the store, can never take these objects for its own orphans.

    parts/GROUP-TOKEN/TIME-RANDOM
*/
export const PARTS_FOLDER = 'parts/';
const FOLDER_ROW = 'folder';
const TIME_DIGITS = 13;

/** Null if the group has never uploaded. */
export function folderOf(group: Group): string | null {
  const row = group.table(MANIFEST_TABLE.own).get(FOLDER_ROW);
  return row === undefined ? null : Buffer.from(row).toString();
}

/** The folder, once a crash would not forget it. Until then it is null, and the first call chooses it. */
export function claimFolder(group: Group, random: Random): string | null {
  const folder = folderOf(group);
  if (folder === null) group.table(MANIFEST_TABLE.own).put(FOLDER_ROW, Buffer.from(`${PARTS_FOLDER}${group.id}-${randomToken(random)}/`));
  return group.isSaved(MANIFEST_TABLE.own, FOLDER_ROW) ? folder : null;
}

/** A name that is never used again, not even for a second try with the same records. */
export function newObjectName(folder: string, nowMs: number, random: Random): string {
  return `${folder}${String(Math.floor(nowMs)).padStart(TIME_DIGITS, '0')}-${randomToken(random)}`;
}

export function randomToken(random: Random): string {
  return [random.nextU32(), random.nextU32()].map((word) => word.toString(16).padStart(8, '0')).join('');
}
