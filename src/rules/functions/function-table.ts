import { nearest } from '../../base/nearest.js';
import { BadValue } from '../../base/values.js';
import { BIT_SEQUENCE_FUNCTIONS } from './bit-sequences.js';
import { COLLECTION_FUNCTIONS } from './collections.js';
import { ENCODING_FUNCTIONS } from './encodings.js';
import { MATHEMATICAL_FUNCTIONS } from './mathematics.js';
import { REGULAR_EXPRESSION_FUNCTIONS } from './regular-expressions.js';
import { SCHEMA_FUNCTIONS } from './schemas.js';
import type { Signature } from './signature.js';
import { STRING_FUNCTIONS } from './strings.js';
import { TIME_FUNCTIONS } from './times.js';
import { TYPE_FUNCTIONS } from './types.js';

const TABLES = [
  BIT_SEQUENCE_FUNCTIONS,
  COLLECTION_FUNCTIONS,
  ENCODING_FUNCTIONS,
  MATHEMATICAL_FUNCTIONS,
  REGULAR_EXPRESSION_FUNCTIONS,
  SCHEMA_FUNCTIONS,
  STRING_FUNCTIONS,
  TIME_FUNCTIONS,
  TYPE_FUNCTIONS,
];

export const FUNCTIONS: ReadonlyMap<string, readonly Signature[]> = new Map(
  TABLES.flatMap((table) => Object.entries(table)).map(([name, signatures]) => [name, [signatures].flat()]),
);

const LEFT_OUT = new Map([
  ['jq', 'use paths, FOREACH and the functions for maps and arrays'],
  ['avro_decode', 'use schema_decode() with a subject of the built-in registry'],
  ['avro_encode', 'use schema_encode() with a subject of the built-in registry'],
  ['schema_decode_tagged', "a path such as payload.x decodes a message with Confluent's prefix"],
  ['schema_encode_and_tag', 'use schema_encode() with a subject of the built-in registry'],
  ['getenv', 'a rule cannot read the environment of the server'],
]);

/** @throws BadValue if there is no such function, or if it takes another number of arguments. */
export function signatureOf(name: string, count: number): Signature {
  if (LEFT_OUT.has(name)) throw new BadValue(`${name}() is not supported; ${LEFT_OUT.get(name)}`);
  const signatures = FUNCTIONS.get(name);
  if (signatures === undefined) {
    const shown = name.slice(0, 64);
    const similar = nearest(shown, FUNCTIONS.keys());
    throw new BadValue(`there is no function ${shown}()${similar === null ? '' : `; did you mean ${similar}()?`}`);
  }
  const signature = signatures.find(({ countMin, countMax }) => count >= countMin && count <= countMax);
  if (signature !== undefined) return signature;
  const counts = signatures.map(countsOf).join(' or ');
  throw new BadValue(`${name}() takes ${counts} ${counts === '1' ? 'argument' : 'arguments'}, not ${count}`);
}

function countsOf({ countMin, countMax }: Signature): string {
  if (countMin === countMax) return String(countMin);
  return Number.isFinite(countMax) ? `${countMin} to ${countMax}` : `${countMin} or more`;
}
