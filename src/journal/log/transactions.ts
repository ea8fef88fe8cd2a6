import type { BatchView } from '../batch/batch-view.js';
import type { AbortedTransaction, Offset, OpenTransaction, PartitionKey, PartitionTransactions, StateTable } from '../ports.js';
import { readU48, writeU48 } from './entry.js';

/*
  Transactions of producers in a partition (KIP-98). Their rows ride in the commits that have their records and markers:

    transaction    partition key . producer id             -> epoch u16 | offset of its first record, and one more, u48; 0: none yet | noted u8
    aborted        partition key . offset of the marker    -> producer id f64 | offset of its first record u48
*/
const OPEN_TABLE = 'transaction';
const ABORTED_TABLE = 'aborted';
const OPEN_BYTES = 9;
const ABORTED_BYTES = 14;

/** What a partition needs of its group. */
interface Tables {
  table(name: string): StateTable;
  isSaved(table: string, key: string): boolean;
}

export class Transactions implements PartitionTransactions {
  readonly open: Map<number, OpenTransaction> = new Map();
  readonly #key: PartitionKey;
  readonly #tables: Tables;
  /** By the offsets of their markers, rising. */
  #aborted: AbortedTransaction[] = [];
  /** The same by producer id. */
  readonly #abortedOf = new Map<number, AbortedTransaction[]>();

  constructor(key: PartitionKey, tables: Tables) {
    this.#key = key;
    this.#tables = tables;
  }

  /** Where the first of those begins that are not over; infinite if there is none. */
  get firstOpen(): Offset {
    let lowest = Number.POSITIVE_INFINITY;
    for (const { first } of this.open.values()) if (first >= 0 && first < lowest) lowest = first;
    return lowest;
  }

  begin(producerId: number, epoch: number): void {
    this.#setOpen(producerId, { epoch, first: -1, isNoted: false });
  }

  wrote(producerId: number, offset: Offset, isNoted: boolean): void {
    const known = this.open.get(producerId);
    if (known === undefined) return;
    // Offsets of a lost commit may be given again after a start.
    const first = known.first < 0 ? offset : Math.min(known.first, offset);
    if (first !== known.first || (isNoted && !known.isNoted))
      this.#setOpen(producerId, { epoch: known.epoch, first, isNoted: known.isNoted || isNoted });
  }

  end(producerId: number, marker: Offset, isCommitted: boolean): void {
    const known = this.open.get(producerId);
    this.open.delete(producerId);
    this.#tables.table(OPEN_TABLE).delete(`${this.#key}.${producerId}`);
    if (known === undefined || known.first < 0 || isCommitted) return;
    const { first } = known;
    this.#addAborted({ producerId, first, last: marker });
    const value = new Uint8Array(ABORTED_BYTES);
    new DataView(value.buffer).setFloat64(0, producerId);
    writeU48(value, 8, first);
    this.#tables.table(ABORTED_TABLE).put(`${this.#key}.${marker}`, value);
  }

  abortedIn(from: Offset, to: Offset): readonly AbortedTransaction[] {
    const found = this.#aborted.filter(({ first, last }) => last >= from && first < to);
    return found.sort((a, b) => a.first - b.first);
  }

  isAborted({ isTransactional, producerId, baseOffset }: BatchView): boolean {
    if (!isTransactional) return false;
    // The transactions of one producer do not overlap: only the first that ends at or after the batch can contain it.
    const own = this.#abortedOf.get(producerId);
    if (own === undefined) return false;
    let low = 0;
    let high = own.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (own[middle].last >= baseOffset) high = middle;
      else low = middle + 1;
    }
    return low < own.length && own[low].first <= baseOffset;
  }

  /** Forgets the aborted transactions that end at these markers. Compaction has removed all their records. */
  forgetAborts(markers: ReadonlySet<Offset>): void {
    this.#forget((last) => markers.has(last));
  }

  /** Whether no aborted transaction is known to end at the marker, not even after a crash. */
  isForgotten(marker: Offset): boolean {
    const key = `${this.#key}.${marker}`;
    return this.#tables.table(ABORTED_TABLE).get(key) === undefined && this.#tables.isSaved(ABORTED_TABLE, key);
  }

  /** Records before `offset` are gone: nobody asks about them any more. */
  forgetBelow(offset: Offset): void {
    this.#forget((last) => last < offset);
  }

  forgetAll(): void {
    this.forgetBelow(Number.POSITIVE_INFINITY);
    for (const producerId of this.open.keys()) this.#tables.table(OPEN_TABLE).delete(`${this.#key}.${producerId}`);
    this.open.clear();
  }

  /** Empties the memory and leaves the tables alone. */
  clear(): void {
    this.open.clear();
    this.#aborted = [];
    this.#abortedOf.clear();
  }

  restoreOpen(producerId: number, value: Uint8Array): void {
    this.open.set(producerId, { epoch: (value[0] << 8) | value[1], first: readU48(value, 2) - 1, isNoted: value[8] === 1 });
  }

  /** In the order of their markers. */
  restoreAborted(marker: Offset, value: Uint8Array): void {
    const producerId = new DataView(value.buffer, value.byteOffset).getFloat64(0);
    this.#addAborted({ producerId, first: readU48(value, 8), last: marker });
  }

  #addAborted(transaction: AbortedTransaction): void {
    this.#aborted.push(transaction);
    const own = this.#abortedOf.get(transaction.producerId);
    if (own === undefined) this.#abortedOf.set(transaction.producerId, [transaction]);
    else own.push(transaction);
  }

  #forget(isMeant: (marker: Offset) => boolean): void {
    const all = this.#aborted;
    if (!all.some(({ last }) => isMeant(last))) return;
    this.#aborted = [];
    this.#abortedOf.clear();
    for (const transaction of all) {
      if (isMeant(transaction.last)) this.#tables.table(ABORTED_TABLE).delete(`${this.#key}.${transaction.last}`);
      else this.#addAborted(transaction);
    }
  }

  #setOpen(producerId: number, transaction: OpenTransaction): void {
    this.open.set(producerId, transaction);
    const value = new Uint8Array(OPEN_BYTES);
    value[0] = transaction.epoch >> 8;
    value[1] = transaction.epoch;
    writeU48(value, 2, transaction.first + 1);
    value[8] = Number(transaction.isNoted);
    this.#tables.table(OPEN_TABLE).put(`${this.#key}.${producerId}`, value);
  }
}

/** The start: what a group's tables have. */
export function restoreTransactions(tables: Tables, of: (key: PartitionKey) => Transactions): void {
  const each = (name: string, restore: (transactions: Transactions, number: number, value: Uint8Array) => void): void => {
    const rows = Array.from(tables.table(name).entries(), ([key, value]) => [key.split('.').map(Number), value] as const);
    for (const [[partition, number], value] of rows.sort(([a], [b]) => a[1] - b[1])) restore(of(partition), number, value);
  };
  each(OPEN_TABLE, (transactions, producerId, value) => transactions.restoreOpen(producerId, value));
  each(ABORTED_TABLE, (transactions, marker, value) => transactions.restoreAborted(marker, value));
}
