import { BadValue } from '../../base/values.js';
import type { Row } from '../ports.js';

/** Two generations of points are remembered. One ends with the batch that takes it beyond this size. */
const GENERATION_CHARACTERS_MAX = 512 * 1024;

export type WrittenFields = readonly (readonly [name: string, value: string])[];

/** The values of fields, by series and time. */
type Points = Map<string, Map<string, string>>;

/**
 * Returns what a row claims of its series and time. Unless `same_time` allows it, equal values of two rows are a conflict too, because the
 * server would store one point for two messages.
 */
export function claimsOf(fields: WrittenFields, row: Row, sameTime: string): WrittenFields {
  if (sameTime === 'merge-equal') return fields;
  const { record, index } = row;
  const owner = `${record.stream} ${record.partition} ${record.offset} ${index}`;
  return fields.map(([name, value]) => [name, `${value} ${owner}`]);
}

/** A server keeps only one value for each series, field and time, and does not say so. This finds such conflicts among recent points. */
export class RecentPoints {
  #batch: Points = new Map();
  #newer: Points = new Map();
  #older: Points = new Map();
  #newerCharacters = 0;

  /** Forgets the claims of a batch that was not written. */
  beginBatch(): void {
    this.#batch = new Map();
  }

  /** Claims the fields of one row, all or none. @param place the series and the time. @throws BadValue if a field has another value. */
  claim(place: string, fields: WrittenFields): void {
    if (this.maybeClaim(place, fields)) return;
    throw new BadValue(
      'it would overwrite a value with the same tags and time; add a tag, or set the option same_time=overwrite or merge-equal',
    );
  }

  /** @returns false, and claims nothing, if a field has another value. */
  maybeClaim(place: string, fields: WrittenFields): boolean {
    const [claimed = new Map<string, string>(), newer, older] = [this.#batch.get(place), this.#newer.get(place), this.#older.get(place)];
    if (fields.some(([name, value]) => (claimed.get(name) ?? newer?.get(name) ?? older?.get(name) ?? value) !== value)) return false;
    for (const [name, value] of fields) claimed.set(name, value);
    this.#batch.set(place, claimed);
    return true;
  }

  noteWritten(): void {
    for (const [place, fields] of this.#batch) {
      const known = this.#newer.get(place);
      if (known === undefined) this.#newer.set(place, fields);
      this.#newerCharacters += place.length;
      for (const [name, value] of fields) {
        known?.set(name, value);
        this.#newerCharacters += name.length + value.length;
      }
    }
    this.beginBatch();
    if (this.#newerCharacters < GENERATION_CHARACTERS_MAX) return;
    this.#older = this.#newer;
    this.#newer = new Map();
    this.#newerCharacters = 0;
  }
}
