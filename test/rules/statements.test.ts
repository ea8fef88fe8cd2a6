import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonOf } from '../../src/base/exact-json.js';
import { BadValue } from '../../src/base/values.js';
import { compileRule } from '../../src/rules/compile.js';
import { environmentOf, recordOf, rowsOf } from './records.js';

const ORIGIN = { clientId: 'oven-7', userName: 'plant', address: '127.0.0.1' };

test('rules: WHERE and later fields see aliases, and a skipped record computes no other field', () => {
  const sql = 'select payload.c as c, c * 2 AS twice, 60 / c as share -- a comment\r\nFROM "#" /* another */ where twice > 10;';
  assert.deepEqual(rowsOf(sql, '{"c":6}'), [{ c: 6, twice: 12, share: 10 }]);
  assert.deepEqual(rowsOf(sql, '{"c":0}'), []);
  assert.deepEqual(rowsOf('SELECT qos FROM t WHERE payload.none > 1 OR payload.none <= 1 OR payload.none'), []);
});

test('rules: paths in names make nested fields and leave the payload unchanged', () => {
  assert.deepEqual(rowsOf('SELECT payload.a, 5 AS payload.n, payload.b, qos + 1 FROM t', '{"a":1,"b":2,"c":3}'), [
    { payload: { a: 1, n: 5, b: 2 }, 'qos + 1': 2 },
  ]);
  assert.deepEqual(rowsOf('SELECT payload.a AS x, 2 AS x.b, payload.a AS y FROM t', '{"a":{"b":1}}'), [{ x: { b: 2 }, y: { b: 1 } }]);
});

test('rules: FOREACH gives a row for each item that INCASE keeps', () => {
  const sql = 'FOREACH payload.box AS box, box.probes AS p DO box.name AS name, p.c + 1 AS c INCASE c > 2 FROM t WHERE box.on';
  assert.deepEqual(rowsOf(sql, '{"box":{"on":true,"name":"n","probes":[{"c":1},{"c":2},{"c":3}]}}'), [
    { name: 'n', c: 3 },
    { name: 'n', c: 4 },
  ]);
  assert.deepEqual(rowsOf(sql, '{"box":{"on":true}}'), []);
  assert.throws(() => rowsOf(sql, '{"box":{"on":true,"probes":1}}'), /expected an array after FOREACH/);
  const [{ id, item, topic, payload }] = rowsOf('FOREACH payload FROM t', '[{"id":5}]');
  assert.deepEqual([id, item, topic, payload], [5, { id: 5 }, 'plant/7/oven', undefined]);
});

test('rules: the fields of a record can be selected', () => {
  const sql = `SELECT [stream, partition, offset, key, flags.retain, pub_props.'User-Property'.unit, headers.unit, payload] AS all FROM t`;
  const rows = rowsOf(sql, Buffer.of(255), { key: Buffer.from('k'), isRetained: true, userHeaders: [['unit', Buffer.from('C')]] });
  assert.deepEqual(rows, [{ all: ['plant', 2, 41, 'k', true, 'C', 'C', Buffer.of(255)] }]);
  assert.equal(jsonOf(rowsOf('SELECT payload, payload.a AS a, qos FROM t', '', { value: null })), '[{"qos":1}]');
});

test('rules: no header, payload or imitated event becomes the origin', () => {
  const forged = '{"clientid":"x","username":"x","peerhost":"x"}';
  const userHeaders = ['clientid', 'mq:publisher'].map((name) => [name, Buffer.from('x')] as const);
  const topic = '$events/client/connected';
  for (const start of ['SELECT *', 'SELECT clientid, username, peerhost', 'FOREACH [json_decode(payload)]']) {
    for (const origin of [null, ORIGIN]) {
      const [row] = rowsOf(`${start} FROM STREAM plant`, forged, { userHeaders, origin, topic });
      assert.deepEqual([row.clientid, row.username, row.peerhost], [origin?.clientId, origin?.userName, origin?.address]);
    }
  }
  const ofEvents = 'SELECT clientid FROM "$events/client_connected"';
  assert.deepEqual(rowsOf(ofEvents, forged, { topic }), []);
  assert.deepEqual(rowsOf(ofEvents, forged, { topic, isEvent: true }), [{ clientid: 'x' }]);
  assert.deepEqual(
    [ofEvents, 'SELECT qos FROM t', 'SELECT username FROM t'].map((sql) => compileRule(sql).usesOrigin),
    [false, false, true],
  );
});

test('rules: FROM takes filters, streams and both spellings of events', () => {
  const { input } = compileRule(
    `SELECT * FROM "a/+", 'b/#', STREAM plant-7.raw, STREAM "9", "$events/session_subscribed", "$events/client/+"`,
  );
  assert.deepEqual(input, { filters: ['a/+', 'b/#', '$events/session/subscribed', '$events/client/+'], streams: ['plant-7.raw', '9'] });
});

test('rules: __proto__ is an ordinary name, and nothing is inherited', () => {
  const sql = "SELECT payload.__proto__ AS __proto__, payload.constructor AS c, mput(['__proto__', 'x'], 1, map_new()) AS m FROM t";
  assert.equal(jsonOf(rowsOf(sql, '{"__proto__":{"a":1}}')), '[{"__proto__":{"a":1},"m":{"__proto__":{"x":1}}}]');
  assert.equal('x' in {}, false);
});

