/**
 * The first of many keys in their order, of which only so many are kept: for pages of lists whose whole is large. Time grows with the keys that
 * are offered, not with sorting them all. Keys may have values: then the largest come first, and equal ones by their keys.
 */
export class FirstKeys {
  readonly keys: string[] = [];
  readonly #values: number[] = [];
  readonly #after: string;
  readonly #afterValue: number;
  readonly #limit: number;
  /** Some that are in order were left out: there is another page. */
  isCut = false;

  /** @param after only keys behind it. @param afterValue that it had; Infinity: the list begins. */
  constructor(after: string, limit: number, afterValue = 0) {
    this.#after = after;
    this.#afterValue = afterValue;
    this.#limit = limit;
  }

  /** Whether to offer it would change anything. */
  wants(key: string, value = 0): boolean {
    if (this.isCut && !this.#isBeforeLast(key, value)) return false;
    return value < this.#afterValue || (value === this.#afterValue && key > this.#after);
  }

  /** @returns whether it is among the first, for now. */
  offer(key: string, value = 0): boolean {
    if (!this.wants(key, value)) return false;
    const { keys } = this;
    const values = this.#values;
    if (keys.length === this.#limit) {
      this.isCut = true;
      if (!this.#isBeforeLast(key, value)) return false;
    }
    const place = this.#placeOf(key, value);
    keys.splice(place, 0, key);
    values.splice(place, 0, value);
    if (keys.length > this.#limit) {
      keys.pop();
      values.pop();
    }
    return true;
  }

  #isBeforeLast(key: string, value: number): boolean {
    const last = this.keys.length - 1;
    return value > this.#values[last] || (value === this.#values[last] && key < this.keys[last]);
  }

  #placeOf(key: string, value: number): number {
    const { keys } = this;
    const values = this.#values;
    let low = 0;
    let high = keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (values[middle] > value || (values[middle] === value && keys[middle] < key)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/**
 * A page of rows that are looked for over several turns. What was found may be gone by the end, and a short page would be taken for the last: so more
 * are found than it has.
 * @param rowOf null: it is gone.
 */
export async function firstRows<Row>(
  limit: number,
  find: (limit: number) => Promise<FirstKeys>,
  rowOf: (key: string) => Row | null,
): Promise<{ readonly rows: readonly Row[]; readonly isCut: boolean }> {
  for (;;) {
    const { keys, isCut } = await find(2 * limit);
    const rows: Row[] = [];
    for (const key of new Set(keys)) {
      const row = rowOf(key);
      if (row !== null && rows.length === limit) return { rows, isCut: true };
      if (row !== null) rows.push(row);
    }
    if (!isCut || rows.length === limit) return { rows, isCut };
  }
}
