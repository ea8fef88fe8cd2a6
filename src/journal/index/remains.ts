import { readU32, readU48, writeU32, writeU48 } from '../log/entry.js';
import type { Sequence } from '../ports.js';

/*
  What an index still knows of removed segments, as long as a reader has not passed them (format 20). It is one row for each index:

    index.remains    key of the index -> number of kept sequences u32 | kept sequence u48 * | loss *
    loss             => first u48 | last u48 | count u48

  Both lists rise. A loss is exact while its sequences are consecutive. Beyond LOSSES_MAX neighbours are merged, and the count for a
  reader that stands within such a loss is an estimate.
*/
export const REMAINS_TABLE = 'index.remains';
const HEAD_BYTES = 4;
const NUMBER_BYTES = 6;
const LOSS_BYTES: number = 3 * NUMBER_BYTES;
const LOSSES_MAX = 256;

interface Loss {
  readonly first: Sequence;
  last: Sequence;
  count: number;
}

export function countKeptFrom(row: Uint8Array, from: Sequence): number {
  return readU32(row, 0) - placeOf(row, from);
}

/** Merges the kept sequences from `from` on into the first `count` of `into`, which rise. @returns the new count. */
export function mergeKept(row: Uint8Array, from: Sequence, into: Float64Array, count: number): number {
  const end = readU32(row, 0);
  let place = placeOf(row, from);
  if (place === end) return count;
  const others = into.slice(0, count);
  let at = 0;
  let length = 0;
  for (; length < into.length && (place < end || at < count); length += 1) {
    const kept = place < end ? keptAt(row, place) : Number.POSITIVE_INFINITY;
    const other = at < count ? others[at] : Number.POSITIVE_INFINITY;
    into[length] = Math.min(kept, other);
    if (kept <= other) place += 1;
    if (other <= kept) at += 1;
  }
  return length;
}

/** Counts the lost entries from `from` to before `to`. */
export function countLost(row: Uint8Array, from: Sequence, to: Sequence): number {
  let sum = 0;
  for (const loss of lossesOf(row)) sum += countFrom(loss, from) - countFrom(loss, to);
  return Math.max(0, sum);
}

/** The lowest sequence that a reader must pass before anything of the row can go. */
export function firstEndOf(row: Uint8Array): Sequence {
  let first = readU32(row, 0) > 0 ? keptAt(row, 0) : Number.POSITIVE_INFINITY;
  for (const { last } of lossesOf(row)) first = Math.min(first, last);
  return first;
}

/** The last sequence that is kept or lost. */
export function lastOf(row: Uint8Array): Sequence {
  const kept = readU32(row, 0);
  let last = kept > 0 ? keptAt(row, kept - 1) : 0;
  // A merged loss may enclose later ones.
  for (let at = HEAD_BYTES + kept * NUMBER_BYTES; at < row.length; at += LOSS_BYTES) last = Math.max(last, readU48(row, at + NUMBER_BYTES));
  return last;
}

/** Builds the row of an index. */
export class Remains {
  #kept: Sequence[] = [];
  #losses: Loss[] = [];

  /** Adds an entry. Those of one pass must rise. */
  add(sequence: Sequence, isKept: boolean): void {
    if (isKept) {
      this.#kept.push(sequence);
      return;
    }
    const last = this.#losses.at(-1);
    if (last?.last === sequence - 1) {
      last.last = sequence;
      last.count += 1;
    } else if (this.#losses.push({ first: sequence, last: sequence, count: 1 }) > LOSSES_MAX) this.#losses = merged(this.#losses);
  }

  /** Adds a stored row without what lies before `floor`. Its kept sequences that are no longer kept become losses. */
  addRow(row: Uint8Array, floor: Sequence, isKept: (sequence: Sequence) => boolean): void {
    const stored = [...lossesOf(row)].filter(({ last }) => last >= floor);
    // After a crash the entries of a segment may be added a second time.
    const isKnown = ({ first, last }: Loss): boolean =>
      stored.some((loss) => loss.first <= first && last <= loss.last && loss.count > loss.last - loss.first);
    const before = this.#losses.filter((loss) => !isKnown(loss));
    this.#losses = [];
    const end = readU32(row, 0);
    for (let place = placeOf(row, floor); place < end; place += 1) this.add(keptAt(row, place), isKept(keptAt(row, place)));
    this.#losses = [...stored, ...before, ...this.#losses].sort((left, right) => left.first - right.first);
    while (this.#losses.length > LOSSES_MAX) this.#losses = merged(this.#losses);
  }

  /** @returns null if nothing remains. */
  encode(): Uint8Array | null {
    const all = new Float64Array(this.#kept).sort();
    let length = 0;
    for (const sequence of all) {
      if (length > 0 && all[length - 1] === sequence) continue;
      all[length] = sequence;
      length += 1;
    }
    const kept = all.subarray(0, length);
    if (kept.length + this.#losses.length === 0) return null;
    const numbers = this.#losses.flatMap(({ first, last, count }) => [first, last, count]);
    const row = new Uint8Array(HEAD_BYTES + (kept.length + numbers.length) * NUMBER_BYTES);
    writeU32(row, 0, kept.length);
    for (let at = 0; at < kept.length; at += 1) writeU48(row, HEAD_BYTES + at * NUMBER_BYTES, kept[at]);
    for (const [at, number] of numbers.entries()) writeU48(row, HEAD_BYTES + (kept.length + at) * NUMBER_BYTES, number);
    return row;
  }
}

/** Joins the neighbours that are closest together, until about half of the losses are left. */
function merged(losses: readonly Loss[]): Loss[] {
  const gaps = losses.slice(1).map(({ first }, at) => first - losses[at].last);
  const gapMax = gaps.toSorted((left, right) => left - right)[gaps.length >>> 1];
  const joined = [losses[0]];
  for (const [at, gap] of gaps.entries()) {
    const loss = losses[at + 1];
    const before = joined[joined.length - 1];
    if (gap > gapMax) joined.push(loss);
    else {
      before.last = Math.max(before.last, loss.last);
      before.count += loss.count;
    }
  }
  return joined;
}

function countFrom({ first, last, count }: Loss, from: Sequence): number {
  if (from <= first) return count;
  return from > last ? 0 : Math.ceil((count * (last + 1 - from)) / (last + 1 - first));
}

function* lossesOf(row: Uint8Array): Iterable<Loss> {
  for (let at = HEAD_BYTES + readU32(row, 0) * NUMBER_BYTES; at < row.length; at += LOSS_BYTES)
    yield { first: readU48(row, at), last: readU48(row, at + NUMBER_BYTES), count: readU48(row, at + 2 * NUMBER_BYTES) };
}

function keptAt(row: Uint8Array, place: number): Sequence {
  return readU48(row, HEAD_BYTES + place * NUMBER_BYTES);
}

/** The place of the first kept sequence that is not below `from`. */
function placeOf(row: Uint8Array, from: Sequence): number {
  let low = 0;
  let high = readU32(row, 0);
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (keptAt(row, middle) < from) low = middle + 1;
    else high = middle;
  }
  return low;
}
