import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { jsonOf, parseJson } from '../../../src/base/exact-json.js';
import { SeededRandom } from '../../../src/base/random.js';
import { BadValue, type Fields } from '../../../src/base/values.js';
import { compileRule } from '../../../src/rules/compile.js';
import { decodeSparkplug, encodeSparkplug } from '../../../src/schemas/sparkplug/sparkplug.js';
import { environmentOf, memoryOf, recordOf } from '../../rules/records.js';
import { TEST_SEED } from '../../seed.js';
import { BIRTH, DATA, DATA_SET, VALUES } from './samples.js';

const BIRTH_TOPIC = 'spBv1.0/plant/NBIRTH/edge';
const DATA_TOPIC = 'spBv1.0/plant/NDATA/edge';

const payloadOf = (metric: Fields): Uint8Array => encodeSparkplug({ metrics: [metric] });

test('sparkplug: data gets names and signs from a birth that the rule does not select', () => {
  for (const from of ['"spBv1.0/+/NDATA/#"', `"#" WHERE topic = '${DATA_TOPIC}'`]) {
    const rule = compileRule(`FOREACH spb_decode(payload).metrics DO item.name AS name, item.value AS value FROM ${from}`);
    const environment = environmentOf();
    assert.deepEqual(rule.run(recordOf(BIRTH, { topic: BIRTH_TOPIC }), environment), []);
    const expected = VALUES.map((value, place) => ({ name: String.fromCharCode(97 + place), value }));
    assert.deepEqual(rule.run(recordOf(DATA, { topic: DATA_TOPIC }), environment), expected);
    assert.throws(() => rule.run(recordOf(DATA, { topic: DATA_TOPIC }), environmentOf()), /alias 1 is unknown, because no birth/);
  }
});

test('sparkplug: a rule reads the births that belong to its filters', () => {
  const added = (filter: string): string[] => compileRule(`SELECT sparkplug_decode(payload) FROM "${filter}"`).input.filters.slice(1);
  assert.deepEqual(added('spBv1.0/plant/DDATA/#'), ['spBv1.0/plant/DBIRTH/+/+']);
  assert.deepEqual(added('+/+/NDATA/edge'), ['spBv1.0/+/NBIRTH/edge']);
  assert.deepEqual([added('spBv1.0/#'), added('other/a/NDATA/b')], [[], []]);
});

test('sparkplug: a new birth replaces the aliases of its own node, and a broken one removes them', () => {
  const memory = memoryOf();
  const decode = (topic: string, bytes: Uint8Array): string => jsonOf(decodeSparkplug(topic, bytes, memory));
  const data = payloadOf({ alias: 1, int_value: 2 ** 32 - 12 });
  decode(BIRTH_TOPIC, BIRTH);
  decode('spBv1.0/plant/DBIRTH/edge/pump', payloadOf({ name: 'flow', alias: 1, datatype: 7 }));
  assert.match(decode(DATA_TOPIC, data), /"name":"a".*"value":-12/);
  assert.match(decode('spBv1.0/plant/DDATA/edge/pump', data), /"name":"flow".*"value":4294967284/);
  assert.throws(() => decode(DATA_TOPIC, payloadOf({ alias: 1, int_value: 300 })), /300 does not fit/);
  decode(BIRTH_TOPIC, payloadOf({ name: 'motor', alias: 2, datatype: 19, template_value: { metrics: [{ name: 'turns', datatype: 3 }] } }));
  assert.throws(() => decode(DATA_TOPIC, data), /the last birth does not declare it/);
  assert.match(decode(DATA_TOPIC, payloadOf({ alias: 2, template_value: { metrics: [{ name: 'turns', int_value: -4 }] } })), /"value":-4/);
  assert.throws(() => decode(BIRTH_TOPIC, Buffer.from('{}')), /looks like JSON/);
  assert.throws(() => decode(DATA_TOPIC, data), /no birth/);
});

test("sparkplug: a decoded payload encodes to pysparkplug's bytes, also after a trip through JSON", () => {
  for (const sample of [BIRTH, DATA, DATA_SET]) {
    const decoded = decodeSparkplug(null, sample, memoryOf());
    for (const value of [decoded, parseJson(jsonOf(decoded))]) assert.deepEqual(Buffer.from(encodeSparkplug(value)), sample);
  }
  assert.match(jsonOf(decodeSparkplug(null, DATA_SET, memoryOf())), /"int_value":-5.*"int_value":-1},{"int_value":4294967295/);
});

test('sparkplug: the encoder refuses what it would change or drop', () => {
  const metrics: readonly Fields[] = [
    { datatype: 1, int_value: 200 },
    { datatype: 7, int_value: -1 },
    { int_value: 1.5 },
    { long_value: 2n ** 64n },
    { alias: -1 },
    { float_value: 0.123456789012 },
    { value: 1 },
    { intValue: 1 },
    { int_value: 1, long_value: 1 },
  ];
  for (const metric of metrics) assert.throws(() => payloadOf(metric), BadValue, jsonOf(metric));
});

test(`sparkplug: damaged and deep payloads are decoded or refused (TEST_SEED=${TEST_SEED})`, () => {
  const random = new SeededRandom(TEST_SEED);
  const memory = memoryOf();
  for (let run = 0; run < Number(process.env.FUZZED_PAYLOADS ?? 500); run += 1) {
    const bytes = Buffer.from([BIRTH, DATA, DATA_SET][run % 3]);
    for (let count = random.below(3); count >= 0; count -= 1) bytes[random.below(bytes.length)] = random.below(256);
    try {
      encodeSparkplug(decodeSparkplug(run % 3 === 0 ? BIRTH_TOPIC : DATA_TOPIC, bytes, memory));
    } catch (error) {
      assert.ok(error instanceof BadValue, `${bytes.toString('hex')}: ${error}`);
    }
  }
  const writer = new BinaryWriter();
  for (let level = 0; level < 100; level += 1) writer.tag(level % 2 === 0 ? 2 : 18, WireType.LengthDelimited).fork();
  for (let level = 0; level < 100; level += 1) writer.join();
  assert.throws(() => decodeSparkplug(null, writer.finish(), memory), /nested more than 32/);
});
