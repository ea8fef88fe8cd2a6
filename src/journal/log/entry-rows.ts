import type { Sequence } from '../ports.js';
import { Column } from './column.js';

/** Which sequences the entries of one group in one segment have: a row for each entry with records, rising. */
export class EntryRows {
  readonly indexes: Column = new Column();
  readonly firsts: Column = new Column();
  readonly ends: Column = new Column();

  get length(): number {
    return this.ends.length;
  }

  add(index: number, first: Sequence, end: Sequence): void {
    this.indexes.push(index);
    this.firsts.push(first);
    this.ends.push(end);
  }

  /** The last entry has more records than were known. */
  extendLast(end: Sequence): void {
    this.ends.pop();
    this.ends.push(end);
  }

  clear(): void {
    this.indexes.clear();
    this.firsts.clear();
    this.ends.clear();
  }

  /** The row with this sequence; -1 if there is none. */
  rowOf(sequence: Sequence): number {
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.ends.get(middle) > sequence) high = middle;
      else low = middle + 1;
    }
    return low < this.length && this.firsts.get(low) <= sequence ? low : -1;
  }
}
