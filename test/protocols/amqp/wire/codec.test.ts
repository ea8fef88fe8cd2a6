import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../../src/base/random.js';
import { FieldWriter } from '../../../../src/protocols/amqp/wire/field-writer.js';
import { type FieldTable, type FieldValue, longField, textField } from '../../../../src/protocols/amqp/wire/fields.js';
import { METHODS } from '../../../../src/protocols/amqp/wire/method-table.js';
import { decodeMethod, idOf, type MethodName } from '../../../../src/protocols/amqp/wire/methods.js';
import { decodeProperties, encodeProperties, PropertiesView, writeWithHeaders } from '../../../../src/protocols/amqp/wire/properties.js';
import { decodeTable, encodeTable, fieldsEqual, TABLE_DEPTH_MAX } from '../../../../src/protocols/amqp/wire/tables.js';
import { clipText, decodeText, encodeText } from '../../../../src/protocols/amqp/wire/text.js';
import { WireViolation } from '../../../../src/wire/violation.js';
import { methodFrame, methodOf, request } from '../classic/frames.js';

/** As pika wrote them: all 14 properties, with headers of many types. */
const PROPERTIES = Buffer.from(
  'fffc106170706c69636174696f6e2f6a736f6e057574662d38000000a003696e744900000001036269676c0000010000000000036e656749fffffffb04746578745300' +
    '0000056bc3a47365037965737401046e6f6e6556046c69737441000000174900000001530000000161460000000701624900000002057461626c654600000008016b53' +
    '0000000176056279746573780000000200ff0364656344020000007d026174540000000065937d2505666c6f6174643ff8000000000000020703632d31077265706c69' +
    '6573053630303030036d2d31000000006553f1000d6f726465722e637265617465640567756573740473686f700178',
  'hex',
);

const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

test('amqp tables: each tag of RabbitMQ has its width and sign', () => {
  const cases: readonly [string, unknown][] = [
    ['t 01', true],
    ['b ff', -1],
    ['B ff', 255],
    ['s fffe', -2],
    ['u fffe', 65_534],
    ['I fffffffd', -3],
    ['i fffffffd', 4_294_967_293],
    ['l 7fffffffffffffff', 2n ** 63n - 1n],
    ['l 8000000000000000', -(2n ** 63n)],
    ['T ffffffffffffffff', 2n ** 64n - 1n],
    ['f 3fc00000', 1.5],
    ['d 8000000000000000', -0],
    ['D 02ffffff83', { scale: 2, digits: -125 }],
    ['x 0000000200ff', Buffer.of(0, 255)],
    ['V ', null],
  ];
  for (const [text, value] of cases) {
    const bytes = Buffer.concat([Buffer.from(`\x01k${text[0]}`), Buffer.from(text.slice(2), 'hex')]);
    assert.deepEqual(decodeTable(bytes), [['k', { type: text[0], value }]]);
    assert.equal(hexOf(encodeTable(decodeTable(bytes))), hexOf(bytes));
  }
});

test('amqp tables: odd booleans, NaNs, the tag L, repeated names and names that are not UTF-8 encode back', () => {
  for (const hex of ['016b7402', '016b667fa00001', '016b64fff0000000000001', '016b4c0000000000000007', '016b56016b7401', '03c3ff4156']) {
    assert.equal(hexOf(encodeTable(decodeTable(Buffer.from(hex, 'hex')))), hex);
  }
});

test('amqp tables: a decoded table does not refer to its input', () => {
  const bytes = encodeTable([['k', textField('value')]]);
  const table = decodeTable(bytes);
  bytes.fill(0);
  assert.deepEqual(table, [['k', textField('value')]]);
});

test('amqp tables: nesting beyond the limit is refused by both readers', () => {
  const nested = (depth: number): Buffer => {
    let value = Buffer.from('V');
    for (let level = 1; level < depth; level += 1)
      value = Buffer.concat([Buffer.of(0x41, 0, 0, value.length >> 8, value.length & 255), value]);
    return Buffer.concat([Buffer.of(0x20, 0, 0, 0, (value.length + 1) >> 8, (value.length + 1) & 255, 0), value]);
  };
  assert.equal(hexOf(encodeProperties(decodeProperties(nested(TABLE_DEPTH_MAX)))), hexOf(nested(TABLE_DEPTH_MAX)));
  new PropertiesView().read(nested(TABLE_DEPTH_MAX));
  assert.throws(() => decodeProperties(nested(TABLE_DEPTH_MAX + 1)), /nested too deeply/);
  assert.throws(() => new PropertiesView().read(nested(TABLE_DEPTH_MAX + 1)), /nested too deeply/);
});

test('amqp tables: integers of any width are equal, other types are not, and the order of fields does not count', () => {
  const table = (...fields: FieldTable): FieldValue => ({ type: 'F', value: fields });
  assert.ok(fieldsEqual({ type: 'b', value: 7 }, longField(7)));
  assert.ok(!fieldsEqual({ type: 'l', value: 2n ** 60n }, { type: 'l', value: 2n ** 60n + 1n }));
  assert.ok(!fieldsEqual(longField(7), { type: 'd', value: 7 }));
  assert.ok(!fieldsEqual(longField(7), textField('7')));
  assert.ok(!fieldsEqual(longField(7), undefined));
  assert.ok(fieldsEqual(table(['a', longField(1)], ['b', textField('x')]), table(['b', textField('x')], ['a', { type: 'I', value: 1 }])));
  assert.ok(!fieldsEqual(table(['a', longField(1)]), table(['a', longField(1)], ['b', longField(1)])));
});

