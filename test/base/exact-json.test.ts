import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { jsonOf, parseJson } from '../../src/base/exact-json.js';
import { BadValue, ExactNumber, type Value } from '../../src/base/values.js';
import { TEST_SEED } from '../seed.js';

const RUNS = { seed: TEST_SEED, numRuns: Number(process.env.JSON_RUNS ?? 300) };

test('exact JSON: a number is a double only if that loses no digit', () => {
  for (const text of ['9007199254740991', '0.30000000000000004', '0.10000000000000001', '1.500000000000000000000', '1E300', '0e999']) {
    assert.equal(parseJson(text), Number(text));
  }
  for (const text of ['9007199254740992', '-9223372036854775808', '18446744073709551615']) assert.equal(parseJson(text), BigInt(text));
  for (const text of ['0.12345678901234567890', '9007199254740993.0', '1e400', '-1e-400', '4e-324']) {
    assert.deepEqual(parseJson(`[${text},"${text}"]`), [new ExactNumber(text), text]);
    assert.equal(jsonOf(parseJson(text)), text);
  }
});

test('exact JSON: any value comes back unchanged, with or without a wide integer beside it', async () => {
  await fc.assert(
    fc.property(fc.json(), fc.bigInt(), (json, integer) => {
      assert.equal(jsonOf(parseJson(Buffer.from(json))), json);
      assert.equal(jsonOf(parseJson(`[${json},${integer}]`)), `[${json},${integer}]`);
    }),
    RUNS,
  );
  await fc.assert(
    fc.property(fc.double({ min: -1e15, max: 1e15, noNaN: true }), (double) => parseJson(double.toPrecision(17)) === double),
    RUNS,
  );
});

test('exact JSON: __proto__ is data and the last duplicate counts, whatever numbers the payload has', () => {
  for (const number of ['1', '12345678901234567890']) {
    const value = parseJson(`{"__proto__":{"a":${number}},"b":${number},"b":"x\\\\","toJSON":${number}}`);
    assert.equal(Object.getPrototypeOf(value), Object.prototype);
    assert.equal(jsonOf(value), `{"__proto__":{"a":${number}},"b":"x\\\\","toJSON":${number}}`);
  }
});

test('exact JSON: a byte order mark is skipped, and other faults are named', () => {
  assert.deepEqual([parseJson('\ufeff[1]'), parseJson(Buffer.from('\ufeff[1]'))], [[1], [1]]);
  const cases: readonly (readonly [string | Uint8Array, RegExp])[] = [
    [Buffer.from('\ufeff{}', 'utf16le'), /not UTF-8/],
    [Buffer.from('{}', 'utf16le'), /not UTF-8/],
    [Buffer.from('{}', 'utf16le').swap16(), /not UTF-8/],
    [Buffer.from('"süß"', 'latin1'), /not UTF-8/],
    ['', /empty/],
    ['{12345678901234567890:1}', /not JSON/],
    ['012345678901234567890', /not JSON/],
    ['['.repeat(129) + ']'.repeat(129), /more than 128 levels/],
    ['9'.repeat(100_000), /more than 1000 digits/],
    [`[${'0,'.repeat(500_000)}0]`, /more than 500000 values/],
  ];
  for (const [json, message] of cases)
    assert.throws(
      () => parseJson(json),
      (error) => error instanceof BadValue && message.test(error.message),
    );
});

test('exact JSON: writing leaves out missing fields, and refuses what JSON cannot hold', () => {
  assert.equal(jsonOf({ a: undefined, b: [undefined], c: Buffer.from('hi') }), '{"b":[null],"c":"aGk="}');
  assert.throws(() => jsonOf([Number.NaN]), BadValue);
  assert.throws(() => jsonOf(Array.from({ length: 50_000 }).reduce<Value>((inner) => [inner], 0)), BadValue);
});
