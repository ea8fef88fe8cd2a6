import { pack, unpack } from 'msgpackr';
import type { GroupLog } from '../../../journal/ports.js';
import type { GroupPositions } from '../../core/model.js';
import type { Front } from '../../core/peers/ports.js';
import type { StoredSession } from './ports.js';
import type { Change } from './requests.js';

/*
  The tables of a home. Their keys are those of sessions (base/tenant-names.ts), and their values are msgpack.

    session, progress   written for the holder; sessions/rows.ts has their forms
    holder              [front, epoch, serial]: who saved the session last, and its last change that had wills or messages
    starts              [[group, sequence], ...]: where the session begins in groups that its `progress` does not have yet
*/
const SESSION = 'session';
const PROGRESS = 'progress';
const HOLDER = 'holder';
const STARTS = 'starts';

type HolderRow = readonly [front: Front, epoch: number, serial: number];

export class HomeRows {
  readonly #log: GroupLog;

  constructor(log: GroupLog) {
    this.#log = log;
  }

  keys(): string[] {
    return Array.from(this.#log.table(SESSION).entries(), ([key]) => key);
  }

  has(key: string): boolean {
    return this.#log.table(SESSION).get(key) !== undefined;
  }

  /** The bytes are copies. */
  read(key: string): StoredSession | null {
    const session = this.#log.table(SESSION).get(key);
    if (session === undefined) return null;
    const progress = this.#log.table(PROGRESS).get(key);
    return { session: new Uint8Array(session), progress: progress === undefined ? null : new Uint8Array(progress) };
  }

  /** Null for a session that was last saved in format 8 or before. */
  holderOf(key: string): HolderRow | null {
    return this.#unpack<HolderRow>(HOLDER, key);
  }

  /** @returns false if the rows have this change already, so that its wills and messages must not be sent again. */
  write(front: Front, { key, epoch, serial, session, progress, wills, messages, last }: Change): boolean {
    const log = this.#log;
    const holder = this.holderOf(key);
    const isKnown = holder !== null && holder[0] === front && holder[1] === epoch;
    if (isKnown && serial <= holder[2]) return false;
    if (last === 'ends') {
      for (const name of [SESSION, PROGRESS, HOLDER, STARTS]) if (log.table(name).get(key) !== undefined) log.table(name).delete(key);
      return true;
    }
    if (session !== null) log.table(SESSION).put(key, session);
    if (progress !== null) log.table(PROGRESS).put(key, progress);
    const sends = wills.length + messages.length > 0;
    if ((sends || !isKnown) && this.has(key)) log.table(HOLDER).put(key, pack([front, epoch, sends ? serial : 0]));
    return true;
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
