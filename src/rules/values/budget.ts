import { JSON_DEPTH_MAX } from '../../base/exact-json.js';
import { BadValue, ExactNumber, isFields, type Value } from '../../base/values.js';

/** What things cost. A unit stands for one byte of memory or a few nanoseconds. */
export const COST = {
  /** An item of an array, or a node of an expression. */
  item: 16,
  call: 64,
  /** A field of a map that is listed or copied. */
  field: 64,
  /** A character that is parsed or handled on its own. */
  character: 8,
  /** A conversion of a number or a date, or a hash. */
  conversion: 400,
  /** Setting up a compressor, or raising an error. */
  setup: 8000,
} as const;

const DEPTH_MAX = JSON_DEPTH_MAX + 32;
/** The longest double in JSON. */
const NUMBER_BYTES = 24;
const ESCAPED = /[^ !#-[\]-\x7f]/;

/** Limits the work for one record. It counts steps and not time, so a record passes or fails alike in every run. */
export class Budget {
  readonly #units: number;
  #left: number;

  constructor(units: number) {
    this.#units = units;
    this.#left = units;
  }

  get spent(): number {
    return this.#units - this.#left;
  }

  get left(): number {
    return this.#left;
  }

  /** Call it before the work is done. @throws BadValue. */
  spend(units: number): void {
    this.#left -= units;
    if (this.#left < 0) throw new BadValue('the rule needs more work or memory than one message may take');
  }

  /** Pays for reading or making the top level of a value. */
  spendOn(value: Value): void {
    if (typeof value === 'string') this.spend(value.length);
    else if (typeof value === 'bigint' || value instanceof ExactNumber) this.spend(COST.conversion + digitsOf(value) * COST.item);
    else if (Array.isArray(value)) this.spend(value.length * COST.item);
    else if (value instanceof Uint8Array) this.spend(value.length);
  }

  /** Pays for a whole value, and for a shared part each time it occurs. @returns an upper bound of its bytes as JSON. */
  weigh(value: Value, depth = 0): number {
    if (typeof value === 'string') return this.#weighText(value);
    this.spend(COST.item);
    if (typeof value === 'number') return (value & 0xffff) === value ? 5 : NUMBER_BYTES + 1;
    if (typeof value === 'boolean' || value === null || value === undefined) return 5;
    if (depth > DEPTH_MAX) throw new BadValue(`a value is nested more than ${DEPTH_MAX} levels deep`);
    let bytes = 2;
    if (isFields(value)) {
      for (const name in value) bytes += this.#weighText(name) + this.weigh(value[name], depth + 1) + 2;
      return bytes;
    }
    this.spendOn(value);
    if (value instanceof Uint8Array) return Math.ceil(value.length / 3) * 4 + 2;
    if (typeof value === 'bigint' || value instanceof ExactNumber) return digitsOf(value);
    for (const item of value) bytes += this.weigh(item, depth + 1) + 1;
    return bytes;
  }

  #weighText(text: string): number {
    this.spend(COST.item + text.length);
    if (!ESCAPED.test(text)) return text.length + 2;
    const bytes = Buffer.byteLength(JSON.stringify(text));
    this.spend(bytes);
    return bytes;
  }
}

function digitsOf(number: bigint | ExactNumber): number {
  return (typeof number === 'bigint' ? String(number) : number.text).length;
}
