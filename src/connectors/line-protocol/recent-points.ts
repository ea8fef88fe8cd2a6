import { BadValue } from '../../base/values.js';

/** Two generations of points are remembered. One ends with the batch that takes it beyond this size. */
const GENERATION_CHARACTERS_MAX = 512 * 1024;

/** A value, and the series, time and field in which it is stored. */
export type Placed = readonly [place: string, value: string];

/** A server keeps only one value for each series and time, and does not say so. This finds such conflicts among recent points. */
export class RecentPoints {
  readonly #advice: string;
  #batch = new Map<string, string>();
  #newer = new Map<string, string>();
  #older = new Map<string, string>();
  #newerCharacters = 0;

  constructor(advice: string) {
    this.#advice = advice;
  }

  /** Forgets the claims of a batch that was not written. */
  beginBatch(): void {
    this.#batch = new Map();
  }

  /** Claims the places of one row, all or none. @throws BadValue if one of them has another value. */
  claim(values: readonly Placed[]): void {
    for (const [place, value] of values) {
      if ((this.#batch.get(place) ?? this.#newer.get(place) ?? this.#older.get(place) ?? value) === value) continue;
      throw new BadValue(`it would overwrite another value with the same tags and time; ${this.#advice}`);
    }
    for (const [place, value] of values) this.#batch.set(place, value);
  }

  noteWritten(): void {
    for (const [place, value] of this.#batch) {
      this.#newer.set(place, value);
      this.#newerCharacters += place.length + value.length;
    }
    this.beginBatch();
    if (this.#newerCharacters < GENERATION_CHARACTERS_MAX) return;
    this.#older = this.#newer;
    this.#newer = new Map();
    this.#newerCharacters = 0;
  }
}
