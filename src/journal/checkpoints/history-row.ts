import type { Random } from '../../base/random.js';
import type { GroupId, GroupLog } from '../ports.js';
import { MANIFEST_TABLE } from '../remote/manifest.js';
import { randomToken } from '../tiering/object-names.js';

/*
  A log group commits the number of a checkpoint before it uploads it, so a deposed leader never gets a higher one than its successor.

    remote-own    'checkpoint' -> history . number . segments that were set aside, UTF-8
*/
export const HISTORY_ROW = 'checkpoint';

export interface HistoryRow {
  /** GROUP-TOKEN */
  readonly history: string;
  readonly number: number;
  /** The damaged segments that the lane had set aside by then. */
  readonly setAside: number;
}

export function newHistory(group: GroupId, random: Random): string {
  return `${group}-${randomToken(random)}`;
}

export function groupOfHistory(history: string): GroupId {
  return Number.parseInt(history, 10);
}

/** Null if the group has never begun a checkpoint. */
export function readHistoryRow(group: GroupLog): HistoryRow | null {
  const row = group.table(MANIFEST_TABLE.own).get(HISTORY_ROW);
  if (row === undefined) return null;
  const [history, number, setAside] = Buffer.from(row).toString().split('.');
  return { history, number: Number(number), setAside: Number(setAside) };
}

export function writeHistoryRow(group: GroupLog, { history, number, setAside }: HistoryRow): void {
  group.table(MANIFEST_TABLE.own).put(HISTORY_ROW, Buffer.from(`${history}.${number}.${setAside}`));
}
