import assert from 'node:assert/strict';
import { test } from 'node:test';
import rhea from 'rhea';
import { SeededRandom } from '../../../../src/base/random.js';
import { toComposite } from '../../../../src/protocols/amqp/standard/codec/composites.js';
import { DEPTH_MAX, Decoder } from '../../../../src/protocols/amqp/standard/codec/decoder.js';
import { Encoder } from '../../../../src/protocols/amqp/standard/codec/encoder.js';
import { decodeFrame } from '../../../../src/protocols/amqp/standard/codec/frames.js';
import { decodeSections } from '../../../../src/protocols/amqp/standard/codec/sections.js';
import { arrayValue, NULL, stringValue, TRUE, type Value } from '../../../../src/protocols/amqp/standard/codec/values.js';
import { WireViolation } from '../../../../src/wire/violation.js';
import { checkStandardFrame } from '../vectors/standard.js';
import { randomValue } from './random-values.js';

function bytesOf(hex: string): Buffer {
  return Buffer.from(hex.replaceAll(' ', ''), 'hex');
}

function decode(hex: string): Value {
  const decoder = new Decoder(bytesOf(hex));
  const value = decoder.readValue();
  assert.equal(decoder.remaining, 0);
  return value;
}

function encode(value: Value): Buffer {
  const encoder = new Encoder();
  encoder.value(value);
  return encoder.view();
}

test('amqp 1.0 codec: every encoding of the specification is read, and the shortest is written', () => {
  const cases: [Value, ...string[]][] = [
    [NULL, '40'],
    [TRUE, '41', '5601'],
    [{ type: 'boolean', value: false }, '42', '5600'],
    [{ type: 'ubyte', value: 255 }, '50ff'],
    [{ type: 'ushort', value: 65_535 }, '60ffff'],
    [{ type: 'uint', value: 0 }, '43', '5200', '7000000000'],
    [{ type: 'uint', value: 2 ** 32 - 1 }, '70ffffffff'],
    [{ type: 'ulong', value: 0n }, '44', '5300', '800000000000000000'],
    [{ type: 'ulong', value: 2n ** 64n - 1n }, '80ffffffffffffffff'],
    [{ type: 'byte', value: -128 }, '5180'],
    [{ type: 'short', value: -2 }, '61fffe'],
    [{ type: 'int', value: -1 }, '54ff', '71ffffffff'],
    [{ type: 'int', value: 128 }, '7100000080'],
    [{ type: 'long', value: -128n }, '5580', '81ffffffffffffff80'],
    [{ type: 'long', value: -(2n ** 63n) }, '818000000000000000'],
    [{ type: 'float', value: 1.5 }, '723fc00000'],
    [{ type: 'double', value: -0 }, '828000000000000000'],
    [{ type: 'char', value: 0x1f600 }, '730001f600'],
    [{ type: 'timestamp', value: 1_311_704_463_521n }, '830000013167adb8a1'],
    [{ type: 'decimal32', value: bytesOf('01020304') }, '7401020304'],
    [{ type: 'uuid', value: Buffer.alloc(16, 7) }, `98${'07'.repeat(16)}`],
    [{ type: 'binary', value: bytesOf('00ff') }, 'a002 00ff', 'b000000002 00ff'],
    [stringValue('é'), 'a102 c3a9', 'b100000002 c3a9'],
    [stringValue('a'.repeat(256)), `b100000100${'61'.repeat(256)}`],
    [{ type: 'symbol', value: 'a' }, 'a301 61', 'b300000001 61'],
    [{ type: 'list', value: [] }, '45', 'c00100', 'd0 00000004 00000000'],
    [{ type: 'map', value: [[TRUE, NULL]] }, 'c1 03 02 41 40', 'd1 00000006 00000002 41 40'],
    [arrayValue('null', [NULL, NULL, NULL]), 'e0 02 03 40', 'f0 00000005 00000003 40'],
    [arrayValue('boolean', [TRUE, TRUE]), 'e0 04 02 56 01 01', 'e0 02 02 41'],
    [arrayValue('uint', [{ type: 'uint', value: 0 }]), 'e0 06 01 70 00000000', 'e0 02 01 43', 'e0 03 01 52 00'],
    [arrayValue('list', [{ type: 'list', value: [] }]), 'e0 0a 01 d0 00000004 00000000', 'e0 02 01 45'],
    [{ type: 'array', value: [NULL], of: 'null', descriptors: [TRUE] }, 'e0 04 01 00 41 40'],
    [{ type: 'described', value: NULL, descriptor: { type: 'ulong', value: 1n } }, '00 5301 40'],
  ];
  for (const [value, ...encodings] of cases) {
    for (const hex of encodings) assert.deepEqual(decode(hex), value, hex);
    assert.deepEqual(encode(value), bytesOf(encodings[0]));
  }
});

