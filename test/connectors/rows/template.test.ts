import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BadValue } from '../../../src/base/values.js';
import type { Row } from '../../../src/connectors/ports.js';
import { UNPARSED } from '../../../src/connectors/rows/row.js';
import { compileTemplate } from '../../../src/connectors/rows/template.js';
import { rowOf } from '../databases/driven-writer.js';

const PAYLOAD = '{"data":{"count":9007199254740993}}';
const PARSED = rowOf(PAYLOAD);
const RAW: Row = { ...PARSED, fields: UNPARSED };
const SELECTED: Row = { ...PARSED, isPlain: false, fields: { qos: 1 } };

function fill(path: string, row: Row): string {
  return compileTemplate(`\${${path}}`)(row);
}

test('templates: a path leads into the payload, with or without a rule and a leading dot', () => {
  for (const row of [PARSED, RAW, SELECTED, { ...SELECTED, fields: { payload: PAYLOAD } }]) {
    for (const path of ['payload.data.count', '.payload.data.count']) assert.equal(fill(path, row), '9007199254740993');
    assert.equal(fill('payload', row), PAYLOAD);
    assert.throws(() => fill('payload.none', row), /"payload.none" is missing/);
  }
  assert.equal(fill('payload.a', rowOf({ payload: { a: 1 }, a: 2 })), '1');
  assert.throws(() => fill('payload.a', { ...SELECTED, fields: { payload: '{"a":' } }), BadValue);
});

test('templates: a single dot is the whole row', () => {
  assert.deepEqual([fill('.', PARSED), fill('.', RAW), fill('.', SELECTED)], [PAYLOAD, PAYLOAD, '{"qos":1}']);
});

test("templates: a payload does not replace the record's facts, even those that the record lacks", () => {
  const parsed = rowOf({ topic: 'freezer', offset: 9, key: 'k' });
  for (const row of [parsed, { ...parsed, fields: UNPARSED }]) {
    assert.deepEqual([fill('topic', row), fill('offset', row), fill('payload.topic', row)], ['plant/1', '0', 'freezer']);
    assert.throws(() => fill('key', row), /"key" is missing/);
  }
  assert.equal(fill('topic', { ...parsed, isPlain: false }), 'freezer');
});
