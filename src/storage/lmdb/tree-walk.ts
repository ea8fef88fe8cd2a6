/* A start walks over every row of the table before V8 has optimised anything. So keys are compared in place, without an object for each row. */

/** Whether the key `left[leftFrom..leftTo)` comes before the key `right[rightFrom..rightTo)`. */
export type KeyOrder = (
  left: Uint8Array,
  leftFrom: number,
  leftTo: number,
  right: Uint8Array,
  rightFrom: number,
  rightTo: number,
) => boolean;

export const BYTE_ORDER: KeyOrder = (left, leftFrom, leftTo, right, rightFrom, rightTo) => {
  let at = leftFrom;
  let other = rightFrom;
  for (; at < leftTo && other < rightTo; at += 1, other += 1) if (left[at] !== right[other]) return left[at] < right[other];
  return other < rightTo;
};

export const NUMBER_ORDER: KeyOrder = (left, leftFrom, leftTo, right, rightFrom, rightTo) =>
  numberOf(left, leftFrom, leftTo) < numberOf(right, rightFrom, rightTo);

function numberOf(bytes: Uint8Array, from: number, to: number): bigint {
  let value = 0n;
  for (let at = to - 1; at >= from; at -= 1) value = value * 256n + BigInt(bytes[at]);
  return value;
}

/** What `visit` sees of a node; valid during the call. */
export interface LeafNode {
  readonly key: Uint8Array;
  readonly valueLength: number;
  /** The key is `page[keyAt..keyEnd)`. The value follows it, unless it has pages of its own. */
  readonly page: Uint8Array;
  readonly keyAt: number;
  readonly keyEnd: number;
  readonly hasOwnPages: boolean;
  /** A copy. @throws StoreError corrupt. */
  value(): Uint8Array;
}

type ReadOverflow = (page: number, length: number) => Uint8Array;

/** The position of a walk over one tree: the last key that it has taken, and the bound that the branch above sets for the next one. */
export class TreeWalk implements LeafNode {
  entries = 0;
  page: Uint8Array = new Uint8Array(0);
  keyAt = 0;
  keyEnd = 0;
  valueLength = 0;
  readonly #readOverflow: ReadOverflow;
  readonly #order: KeyOrder;
  readonly #visit: (node: LeafNode) => boolean;
  readonly #after: Uint8Array | null;
  #from: Uint8Array | null = null;
  #overflow = 0;

  constructor(readOverflow: ReadOverflow, order: KeyOrder, visit: (node: LeafNode) => boolean, after: Uint8Array | null) {
    this.#readOverflow = readOverflow;
    this.#order = order;
    this.#visit = visit;
    this.#after = after;
  }

  get key(): Uint8Array {
    return this.page.subarray(this.keyAt, this.keyEnd);
  }

  get hasOwnPages(): boolean {
    return this.#overflow !== 0;
  }

  value(): Uint8Array {
    if (this.hasOwnPages) return this.#readOverflow(this.#overflow, this.valueLength);
    return new Uint8Array(this.page.subarray(this.keyEnd, this.keyEnd + this.valueLength));
  }

  /** Whether the walk begins after this key. */
  skips(page: Uint8Array, from: number, to: number): boolean {
    const after = this.#after;
    return after !== null && !this.#order(after, 0, after.length, page, from, to);
  }

  /** No later key may come before this one. @returns false if an earlier key does not. */
  enter(page: Uint8Array, from: number, to: number): boolean {
    if (!this.#isAfterLast(page, from, to)) return false;
    this.#from = new Uint8Array(page.subarray(from, to));
    return true;
  }

  /** Moves to the next key. @returns false if it is out of order. */
  take(page: Uint8Array, from: number, to: number): boolean {
    if (!this.#isAfterLast(page, from, to)) return false;
    if (this.#from !== null && this.#order(page, from, to, this.#from, 0, this.#from.length)) return false;
    this.#from = null;
    this.page = page;
    this.keyAt = from;
    this.keyEnd = to;
    this.entries += 1;
    return true;
  }

  /** Copies the last key, because the next page is read into the same buffer. */
  leave(): void {
    this.page = new Uint8Array(this.key);
    this.keyAt = 0;
    this.keyEnd = this.page.length;
  }

  /** Visits the node of the last key. @param overflow the first page of its value; 0 if the value follows the key. */
  visit(length: number, overflow: number): boolean {
    this.valueLength = length;
    this.#overflow = overflow;
    return this.#visit(this);
  }

  #isAfterLast(page: Uint8Array, from: number, to: number): boolean {
    return this.entries === 0 || this.#order(this.page, this.keyAt, this.keyEnd, page, from, to);
  }
}
