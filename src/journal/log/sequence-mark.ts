import type { Sequence } from '../ports.js';
import type { StateTables } from '../state/state-tables.js';
import { readU48, writeU48 } from './entry.js';

export const SEQUENCE_TABLE = 'sequence';
const NEXT = 'next';

/*
  Sessions and queues wait at sequences of a group, so these never begin anew, though all segments that have some of them may go. Before one goes,
  a table has how far they are:

    table sequence    'next' => the next sequence at that time, u48
*/
export class SequenceMark {
  readonly #tables: StateTables;

  constructor(tables: StateTables) {
    this.#tables = tables;
  }

  /** No sequence below it is given again. */
  get next(): Sequence {
    const value = this.#tables.table(SEQUENCE_TABLE).get(NEXT);
    return value === undefined ? 1 : readU48(value, 0);
  }

  /** Whether a start knows that the sequences below `end` were given, without the segments that have them; if not, it soon will. @param next of now. */
  covers(end: Sequence, next: Sequence): boolean {
    if (end <= this.next) return this.#tables.isSaved(SEQUENCE_TABLE, NEXT);
    this.write(next);
    return false;
  }

  write(next: Sequence): void {
    const value = new Uint8Array(6);
    writeU48(value, 0, next);
    this.#tables.table(SEQUENCE_TABLE).put(NEXT, value);
  }
}
