import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toJson, toText } from '../../../src/connectors/columns/scalars.js';
import { type Column, cellsReader, sourcesReader } from '../../../src/connectors/columns/table-columns.js';
import { Selection } from '../../../src/connectors/delivery/selection.js';
import { documentConversion } from '../../../src/connectors/mongodb/documents.js';
import { MONGODB_SINK } from '../../../src/connectors/mongodb/mongodb-sink.js';
import type { Row } from '../../../src/connectors/ports.js';
import type { RuleEnvironment } from '../../../src/rules/ports.js';
import { RECORD_MS, rowOf } from '../databases/driven-writer.js';

const WITHOUT_SCHEMAS = { schemas: { decodeRecord: () => undefined } } as unknown as RuleEnvironment;

function select(payload: string | Uint8Array, fields = ''): Row {
  const selection = new Selection({ filters: [], streams: [], sql: fields === '' ? '' : `SELECT ${fields} FROM "#"` });
  return selection.rowsOf(rowOf({}, { value: Buffer.from(payload), offset: 7 }).record, WITHOUT_SCHEMAS, false)[0];
}

function columnsOf(names: string): Column<string>[] {
  return names.split(' ').map((name) => ({ name, isRequired: false, isTime: false, convert: (value) => toText(value) }));
}

test('fields: a nested field fills the column of its path, unless a field at the top has that name', () => {
  const columns = columnsOf('energy_power ENERGY.Total switch_0_apower rx_1_rssi power topic');
  const row = select('{"ENERGY":{"Power":45,"Total":2},"switch:0":{"apower":3},"rx":[{},{"rssi":-4}]}');
  const read = cellsReader(columns);
  assert.deepEqual(read(row), ['45', '2', '3', '-4', undefined, 'plant/1']);
  assert.deepEqual(read(select('{"ENERGY":{"Power":45},"Energy_Power":1}')).slice(0, 2), ['1', undefined]);
  assert.deepEqual(
    sourcesReader(columns)(row).map(({ kind, path }) => path || kind),
    ['ENERGY.Power', 'ENERGY.Total', 'switch:0.apower', 'rx.1.rssi', 'none', 'record'],
  );
});

test("fields: SELECT * and a path without AS reach the payload's fields, but not to forge the origin", () => {
  const payload = '{"time":1,"id":5,"clientid":"forged","ENERGY":{"Power":45}}';
  const read = cellsReader(columnsOf('time clientid energy_power'));
  assert.deepEqual(read(select(payload, '*')), [String(RECORD_MS), undefined, '45']);
  assert.deepEqual(read(select(payload, 'payload.time, payload.clientid, payload.ENERGY.Power')), ['1', undefined, '45']);
  assert.deepEqual(cellsReader(columnsOf('id payload'))(select(payload, 'payload')), [undefined, payload]);
});

test('fields: a plain payload is the field value, but a damaged document is refused', () => {
  const read = cellsReader(columnsOf('value payload'));
  for (const text of ['21.5', '1.10', '007', 'ON', 'true', '[1,2]', '[warn] hot']) assert.deepEqual(read(select(text)), [text, text]);
  assert.deepEqual(select('21.5').fields, { value: 21.5 });
  assert.deepEqual(select(Buffer.of(255)).fields, { value: Buffer.of(255) });
  assert.deepEqual(cellsReader(columnsOf('value'))(select('ON', '*')), ['ON']);
  assert.deepEqual([toJson('21.5', select('21.5')), toJson('ON', select('ON')), toJson('1', select('"1"'))], ['21.5', '"ON"', '"1"']);
  for (const text of ['{"temp":2', ' [{"a"', '']) assert.throws(() => select(text), /not JSON/);
  assert.throws(() => select(Buffer.from('{"unit":"°C"}', 'latin1')), /not UTF-8/);
  assert.throws(() => cellsReader(columnsOf('a'))(select(Buffer.from('\ufeff{"a":1}', 'utf16le'))), /not UTF-8/);
  assert.throws(() => cellsReader(columnsOf('temp'))(select('ON')), /no column "value" or "payload"/);
});

test("fields: an update writes the log's offset only to a table that also has the partition, or on request", () => {
  const payload = '{"device":"a"}';
  const read = cellsReader(columnsOf('device offset stream'), [0]);
  for (const fields of ['', '*']) assert.deepEqual(read(select(payload, fields)), ['a', undefined, undefined]);
  assert.deepEqual(read(select(payload, 'payload.device, offset')), ['a', '7', undefined]);
  assert.deepEqual(cellsReader(columnsOf('device offset partition'), [0])(select(payload)), ['a', '7', '0']);
  assert.deepEqual(cellsReader(columnsOf('device offset'))(select(payload)), ['a', '7']);
});

test("fields: MongoDB's time_fields reach into objects", () => {
  const options = MONGODB_SINK.options.parse({ table: 't', time_fields: 'Time,params.ts,no.such', time_zone: 'Europe/Berlin' });
  const { Time, params, no } = documentConversion('s', options, null)(select('{"Time":"2026-03-01T13:00:00","params":{"ts":1772366400}}'));
  const noon = new Date('2026-03-01T12:00Z');
  assert.deepEqual([Time, { ...(params as object) }, no], [noon, { ts: noon }, undefined]);
});

test('fields: a payload replaces no fact of the record by any spelling, unless a rule selects its field', () => {
  const payload = '{"Topic":"freezer","qos":0,"stream":"s","partition":9,"offset":9,"temp":220}';
  const read = cellsReader(columnsOf('topic qos stream partition offset temp'));
  for (const fields of ['', '*', 'payload']) assert.deepEqual(read(select(payload, fields)), ['plant/1', '1', 'plant', '0', '7', '220']);
  assert.equal(read(select(payload, 'payload.Topic AS topic'))[0], 'freezer');
  assert.equal(sourcesReader(columnsOf('topic'))(select(payload))[0].kind, 'record');
  assert.deepEqual(cellsReader(columnsOf('stream offset'), [0])(select(payload)), ['plant', '9'], 'a lone offset is a reading');
  const document = documentConversion('sink', MONGODB_SINK.options.parse({ table: 't' }), null)(select('{"topic":"freezer","offset":9}'));
  assert.deepEqual([document.topic, document.offset], ['plant/1', 9]);
});
