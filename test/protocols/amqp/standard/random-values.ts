import type { Random } from '../../../../src/base/random.js';
import { FORMAT_CODES, type PlainType, type Value } from '../../../../src/protocols/amqp/standard/codec/values.js';

const TYPES = Object.keys(FORMAT_CODES) as PlainType[];
const SIMPLE_TYPES = TYPES.filter((type) => type !== 'list' && type !== 'map' && type !== 'array');
const BITS = { ubyte: 8, ushort: 16, uint: 32, char: 20, ulong: 64, byte: 8, short: 16, int: 32, long: 64, timestamp: 64 };
const BYTES = { uuid: 16, decimal32: 4, decimal64: 8, decimal128: 16 };
const LENGTHS = [0, 1, 2, 7, 254, 255, 256];

export function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[random.below(items.length)];
}

/** A value of any type, with a liking for the edges of its encodings. */
export function randomValue(random: Random, depth: number): Value {
  if (depth > 0 && random.below(12) === 0)
    return { type: 'described', value: randomValue(random, depth - 1), descriptor: randomValue(random, 0) };
  return valueOfType(random, pick(random, depth > 0 && random.below(2) === 0 ? ['list', 'map', 'array'] : SIMPLE_TYPES), depth);
}

function valueOfType(random: Random, type: PlainType, depth: number): Value {
  const some = <Item>(make: () => Item): Item[] => Array.from({ length: random.below(4) }, make);
  const edge = (): bigint => pick(random, [1n, -1n]) * 2n ** BigInt(random.below(65)) - BigInt(random.below(2));
  switch (type) {
    case 'null':
      return { type, value: null };
    case 'boolean':
      return { type, value: random.below(2) === 0 };
    case 'ubyte':
    case 'ushort':
    case 'uint':
    case 'char':
      return { type, value: Number(BigInt.asUintN(BITS[type], edge())) };
    case 'byte':
    case 'short':
    case 'int':
      return { type, value: Number(BigInt.asIntN(BITS[type], edge())) };
    case 'ulong':
      return { type, value: BigInt.asUintN(64, edge()) };
    case 'long':
    case 'timestamp':
      return { type, value: BigInt.asIntN(64, edge()) };
    case 'float':
    case 'double':
      return { type, value: pick(random, [0, -1.5, 2 ** 100, Number.NaN, Number.NEGATIVE_INFINITY]) };
    case 'binary':
      return { type, value: Buffer.alloc(pick(random, LENGTHS), random.below(256)) };
    case 'string':
    case 'symbol':
      return { type, value: pick(random, ['a', 'é', '%', '/', '\0']).repeat(pick(random, LENGTHS)) };
    case 'list':
      return { type, value: some(() => randomValue(random, depth - 1)) };
    case 'map':
      return { type, value: some(() => [randomValue(random, 0), randomValue(random, depth - 1)] as const) };
    case 'array': {
      const of = pick(random, depth > 1 ? TYPES : SIMPLE_TYPES);
      const descriptors = random.below(4) === 0 ? [randomValue(random, 0)] : [];
      return { type, value: some(() => valueOfType(random, of, depth - 1)), of, descriptors };
    }
    default:
      return { type, value: Buffer.alloc(BYTES[type], random.below(256)) };
  }
}
