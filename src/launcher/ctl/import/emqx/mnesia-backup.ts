import { inputError } from '../input-files.js';
import { DEPTH_MAX, fieldsOf, type Term } from './terms.js';

/*
  Reads a backup of one Mnesia table, which is a disk_log of terms in Erlang's external term format:

    file => 01 02 03 04  state:u32  item...
    item => size:u32  "bWLA"  [MD5 of the size, if it is at least 65528]  131  term

  The terms are a header, the schema, rows {Table, Key, Field...}, and {Table, Key} for a row that was deleted during the backup.
*/

const FILE_MAGIC = 0x01020304;
const ITEM_MAGIC = 0x62574c41;
const LONG_ITEM_BYTES = 65_528;
const TERM_VERSION = 131;

/** The fields of a row, beginning with its key. */
export type Row = readonly (Term | undefined)[];

export function readTable(bytes: Buffer, where: string): Row[] {
  const rows = new Map<string, Row>();
  const file = new TermReader(bytes);
  try {
    if (file.unsigned(4) !== FILE_MAGIC) throw new RangeError('it is not a Mnesia backup');
    file.take(4);
    do {
      const size = file.unsigned(4);
      if (file.unsigned(4) !== ITEM_MAGIC) throw new RangeError('an item has no marker');
      if (size >= LONG_ITEM_BYTES) file.take(16);
      const item = new TermReader(file.take(size));
      if (item.unsigned(1) !== TERM_VERSION) throw new RangeError('an item is not an Erlang term');
      const [table, ...row] = fieldsOf(item.term(0));
      if (row.length === 0 || item.position !== size) throw new RangeError('an item is not a row');
      if (table === 'log_header' || table === 'schema') continue;
      if (row.length === 1) rows.delete(JSON.stringify(row[0]));
      else rows.set(JSON.stringify(row[0]), row);
    } while (file.position < bytes.length);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw inputError(where, `the table is damaged near byte ${file.position}: ${error.message}`, 'Export the data again');
  }
  return [...rows.values()];
}

const TAG = {
  float: 70,
  reference: 90,
  smallInteger: 97,
  integer: 98,
  latinAtom: 100,
  smallTuple: 104,
  largeTuple: 105,
  nil: 106,
  string: 107,
  list: 108,
  binary: 109,
  smallBig: 110,
  smallLatinAtom: 115,
  map: 116,
  atom: 118,
  smallAtom: 119,
} as const;

/** All methods throw a RangeError for malformed input. */
class TermReader {
  position = 0;
  readonly #bytes: Buffer;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  take(length: number): Buffer {
    if (length > this.#bytes.length - this.position) throw new RangeError('the data ends too early');
    this.position += length;
    return this.#bytes.subarray(this.position - length, this.position);
  }

  unsigned(length: number): number {
    return this.take(length).readUIntBE(0, length);
  }

  term(depth: number): Term {
    if (depth > DEPTH_MAX) throw new RangeError('terms are nested too deeply');
    const tag = this.unsigned(1);
    switch (tag) {
      case TAG.smallInteger:
        return this.unsigned(1);
      case TAG.integer:
        return this.take(4).readInt32BE();
      case TAG.float:
        return this.take(8).readDoubleBE();
      case TAG.smallBig: {
        const [length, sign] = this.take(2);
        return this.take(length).reduceRight((value, byte) => value * 256 + byte, 0) * (sign === 0 ? 1 : -1);
      }
      case TAG.latinAtom:
      case TAG.smallLatinAtom:
        return this.take(this.unsigned(tag === TAG.latinAtom ? 2 : 1)).toString('latin1');
      case TAG.atom:
      case TAG.smallAtom:
        return this.take(this.unsigned(tag === TAG.atom ? 2 : 1)).toString();
      case TAG.binary:
        return this.take(this.unsigned(4));
      case TAG.smallTuple:
      case TAG.largeTuple:
        return { tuple: this.#terms(this.unsigned(tag === TAG.largeTuple ? 4 : 1), depth) };
      case TAG.nil:
        return [];
      case TAG.string:
        return [...this.take(this.unsigned(2))];
      case TAG.list:
        return this.#terms(this.unsigned(4) + 1, depth).slice(0, -1); // The last term is the tail.
      case TAG.map:
        return this.#terms(2 * this.unsigned(4), depth); // No imported field is a map, so keys and values are simply listed.
      case TAG.reference: {
        // Since Erlang/OTP 28 a compiled regular expression contains a reference.
        const words = this.unsigned(2);
        return [this.term(depth + 1), this.take(4 + 4 * words)];
      }
      default:
        throw new RangeError(`the term type ${tag} is not supported`);
    }
  }

  #terms(count: number, depth: number): Term[] {
    const terms: Term[] = [];
    while (terms.length < count) terms.push(this.term(depth + 1));
    return terms;
  }
}
