import { REQUEST_DEPTH_MAX, REQUEST_VALUES_MAX } from '../../../src/base/bounded-json.js';
import type { Random } from '../../../src/base/random.js';

/* Deep, long and malformed input. No text is a URL or has a port, so none can make the broker connect to anything. */

/** The name of the stream, queue, subject and so on that exist. */
export const NAME = 'fuzz';
/** A source cannot have the name of a sink. */
export const SOURCE = 'pushed';

const SHORT_BYTES = 32 * 1024;
const QUICK_BYTES_MAX = 2 * 2 ** 20;
const ODD_TEXTS = ['', ' ', '\0', '\ud800', '__proto__', 'constructor', '#', '$share/', '%', '-1', '1e999', '(a*)*b', '{', 'é\n'];
const REPEATED = ['x', '9', ' ', '/', 'a/', '+/', '*', 'a.', '(', '[', '{', '"', '\\', ',', 'é', '\n'];
const ODD_JSON = [
  'null',
  'true',
  '-1',
  '0',
  '0.5',
  '1e999',
  '4294967296',
  '9007199254740991',
  '[]',
  '{}',
  '[null]',
  '{"toString":0}',
  '{"__proto__":{}}',
];

export class Inputs {
  readonly random: Random;
  readonly #isThorough: boolean;

  constructor(random: Random, isThorough: boolean) {
    this.#isThorough = isThorough;
    this.random = random;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.random.below(items.length)];
  }

  /** In a quick run, most long inputs are shortened. */
  size(bytesMax: number): number {
    if (this.#isThorough) return bytesMax;
    return this.random.below(24) === 0 ? Math.min(bytesMax, QUICK_BYTES_MAX) : SHORT_BYTES;
  }

  /** Lengths just below the usual limits get furthest. */
  text(lengthMax: number): string {
    if (this.random.below(3) === 0) return this.pick(ODD_TEXTS);
    const unit = this.pick(REPEATED);
    const length = Math.min(lengthMax, this.pick([240, 1000, 4000, 48_000, 65_000, lengthMax]));
    return `${unit.repeat((length - 1) / unit.length)}!`;
  }

  /** JSON for one field, which mostly passes the limits of the reader. */
  value(bytesMax: number): string {
    return this.pick([
      () => this.pick(ODD_JSON),
      () => JSON.stringify(this.text(bytesMax / 2)),
      () => this.nested(this.pick([30, REQUEST_DEPTH_MAX - 2])),
      () => this.wide(Math.min(bytesMax / 30, this.pick([100, REQUEST_VALUES_MAX - 100]))),
    ])();
  }

  nested(depth: number): string {
    return this.random.below(2) === 0 ? '['.repeat(depth) + ']'.repeat(depth) : `${'{"":'.repeat(depth)}0${'}'.repeat(depth)}`;
  }

  /** A list or an object with about this many values, of up to nine bytes each. */
  wide(values: number): string {
    const members = (count: number): string[] => Array.from({ length: Math.min(count, 100_000) }, (_, at) => `"${at.toString(36)}":0`);
    return this.pick([
      () => `[${'0,'.repeat(values)}0]`,
      () => `[${`"${NAME}",`.repeat(values)}""]`,
      () => `[${'{},'.repeat(values / 2)}{}]`,
      () => `{${members(values)}}`,
      () => `[{${members(values / 2).join('},{')}}]`,
    ])();
  }

  /** The bytes end early, perhaps with bytes that are neither UTF-8 nor a field of Protobuf. */
  broken(bytes: Uint8Array): Buffer {
    return Buffer.concat([bytes.subarray(0, this.random.below(bytes.length + 1)), Buffer.alloc(this.pick([0, 1, 20]), 0xff)]);
  }
}