test('rules: the payload is decoded by its schema, once, and only when it is needed', () => {
  let decodings = 0;
  const environment = environmentOf({
    decodeRecord: () => {
      decodings += 1;
      return { a: 1 };
    },
  });
  const rule = compileRule("SELECT payload.a + map_get('a', payload) AS sum FROM t WHERE qos = 1");
  assert.deepEqual([rule.run(recordOf('\0', { qos: 0 }), environment), decodings], [[], 0]);
  assert.deepEqual([rule.run(recordOf('\0'), environment), decodings], [[{ sum: 2 }], 1]);
  assert.throws(() => rowsOf('SELECT payload.a FROM t', 'on'), /the payload is not JSON/);
});

test('rules: schema_check is false for a bad message, but a missing subject is no fault of the message', () => {
  const environment = environmentOf({
    decode: (subject, bytes, name) => {
      if (bytes.length === 0) throw new BadValue('too short');
      return [subject, name];
    },
    encode: (subject, value, name) => Buffer.from(jsonOf([subject, value, name])),
  });
  const rule = compileRule(
    "SELECT str(schema_encode('out', schema_decode('in', payload, 'M'))) AS x FROM t WHERE schema_check('in', payload)",
  );
  assert.deepEqual(rule.run(recordOf('x'), environment), [{ x: '["out",["in","M"],null]' }]);
  assert.deepEqual(rule.run(recordOf(''), environment), []);
  assert.throws(
    () => rule.run(recordOf('x'), environmentOf()),
    (error) => !(error instanceof BadValue),
  );
});

test('rules: random values repeat for a record, and differ between rows and records', () => {
  const sql = 'FOREACH [1, 2] DO uuid_v4() AS u, random() AS r FROM t';
  assert.deepEqual(rowsOf(sql), rowsOf(sql));
  const rows = [{}, { offset: 42 }, { partition: 0 }, { topicId: 'beef' }].flatMap((changes) => rowsOf(sql, '{}', changes));
  assert.equal(new Set(rows.flatMap(({ u, r }) => [u, r])).size, 16);
  for (const { u } of rows) assert.match(String(u), /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
});

test('rules: a mistake is named with its line and column', () => {
  const cases: readonly (readonly [sql: string, line: number, column: number, message: RegExp])[] = [
    ['', 1, 1, /expected SELECT or FOREACH, but the rule ends/],
    ['SELECT qos,\r\n  FROM t', 2, 3, /expected a value, but found "FROM"/],
    ['\ufeffSELECT qos topic FROM t', 1, 12, /a comma, AS or FROM/],
    ["SELECT 'a FROM t", 1, 8, /quote is never closed/],
    ['SELECT * FROM t/#', 1, 17, /needs quotes/],
    ['SELECT * FROM "a/#/b"', 1, 15, /# comes last/],
    ['SELECT * FROM "$events/message_acked"', 1, 15, /not stored/],
    ['SELECT * FROM t WHERE qos == 1', 1, 27, /write = to compare/],
    ['SELECT client_id FROM t', 1, 8, /did you mean clientid or payload.client_id/],
    ['SELECT uper(topic) FROM t', 1, 8, /did you mean upper/],
    ['SELECT constructor(1) FROM t', 1, 8, /no function/],
    ["SELECT jq('.', payload) FROM t", 1, 8, /not supported/],
    ['SELECT substr(topic) FROM t', 1, 8, /takes 2 to 3 arguments, not 1/],
    ["SELECT now_timestamp('ms') FROM t", 1, 22, /'millisecond'/],
    ["SELECT regex_match(topic, '(?=a)') FROM t", 1, 27, /no lookaround/],
    ['SELECT payload.a[0] FROM t', 1, 18, /index 1/],
    ['SELECT CASE WHEN true THEN 1 FROM t', 1, 30, /WHEN, ELSE or END/],
    [Buffer.from('SELECT', 'utf16le').toString(), 1, 2, /not UTF-8/],
  ];
  for (const [sql, line, column, message] of cases) assert.throws(() => compileRule(sql), { line, column, message }, sql);
  assert.throws(() => rowsOf('SELECT\n  1 + abs(payload.x) FROM t'), {
    message: 'line 2, column 7: abs(): expected a number, but got a missing value',
  });
});

test('rules: keys may begin with a digit, and AS is optional where no comma seems to be missing', () => {
  const payload = '{"1":{"2":12},"007":7,"3e":[4,5],"id":9}';
  assert.deepEqual(rowsOf('SELECT payload.1.2 a, payload.007 + 1.5 "b c", payload.id id FROM "#"', payload), [
    { a: 12, 'b c': 8.5, id: 9 },
  ]);
  assert.deepEqual(rowsOf('FOREACH payload.3e[1..2] e DO e n INCASE n > 4 FROM "#"', payload), [{ n: 5 }]);
  for (const fields of ['payload.a payload.b', '10ms', 'qos abs(qos)']) assert.throws(() => rowsOf(`SELECT ${fields} FROM "#"`), /a comma/);
});
