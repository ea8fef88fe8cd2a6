import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPENTSDB_SINK } from '../../../src/connectors/opentsdb/opentsdb-type.js';
import { rowOf } from '../databases/driven-writer.js';
import { batchOf, deliver, openWriter, outcomeOf, receiverFor, rowsOf } from '../http/web-writer.js';

test('OpenTSDB: each field is a metric, and what the server would change or overwrite is refused', async (context) => {
  const receiver = await receiverFor(context);
  const open = (options = {}) => openWriter(context, OPENTSDB_SINK, `opentsdb://db.test:${receiver.port}`, { table: 'm', ...options });
  const writer = await open();
  await writer.write(batchOf(rowsOf(['{"n":9007199254740993,"t":1.5e20}'])));
  const place = '"timestamp":1700000000123,"tags":{"topic":"plant/1"}';
  assert.equal(receiver.last.path, '/api/put?details&sync');
  assert.equal(
    String(receiver.last.body),
    `[{"metric":"m.n",${place},"value":9007199254740993},{"metric":"m.t",${place},"value":1.5e+20}]`,
  );
  const cases = [
    [{ t: 2 }, /would overwrite/],
    [{ s: 'warm' }, /not a number/],
    [{ 'a"': 1 }, /does not allow/],
    [{ t: 1, time: 12_345 }, /not a plausible time/],
  ] as const;
  for (const [bad, reason] of cases) assert.match((await deliver(writer, rowsOf([bad])))[0], reason);
  assert.match((await deliver(writer, [rowOf({ t: 1 }, { topic: 'a b' })]))[0], /does not allow/);
  assert.match((await deliver(writer, [rowOf({ t: 1 }, { topic: 'a'.repeat(40_000) })]))[0], /longer than/);
  const twice = rowsOf([{ t: 1 }, { t: 1 }]);
  assert.deepEqual(Object.keys(await deliver(await open(), twice)), ['1']);
  assert.deepEqual(await deliver(await open({ same_time: 'merge-equal' }), twice), {});
  const timed = [
    { value: 'ON', time: 1_600_000_000 },
    { value: 2, Time: '2020-09-13T14:26:41.0009' },
  ];
  await (await open({ time_zone: 'Europe/Berlin' })).write(batchOf(rowsOf(timed)));
  assert.deepEqual(JSON.parse(String(receiver.last.body)), [
    { metric: 'm.value', timestamp: 1_600_000_000_000, tags: { topic: 'plant/1' }, value: 1 },
    { metric: 'm.value', timestamp: 1_600_000_001_001, tags: { topic: 'plant/1' }, value: 2 },
  ]);
  await (await open({ tag_characters: 'escape' })).write(batchOf([rowOf({ t: 1 }, { topic: 'a_"é' })]));
  assert.equal(JSON.parse(String(receiver.last.body))[0].tags.topic, 'a_5f_22_c3_a9');
});

test('OpenTSDB: the details of a 400 tell the three faults apart', async (context) => {
  const receiver = await receiverFor(context);
  const writer = await openWriter(context, OPENTSDB_SINK, `opentsdb://db.test:${receiver.port}`, { table: 'm', fields: 't' });
  const write = () => outcomeOf(writer.write(batchOf(rowsOf([{ t: 1 }]))));
  for (const [kind, error] of Object.entries({ away: 'Storage exception: down', setup: 'Unknown metric', refused: 'Too many tags' })) {
    receiver.answer(400, { success: 0, failed: 1, errors: [{ error }] });
    assert.equal((await write()).split(':')[0], kind);
  }
  receiver.answer(400, { success: 0, failed: 1, errors: [{ error: 'Region is offline' }] });
  assert.match(await write(), /^setup/);
  receiver.answer(400, { error: { message: 'Chunked request not supported.' } });
  assert.match(await write(), /^setup/);
  receiver.answer(200, { success: 1, failed: 0, errors: [] });
  assert.equal(await write(), 'done');
});
