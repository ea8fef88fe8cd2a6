import type { RowSink } from '../../../journal/cursor/cursor-journal.js';
import { restoreCursor } from '../../../journal/cursor/cursor-restore.js';
import { createCursor, type QueueCursor } from '../../../journal/cursor/queue-cursor.js';
import type { Offset, StateTable } from '../../../journal/ports.js';
import type { OffsetRange } from '../../streams/partitions/ports.js';
import { decodeJson, encodeJson } from '../queue-rows.js';
import { LEASE_CURSOR_OPTIONS } from './partition-leases.js';
import { NO_CURSOR_EPOCH } from './progress.js';
import type { CursorName } from './requests.js';

/*
  The table `leases` of a partition's log group has these rows for each cursor. Its id is `<topic id> <partition> <consumer group>`.

    e <id>        its name and epoch, JSON
    <row> <id>    the rows of journal/cursor

  The cursor of a partition in memory has no rows.
*/

export const LEASE_TABLE = 'leases';
const HEAD_ROW = 'e';

interface Head extends CursorName {
  readonly epoch: number;
}

export function cursorIdOf({ group, address }: CursorName): string {
  return `${address.topicId} ${address.partition} ${group}`;
}

/** The rows of one cursor. */
export class StoredCursor implements RowSink {
  readonly name: CursorName;
  readonly id: string;
  epoch: number = NO_CURSOR_EPOCH;
  /** Null for a partition in memory. */
  readonly #table: StateTable | null;
  readonly #rows = new Set<string>();

  static allOf(table: StateTable): StoredCursor[] {
    const cursors = new Map<string, StoredCursor>();
    for (const [key, value] of table.entries()) {
      if (!key.startsWith(`${HEAD_ROW} `)) continue;
      const head = decodeJson<Head>(value);
      const cursor = new StoredCursor(head, table);
      cursor.epoch = head.epoch;
      cursors.set(cursor.id, cursor);
    }
    for (const [key] of table.entries()) {
      const space = key.indexOf(' ');
      const cursor = cursors.get(key.slice(space + 1));
      if (cursor !== undefined) cursor.#rows.add(key.slice(0, space));
    }
    return [...cursors.values()];
  }

  constructor({ group, address }: CursorName, table: StateTable | null) {
    this.name = { group, address };
    this.id = cursorIdOf(this.name);
    this.#table = table;
  }

  get isVolatile(): boolean {
    return this.#table === null;
  }

  put(row: string, value: Uint8Array): void {
    this.#rows.add(row);
    this.#table?.put(`${row} ${this.id}`, value);
  }

  delete(row: string): void {
    this.#rows.delete(row);
    this.#table?.delete(`${row} ${this.id}`);
  }

  clear(): void {
    for (const row of this.#rows) this.delete(row);
    this.epoch = NO_CURSOR_EPOCH;
  }

  /** Replaces the rows with those of a new cursor. */
  begin(epoch: number, offset: Offset): QueueCursor {
    this.clear();
    this.epoch = epoch;
    this.put(HEAD_ROW, encodeJson({ ...this.name, epoch } satisfies Head));
    const cursor = createCursor(LEASE_CURSOR_OPTIONS, offset);
    cursor.drain(this);
    return cursor;
  }

  /** @throws WireViolation if the rows are damaged. */
  restore({ start, end }: OffsetRange): QueueCursor {
    const rows = [...this.#rows].flatMap((row) => {
      const value = row === HEAD_ROW ? undefined : this.#table?.get(`${row} ${this.id}`);
      return value === undefined ? [] : [[row, value] as const];
    });
    return restoreCursor(rows, LEASE_CURSOR_OPTIONS, start, end);
  }
}