test('amqp 1.0 codec: random values survive encoding, and can be skipped', () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 2000; round += 1) {
    const value = randomValue(random, 3);
    const bytes = encode(value);
    assert.deepEqual(new Decoder(bytes).readValue(), value);
    const decoder = new Decoder(bytes);
    decoder.skipValue();
    assert.equal(decoder.remaining, 0);
  }
});

test('amqp 1.0 codec: rhea reads what it has written after a pass through the codec', () => {
  const body = { text: 'é'.repeat(300), numbers: [1, -1, 2 ** 40, 0.5], nested: { at: new Date(5), bytes: Buffer.of(1), no: null } };
  const original = rhea.message.encode({ durable: true, subject: 's', application_properties: { a: 1 }, body });
  const encoder = new Encoder();
  for (const decoder = new Decoder(original); decoder.remaining > 0;) encoder.value(decoder.readValue());
  assert.deepEqual(rhea.message.decode(encoder.view()), rhea.message.decode(original));
  assert.ok(encoder.length < original.length);
});

test('amqp 1.0 codec: sizes, counts and depths that the input cannot back are refused', () => {
  const nestedNulls = `f0 00000305 00000100 e0 ${'02ff40'.repeat(256)}`;
  const malformed = ['', '01', '5602', 'a105 61', 'b0ffffffff', 'c0 05 01 40', 'c0 03 01 40 40', 'c0 01 05', 'c1 02 01 40', 'e0 02 01 ff'];
  const tooMany = ['f0 00000005 ffffffff 40', 'f0 00000005 00010000 41', nestedNulls, 'd0 00000004 ffffffff'];
  for (const hex of [...malformed, ...tooMany, `${'0040'.repeat(DEPTH_MAX + 1)}40`, '00'.repeat(100_000)]) {
    assert.throws(() => decode(hex), WireViolation, hex.slice(0, 40));
  }
  assert.equal(decode(`${'0040'.repeat(DEPTH_MAX)}40`).type, 'described');
});

test('amqp 1.0 codec: a composite may have a symbolic descriptor and further fields, but no wrong or missing ones', () => {
  const symbol = Buffer.from('amqp:detach:list').toString('hex');
  assert.deepEqual(toComposite(decode(`00 a310${symbol} c0 06 04 5207 41 40 41`)), { kind: 'detach', handle: 7, closed: true });
  assert.throws(() => toComposite(decode('005316 45')), /lacks the mandatory field handle/);
  assert.throws(() => toComposite(decode('005316 c0 03 01 54ff')), /handle of detach is not a valid uint/);
  assert.equal(toComposite(decode('005301 45')), undefined);
});

test('amqp 1.0 codec: a frame may have an extended header', () => {
  const bytes = bytesOf('00000010 03 00 0005 ffffffff 005317 45');
  assert.deepEqual(decodeFrame(bytes, 0, 16).performative, { kind: 'end' });
  bytes[4] = 1;
  assert.throws(() => decodeFrame(bytes, 0, 16), WireViolation);
});

test('amqp 1.0 codec: a frame of RabbitMQ decodes to its fields and encodes back', () => {
  checkStandardFrame({
    what: 'sasl-outcome',
    frame: 'sasl',
    channel: 0,
    fields: { code: ['ubyte', 0] },
    hex: '0000001102010000005344c00402500040',
  });
});

test('amqp 1.0 codec: sections come in any order, but a message has one body and no section twice', () => {
  const sections = decodeSections(bytesOf('005375 a001 78 005373 45 005370 45'));
  assert.deepEqual([sections.bodyFrom, sections.dataFrom, sections.bodyTo, sections.after], [0, 5, 6, [bytesOf('00537345')]]);
  assert.equal(decodeSections(bytesOf('005375 a000 005375 a000')).dataFrom, -1);
  for (const hex of [
    '005377 40 005377 40',
    '005375 a000 005376 45',
    '005375 a000 005373 45 005375 a000',
    '005373 45 005373 45',
    '005379 40',
  ]) {
    assert.throws(() => decodeSections(bytesOf(hex)), WireViolation, hex);
  }
});
