import { setTimeout as delay } from 'node:timers/promises';
import type pg from 'pg';

const SNAPSHOT_EVERY_MS = 10;
const COUNT_EVERY_MS = 500;
const STALL_MS_MAX = 60_000;

/** The readings of one transaction, by their `seq`, and the `performance.now()` by which another connection could see them. */
export interface Commit {
  readonly seenMs: number;
  readonly numbers: readonly number[];
}

/** Telegraf needs the column `time`, and its JSON parser makes every number a double. */
export async function createTable(database: pg.Client, table: string): Promise<void> {
  const columns = 'time timestamptz, device text, seq float8, temperature float8, humidity float8';
  await database.query(`CREATE TABLE ${table} (${columns})`);
}

/**
 * Watches a table until it has `count` rows, and checks that each reading is there once. Frequent scans would slow the writer, so it
 * polls only the oldest running transaction, and afterwards matches that with the `xmin` of the rows.
 * @param notBeforeMs the table cannot be complete before this time, so it is not counted until then.
 */
export async function watchCommits(database: pg.Client, table: string, count: number, notBeforeMs = 0): Promise<Commit[]> {
  const numberOf = async (query: string): Promise<number> => Number((await database.query(`SELECT (${query}) AS value`)).rows[0].value);
  const snapshots: { readonly oldest: number; readonly atMs: number }[] = [];
  let countedMs = Math.max(performance.now(), notBeforeMs);
  let grownMs = countedMs;
  for (let rows = 0; rows < count; await delay(SNAPSHOT_EVERY_MS)) {
    snapshots.push({ oldest: await numberOf('pg_snapshot_xmin(pg_current_snapshot())'), atMs: performance.now() });
    if (performance.now() - countedMs < COUNT_EVERY_MS) continue;
    const before = rows;
    rows = await numberOf(`SELECT count(*) FROM ${table}`);
    countedMs = performance.now();
    if (rows > before) grownMs = countedMs;
    if (countedMs - grownMs > STALL_MS_MAX) throw new Error(`the table ${table} stays at ${rows} of ${count} rows`);
  }
  const { rows } = await database.query<{ id: string; numbers: number[] }>(
    `SELECT xmin::text AS id, json_agg(seq) AS numbers FROM ${table} GROUP BY xmin`,
  );
  const all = rows.flatMap(({ numbers }) => numbers);
  if (all.length !== count || new Set(all).size !== count) throw new Error(`the table ${table} has missing or doubled readings`);
  return rows
    .map(({ id, numbers }) => ({ numbers, seenMs: snapshots.find(({ oldest }) => oldest > Number(id))?.atMs ?? countedMs }))
    .sort((left, right) => left.seenMs - right.seenMs);
}

/** Returns rows per second from the first commit to the last, so that the start of a program does not count. */
export function rateOf(commits: readonly Commit[]): number {
  const later = commits.filter(({ seenMs }) => seenMs > commits[0].seenMs);
  if (later.length === 0) throw new Error('all rows arrived at once; raise --rows');
  return (later.reduce((sum, { numbers }) => sum + numbers.length, 0) * 1000) / (later[later.length - 1].seenMs - commits[0].seenMs);
}