test('amqp properties: those of a real client are decoded, and encode back', () => {
  const { headers, ...others } = decodeProperties(PROPERTIES);
  assert.deepEqual(others, {
    contentType: 'application/json',
    contentEncoding: 'utf-8',
    deliveryMode: 2,
    priority: 7,
    correlationId: 'c-1',
    replyTo: 'replies',
    expiration: '60000',
    messageId: 'm-1',
    timestamp: 1_700_000_000n,
    type: 'order.created',
    userId: 'guest',
    appId: 'shop',
    clusterId: 'x',
  });
  assert.deepEqual(headers?.[3], ['text', textField('käse')]);
  assert.equal(hexOf(encodeProperties({ headers, ...others })), hexOf(PROPERTIES));
});

test('amqp properties: the view shows what routing needs, and forgets the previous message', () => {
  const view = new PropertiesView();
  const flags = { hasHeaders: true, hasCopies: false, hasDelay: false };
  view.read(PROPERTIES);
  assert.deepEqual({ ...view }, { priority: 7, deliveryMode: 2, expiration: '60000', userId: 'guest', replyTo: 'replies', ...flags });
  view.read(encodeProperties({ headers: [['BCC', { type: 'F', value: [['x-delay', longField(1)]] }]] }));
  assert.deepEqual(
    { ...view },
    { priority: -1, deliveryMode: 0, expiration: null, userId: null, replyTo: null, ...flags, hasCopies: true },
  );
  view.read(encodeProperties({ headers: [['x-delay', longField(1)]] }));
  assert.deepEqual([view.hasCopies, view.hasDelay], [false, true]);
});

test('amqp properties: the view and the decoder agree on mutated bytes, and what they accept encodes back', () => {
  const random = new SeededRandom(1);
  const view = new PropertiesView();
  let accepted = 0;
  for (let round = 0; round < 4000; round += 1) {
    const bytes = Buffer.from(PROPERTIES);
    for (let left = random.below(3); left >= 0; left -= 1) bytes[random.below(bytes.length)] = random.below(256);
    try {
      view.read(bytes);
    } catch (error) {
      assert.ok(error instanceof WireViolation);
      assert.throws(() => decodeProperties(bytes), WireViolation);
      continue;
    }
    accepted += 1;
    assert.equal(hexOf(encodeProperties(decodeProperties(bytes))), hexOf(bytes));
  }
  assert.ok(accepted > 1000 && accepted < 3000, `${accepted} were accepted`);
});

test('amqp properties: added headers replace those of the same name, and leave the rest alone', () => {
  const added: FieldTable = [['big', longField(5)]];
  for (const properties of [decodeProperties(PROPERTIES), {}, { contentType: 'a', appId: 'b' }]) {
    const writer = new FieldWriter();
    writeWithHeaders(writer, encodeProperties(properties), added);
    const headers = [...(properties.headers ?? []).filter(([name]) => name !== 'big'), ...added];
    assert.deepEqual(decodeProperties(writer.written), { ...properties, headers });
  }
});

test('amqp text: any bytes encode back, and a long text is clipped between characters', () => {
  for (const hex of ['', 'c3a4', 'efbfbd', 'ff', 'c3a4c3', 'edb280', 'f09f9280', 'efbbbf41']) {
    assert.equal(hexOf(encodeText(decodeText(Buffer.from(hex, 'hex'), 0, hex.length / 2))), hex);
  }
  assert.equal(clipText('a'.repeat(255)), 'a'.repeat(255));
  assert.equal(clipText(`a${'ä'.repeat(200)}`), `a${'ä'.repeat(125)}...`);
  assert.throws(() => new FieldWriter().writeShortText('ä'.repeat(128)), WireViolation);
});

test('amqp methods: bits share an octet, from the lowest up', () => {
  const frame = request(1, 'queue.declare', {
    queue: 'q',
    durable: true,
    autoDelete: true,
    arguments: [['a', { type: 'V', value: null }]],
  });
  assert.equal(hexOf(frame), '010001000000100032000a000001710a00000003016156ce');
  assert.equal(hexOf(request(2, 'basic.nack', { deliveryTag: 2n ** 63n, requeue: true })), '0100020000000d003c0078800000000000000002ce');
});

test('amqp methods: each has an id of its own and decodes back, but not when it is cut short or too long', () => {
  const names = Object.keys(METHODS) as MethodName[];
  assert.equal(new Set(names.map(idOf)).size, names.length);
  for (const name of names) {
    const frame = methodFrame(1, methodOf(name));
    assert.deepEqual(decodeMethod(frame, 7, frame.length - 1), methodOf(name));
    assert.throws(() => decodeMethod(frame, 7, frame.length - 2), WireViolation);
    assert.throws(() => decodeMethod(frame, 7, frame.length), WireViolation);
  }
});
