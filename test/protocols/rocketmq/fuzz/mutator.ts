import type { Random } from '../../../../src/base/random.js';
import type { Loose } from '../grpc-client.js';
import type { Fixture } from '../valid-requests.js';

const NUMBERS = [
  -(2 ** 63),
  -(2 ** 31),
  -2,
  -1,
  0,
  1,
  2,
  3,
  4,
  8,
  12,
  33,
  257,
  513,
  65_536,
  2 ** 31 - 1,
  2 ** 31,
  2 ** 32,
  2 ** 48,
  2 ** 53,
  2 ** 63,
  0.5,
];
const TEXTS = [
  '',
  ' ',
  '%',
  '|',
  '..',
  '*',
  'TBW102',
  '%RETRY%',
  '__proto__',
  'constructor',
  'true',
  'SQL92',
  'NaN',
  '\0',
  '\u0001\u0002',
  '价\ud800',
];
const STREAMS = ['mqtt', 'mqtt|retained', '__consumer_offsets', 'default%x'];
const OTHER_TYPES: readonly unknown[] = [null, true, [], {}, [null], [[]], { toString: 1 }];

/** Changes values and bytes at random. */
export class Mutator {
  readonly #random: Random;
  readonly #texts: readonly string[];

  constructor(random: Random, { topic, group }: Fixture) {
    this.#random = random;
    this.#texts = [...TEXTS, ...STREAMS, topic, group, `%RETRY%${group}`, `%DLQ%${group}`, `default%${topic}`];
  }

  oneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)];
  }

  /** A copy in which one part is changed. @param keepsTypes Protobuf cannot encode a value of another type. */
  value(value: Loose, keepsTypes: boolean): Loose {
    if (Buffer.isBuffer(value)) return this.bytes(value);
    if (typeof value !== 'object' || value === null) return this.#scalar(value, keepsTypes);
    if (Array.isArray(value))
      return this.oneIn(4) ? Array(this.pick([0, 2, 40])).fill(value[0]) : value.map((item) => this.value(item, keepsTypes));
    const names = Object.keys(value);
    const name = names.length === 0 || (!keepsTypes && this.oneIn(50)) ? 'ns' : this.pick(names);
    const { [name]: old, ...others } = value;
    if (this.oneIn(10)) return others;
    return { ...others, [name]: !keepsTypes && this.oneIn(10) ? this.pick(OTHER_TYPES) : this.value(old ?? '', keepsTypes) };
  }

  bytes(bytes: Buffer): Buffer {
    const at = this.#random.below(bytes.length + 1);
    if (at < bytes.length && this.oneIn(5)) return bytes.subarray(0, at);
    const inserted = Buffer.alloc(this.pick([1, 1, 1, 4, 9]), this.pick([0, 0x7f, 0xff, this.#random.below(256)]));
    return Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(this.oneIn(4) ? at : at + inserted.length)]);
  }

  #scalar(value: unknown, keepsTypes: boolean): unknown {
    if (typeof value === 'boolean') return !value;
    if (typeof value === 'number')
      return this.oneIn(4) ? value + this.pick([-48, -1, 1, 16, 48]) : this.pick(NUMBERS.filter((other) => other !== value));
    const text = String(value);
    if (this.oneIn(100)) return `${text}(`.repeat(Math.ceil(this.pick([200, 5000, 33_000]) / (text.length + 1)));
    if (!keepsTypes && this.oneIn(20)) return this.pick(NUMBERS);
    // Receipt handles, properties and filters have parts of their own.
    const parts = text.split(/([^\w-]+)/);
    if (parts.length === 1 || this.oneIn(4)) return this.pick(this.#texts.filter((other) => other !== value));
    parts[this.#random.below(parts.length)] = String(this.pick<unknown>(this.oneIn(2) ? NUMBERS : TEXTS));
    return parts.join('');
  }
}
