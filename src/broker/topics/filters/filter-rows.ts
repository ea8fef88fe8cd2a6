import type { GroupId, GroupLog } from '../../../journal/ports.js';

/*
  The filters that a log group indexes, in a table of the group. A group in memory uses the rows of its sibling on disk.

    filter    routing name of the filter, or a shape (filter-shapes.ts) -> the homes that watch it: group ids, u16 big-endian each

  A home is a group that has the rows of sessions. The row goes with its last home.
*/
const TABLE = 'filter';
const HOME_BYTES = 2;

export function hasFilterRow(log: GroupLog, filter: string): boolean {
  return log.table(TABLE).get(filter) !== undefined;
}

/** Whether the row would be as it is after a crash. */
export function isFilterRowSaved(log: GroupLog, filter: string): boolean {
  return log.isSaved(TABLE, filter);
}

/** @param skip the number of rows to leave out at the beginning. */
export function* filterRows(log: GroupLog, skip = 0): Generator<readonly [filter: string, homes: readonly GroupId[]]> {
  let count = 0;
  for (const [filter, value] of log.table(TABLE).entries()) {
    count += 1;
    if (count > skip) yield [filter, decodeHomes(value)];
  }
}

/** @returns whether the row is new. */
export function addHomes(log: GroupLog, filter: string, added: readonly GroupId[]): boolean {
  const homes = homesOf(log, filter);
  const missing = added.filter((home) => !homes.includes(home));
  if (missing.length > 0) log.table(TABLE).put(filter, encodeHomes([...homes, ...missing]));
  return homes.length === 0;
}

/** @returns whether the row went with the home. */
export function removeHome(log: GroupLog, filter: string, home: GroupId): boolean {
  const homes = homesOf(log, filter);
  if (!homes.includes(home)) return false;
  if (homes.length === 1) log.table(TABLE).delete(filter);
  else log.table(TABLE).put(filter, encodeHomes(homes.filter((other) => other !== home)));
  return homes.length === 1;
}

function homesOf(log: GroupLog, filter: string): readonly GroupId[] {
  const value = log.table(TABLE).get(filter);
  return value === undefined ? [] : decodeHomes(value);
}

function decodeHomes(value: Uint8Array): GroupId[] {
  const homes: GroupId[] = [];
  for (let at = 0; at + HOME_BYTES <= value.length; at += HOME_BYTES) homes.push((value[at] << 8) | value[at + 1]);
  return homes;
}

function encodeHomes(homes: readonly GroupId[]): Uint8Array {
  return Uint8Array.from(homes.flatMap((home) => [home >> 8, home & 0xff]));
}
