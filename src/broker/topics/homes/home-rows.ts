import { pack, unpack } from 'msgpackr';
import type { GroupLog } from '../../../journal/ports.js';
import type { GroupPositions } from '../../core/model.js';
import type { Front } from '../../core/peers/ports.js';
import { deleteRow, isLongRow, readRow, writeRow } from './long-rows.js';
import type { Sleep, StoredSession } from './ports.js';
import type { Change } from './requests.js';

/*
  The tables of a home; long-rows.ts splits the first three. Their keys are those of sessions (base/tenant-names.ts), and their values are msgpack.

    session, progress   written for the holder; sessions/rows.ts has their forms
    amendment           what has changed since a long `session` was written (format 22). Readers get the two joined
    holder              [front, epoch, serial]: who saved the session last, and its last change that had wills or messages
                        While the session sleeps (format 19), the fields of `Sleep` and the ids of its wants follow in the same array.
    starts              [[group, sequence], ...]: where the session begins in groups that its `progress` does not have yet
    running             one row with an empty key: [when the home was last running] (format 22)
*/
const SESSION = 'session';
const PROGRESS = 'progress';
const AMENDMENT = 'amendment';
const HOLDER = 'holder';
const STARTS = 'starts';
const RUNNING = 'running';

export type HolderRow = readonly [front: Front, epoch: number, serial: number];

type SleepFields = readonly [
  dueMs: number,
  subscriptions: number,
  keptFilters: number,
  drops: number,
  placedRevision: number,
  wants: readonly number[],
  lastSeenMs?: number | null,
];

export interface StoredSleep extends Sleep {
  /** The ids of the wants that cover its filters (filters/wants.ts). */
  readonly wants: readonly number[];
}

export class HomeRows {
  readonly #log: GroupLog;

  constructor(log: GroupLog) {
    this.#log = log;
  }

  *keys(): Iterable<string> {
    for (const [key] of this.#log.table(SESSION).entries()) yield key;
  }

  has(key: string): boolean {
    return this.#log.table(SESSION).get(key) !== undefined;
  }

  /** The bytes are copies. */
  read(key: string): StoredSession | null {
    const session = this.readSession(key);
    return session === undefined ? null : { session, progress: readRow(this.#log, PROGRESS, key) ?? null };
  }

  readSession(key: string): Uint8Array | undefined {
    const row = readRow(this.#log, SESSION, key);
    const amendment = row !== undefined && isLongRow(row) ? readRow(this.#log, AMENDMENT, key) : undefined;
    return row === undefined || amendment === undefined ? row : Buffer.concat([row, amendment]);
  }

  /** Null for a session that was last saved in format 8 or before. */
  holderOf(key: string): HolderRow | null {
    return this.#unpack<HolderRow>(HOLDER, key);
  }

  /** Null unless the last change of the session has put it to sleep. */
  sleepOf(key: string): StoredSleep | null {
    const row = this.#unpack<HolderRow | readonly [...HolderRow, ...SleepFields]>(HOLDER, key);
    if (row === null || row.length === 3) return null;
    const [, , , dueMs, subscriptions, keptFilters, drops, placedRevision, wants, lastSeenMs] = row;
    return { dueMs, subscriptions, keptFilters, drops, placedRevision, wants, lastSeenMs: lastSeenMs ?? undefined };
  }

  /** @returns false if the rows have this change already, so that its wills and messages must not be sent again. */
  write(front: Front, change: Change, sleep: StoredSleep | null): boolean {
    const { key, epoch, serial, session, amendment, progress, wills, messages, last } = change;
    const log = this.#log;
    const holder = this.holderOf(key);
    const isKnown = holder !== null && holder[0] === front && holder[1] === epoch;
    if (isKnown && serial <= holder[2]) return false;
    if (last === 'ends') {
      for (const name of [SESSION, AMENDMENT, PROGRESS, HOLDER, STARTS]) deleteRow(log, name, key);
      return true;
    }
    if (amendment !== undefined) writeRow(log, AMENDMENT, key, amendment.row);
    else if (session !== null) {
      writeRow(log, SESSION, key, session);
      if (log.table(AMENDMENT).get(key) !== undefined) deleteRow(log, AMENDMENT, key);
    }
    if (progress !== null) writeRow(log, PROGRESS, key, progress);
    const sends = wills.length + messages.length > 0;
    if (sleep !== null) log.table(HOLDER).put(key, pack([front, epoch, serial, ...fieldsOf(sleep)]));
    else if ((sends || !isKnown) && this.has(key)) log.table(HOLDER).put(key, pack([front, epoch, sends ? serial : 0]));
    return true;
  }

  get lastRunningMs(): number {
    return this.#unpack<readonly [number]>(RUNNING, '')?.[0] ?? 0;
  }

  /** Writes nothing in a home without stored sessions. */
  noteRunning(nowMs: number): void {
    if (this.#log.table(SESSION).size > 0) this.#log.table(RUNNING).put('', pack([nowMs]));
  }

  startsOf(key: string): GroupPositions {
    return this.#unpack<GroupPositions>(STARTS, key) ?? [];
  }

  writeStarts(key: string, starts: GroupPositions): void {
    const table = this.#log.table(STARTS);
    if (starts.length > 0) table.put(key, pack(starts));
    else if (table.get(key) !== undefined) table.delete(key);
  }

  /** A row that cannot be read counts as absent. */
  #unpack<Row>(name: string, key: string): Row | null {
    const value = this.#log.table(name).get(key);
    if (value === undefined) return null;
    try {
      const row: unknown = unpack(value);
      return Array.isArray(row) ? (row as Row) : null; // Only this class writes these tables.
    } catch {
      return null;
    }
  }
}

function fieldsOf({ dueMs, subscriptions, keptFilters, drops, placedRevision, wants, lastSeenMs }: StoredSleep): SleepFields {
  return [dueMs, subscriptions, keptFilters, drops, placedRevision, wants, lastSeenMs ?? null];
}
