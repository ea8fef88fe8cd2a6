import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LINE_PROTOCOL_SINK } from '../../../src/connectors/line-protocol/line-type.js';
import { RECORD_MS, rowOf } from '../databases/driven-writer.js';
import { batchOf, deliver, openWriter, outcomeOf, receiverFor, rowsOf } from '../http/web-writer.js';
import { refusedRows } from '../messaging/port-rig.js';
import { LINE_PROTOCOL_RIG, startInflux } from '../suite/rigs/influxdb.js';
import { PASSWORD } from '../suite/stored-reading.js';

test('line protocol: values are typed and escaped, and what would be lost is refused', async (context) => {
  const receiver = await receiverFor(context);
  const options = { table: 'a b', tags: 'topic,at.site', integers: 'n', same_time: 'refuse', time_unit: 's' };
  const writer = await openWriter(context, LINE_PROTOCOL_SINK, `influxdb://db.test:${receiver.port}/fleet`, options);
  const payload =
    '{"time":1.5,"t":1,"n":9007199254740993,"at":{"site":"x=1, y","up":true},"s":"\\"\\\\","clientid":"forged","topic":"forged","z":null}';
  await writer.write(batchOf([rowOf(payload, { origin: { clientId: 'real', userName: '', address: '' } })]));
  const line = String.raw`a\ b,at.site=x\=1\,\ y,topic=plant/1 t=1,n=9007199254740993i,at.up=true,s="\"\\",clientid="real" 1500000000`;
  assert.equal(receiver.last.body.toString(), `${line}\n`);
  const equal = rowsOf([{ t: 1 }, { t: 1 }, { other: 2 }]);
  assert.deepEqual(Object.keys(await deliver(writer, equal)), ['1']);
  const cases = [
    [{ t: 2 }, /would overwrite/],
    [{ n: 21.5 }, /not an integer/],
    ['{"t":9007199254740993}', /option integers/],
    [{ t: 1, at: { site: 'a\nb' } }, /control character/],
    [{ t: 1, time: 1e10 }, /outside the years/],
    [{ 'a.b': 1, a: { b: 2 } }, /two fields/],
    [{ t: null }, /needs a value/],
  ] as const;
  for (const [bad, reason] of cases) assert.match((await deliver(writer, rowsOf([bad])))[0], reason);
});

test('line protocol: each server gets its path and login, and an error that blames no line is no dead letter', async (context) => {
  const receiver = await receiverFor(context);
  const write = async (start: string, options = {}) => {
    const writer = await openWriter(context, LINE_PROTOCOL_SINK, `${start}db.test:${receiver.port}/f`, { table: 'm', ...options });
    return `${await outcomeOf(writer.write(batchOf(rowsOf([{ t: 1 }]))))} ${receiver.last.path} ${receiver.last.headers.authorization}`;
  };
  assert.equal(await write('influxdb://', { token: 'k', org: 'o' }), 'done /api/v2/write?bucket=f&org=o&precision=ns Token k');
  assert.equal(await write('greptimedb://u:p@'), 'done /v1/influxdb/api/v2/write?db=f&precision=ns token u:p');
  receiver.answer(400, { error: 'partial write: max-series-per-database limit exceeded' });
  assert.match(await write('influxdb://'), /^setup/);
  receiver.answer(422, { message: 'partial write: field type conflict: input field "not found"' });
  assert.match(await write('influxdb://'), /^refused/);
  receiver.answer(200, '<html>Please sign in</html>');
  assert.match(await write('influxdb://'), /^setup/);
});

test('line protocol: an outage or unknown error is waited for, and a conflict of types names its rows', async (context) => {
  const receiver = await receiverFor(context);
  const writer = await openWriter(context, LINE_PROTOCOL_SINK, `influxdb://db.test:${receiver.port}/f`, { table: 'm' });
  const batch = batchOf(rowsOf([{ 'a b': 1 }, { 'a b': 'x' }, { other: 'x' }, { 'a b': 'y' }]));
  const conflict = 'partial write: field type conflict: input field "a b" on measurement "m" is type string, already exists as type float';
  const iox = 'iox::column_type::field';
  const cases = [
    ['write buffer error: error from wal: wal is shutdown and not accepting writes', 'away'],
    ['write buffer error: error from wal: wal buffer full with 100000 ops', 'away'],
    ['write buffer error: cannot write to a compactor-only server', 'setup'],
    ['line protocol parse failed: Update to schema would exceed number of tables limit', 'setup'],
    ['deadline exceeded', 'setup'],
    ["unable to parse 'm s=error from wal'", []],
    ['partial write: max-values-per-tag limit exceeded (10/10): measurement="m" tag="topic" value="x" dropped=1', []],
    [`${conflict} dropped=1`, []],
    [`${conflict} dropped=2`, [1, 3]],
    [`line protocol parse failed: invalid column type for column 'a b', expected ${iox}::float, got ${iox}::string`, [1, 3]],
    ['Invalid request to region 1(0, 1), reason: column a b expect type String(StringType), given: FLOAT64(10)', [0]],
  ] as const;
  for (const [message, expected] of cases) {
    receiver.answer(400, { message });
    if (typeof expected === 'string') assert.equal((await outcomeOf(writer.write(batch))).split(':')[0], expected, message);
    else await assert.rejects(writer.write(batch), refusedRows(...expected), message);
  }
});

test("line protocol: a payload's own time counts if it is plausible, and equal readings merge only on request", async (context) => {
  const receiver = await receiverFor(context);
  const timesOf = async (options: object, ...payloads: object[]): Promise<string[]> => {
    const writer = await openWriter(context, LINE_PROTOCOL_SINK, `influxdb://db.test:${receiver.port}/f`, { table: 'm', ...options });
    await writer.write(batchOf(rowsOf(payloads.map((payload) => ({ v: 1, ...payload })))));
    return String(receiver.last.body).match(/\d+$/gm) ?? [];
  };
  const cases = [
    [{}, { time: 1_600_000_000 }, 1_600_000_000_000],
    [{}, { timestamp: 1_600_000_000 }, 1_600_000_000_000],
    [{ time_zone: 'Europe/Berlin' }, { Time: '2020-09-13T14:26:40' }, 1_600_000_000_000],
    [{}, { Time: '2020-09-13T14:26:40' }, RECORD_MS],
    [{}, { Time: '2020-09-13T14:26:40+02:00' }, 1_600_000_000_000],
    [{ time_zone: 'UTC' }, { Time: '1970-01-01T00:00:12' }, RECORD_MS],
    [{}, { timestamp: 12_345 }, RECORD_MS],
    [{ time_field: '' }, { timestamp: 1_600_000_000 }, RECORD_MS],
  ] as const;
  for (const [options, payload, ms] of cases) assert.equal((await timesOf(options, payload))[0].slice(0, -6), String(ms));
  assert.deepEqual(await timesOf({}, { time: 1_600_000_000_000_000 }), ['1600000000000000000']);
  const burst = Array.from({ length: 2000 }, (_, v) => ({ time: 1_600_000_000, v }));
  assert.equal(new Set(await timesOf({ same_time: 'merge-equal' }, burst[0], ...burst)).size, burst.length);
  assert.equal(new Set(await timesOf({}, burst[0], ...burst)).size, burst.length + 1);
});

test('line protocol: a timestamp in the payload is the time of its point, and only merge-equal makes equal messages one point', async (context) => {
  const receiver = await receiverFor(context);
  const litres = rowsOf(Array.from({ length: 5 }, () => ({ timestamp: 1_600_000_000, litres: 1 })));
  for (const [sameTime, points] of [
    ['merge-equal', 1],
    ['separate', 5],
  ] as const) {
    const options = { table: 'm', same_time: sameTime };
    const writer = await openWriter(context, LINE_PROTOCOL_SINK, `influxdb://db.test:${receiver.port}/f`, options);
    await writer.write(batchOf(litres));
    const times = String(receiver.last.body).match(/\d+$/gm) ?? [];
    assert.deepEqual([new Set(times).size, times[0]?.slice(0, -6)], [points, '1600000000000'], sameTime);
  }
});

test("GreptimeDB: points that the table's unit cannot keep apart are refused", async (context) => {
  const receiver = await receiverFor(context);
  const writer = await openWriter(context, LINE_PROTOCOL_SINK, `greptimedb://db.test:${receiver.port}/f`, { table: 'm' });
  assert.match((await writer.check())[0], /could not be read/);
  const cases = [
    [3, '', /one point for each series and millisecond/, ['1']],
    [6, '', /Less than a millisecond/, []],
    [3, "WITH(\n  append_mode = 'true'\n)", /Less than a millisecond/, []],
  ] as const;
  for (const [places, settings, note, refused] of cases) {
    const definition = `CREATE TABLE "m" (\n  "at" TIMESTAMP(9) NULL,\n  "ts" TIMESTAMP(${places}) NOT NULL,\n  TIME INDEX ("ts")\n)\n${settings}`;
    const result = JSON.stringify({ output: [{ records: { rows: [['m', definition]] } }] });
    receiver.respond = ({ method }, response) => (method === 'GET' ? response.end(result) : response.writeHead(204).end());
    assert.match((await writer.check())[0], note);
    assert.deepEqual(Object.keys(await deliver(writer, rowsOf([{ t: 1 }, { t: 2 }]))), refused);
    if (settings === '') assert.match(String(receiver.last.body), /000\n$/);
  }
});

test('line protocol, on a real InfluxDB', { skip: LINE_PROTOCOL_RIG.missing() ?? false }, async (context) => {
  const rig = await startInflux();
  context.after(() => rig.close());
  await rig.createTable('fleet');
  const open = (table: string, password: string = PASSWORD, database = 'fleet') =>
    openWriter(context, LINE_PROTOCOL_SINK, `influxdb://sink:${password}@127.0.0.1:${rig.port}/${database}`, { table });

  await context.test('the check finds a wrong password and a missing database', async () => {
    await (await open('m')).check();
    assert.match(await outcomeOf((await open('m', 'wrong')).check()), /^setup: .*401/);
    assert.match(await outcomeOf((await open('m', PASSWORD, 'absent')).check()), /^setup: .*not found/);
  });

  await context.test('readings of one series and millisecond all stay, once', async () => {
    const rows = Array.from({ length: 900 }, (_, t) => ({
      ...rowOf({ t }, { partition: t % 3, offset: Math.floor(t / 9) }),
      index: Math.floor(t / 3) % 3,
    }));
    for (const part of [rows.slice(0, 500), rows.slice(300)]) await (await open('burst')).write(batchOf(part));
    assert.equal((await rig.query('fleet', 'SELECT t FROM burst WHERE time >= 1700000000123ms AND time < 1700000000124ms')).length, 900);
  });

  await context.test('a conflict of types refuses only its row, also in a new field', async () => {
    const letters = await deliver(await open('types'), rowsOf([{ t: 1 }, { t: 'warm' }, { t: 21.5 }, { t: 1e300 }]));
    assert.deepEqual(Object.keys(letters), ['1']);
    assert.deepEqual(
      (await rig.query('fleet', 'SELECT t FROM types')).map(({ t }) => t),
      [1, 21.5, 1e300],
    );
  });

  await context.test('one answer names 100 conflicts among 1,001 points', async () => {
    const writer = await open('many');
    const rows = rowsOf(Array.from({ length: 1001 }, (_, t) => ({ t: t % 10 === 5 ? 'warm' : t })));
    await writer.write(batchOf(rows.slice(0, 1)));
    await assert.rejects(writer.write(batchOf(rows)), refusedRows(...[...rows.keys()].filter((row) => row % 10 === 5)));
  });

  await context.test('any three special characters in a tag, name or text arrive unchanged, or the row is refused', async () => {
    const marks = ['', ...'a"\\\n\r ,=#\0'];
    const texts = [...new Set(marks.flatMap((a) => marks.flatMap((b) => marks.map((c) => a + b + c))))].slice(1);
    const shapes = { text: (s: string) => ({ s }), tags: (topic: string) => ({ topic }), names: (name: string) => ({ [name]: '\n' }) };
    for (const [table, shape] of Object.entries(shapes)) {
      const payloads = texts.map((text, at) => ({ topic: 't', ...shape(text), tail: '\nx y=1', at }));
      const letters = await deliver(
        await open(table),
        rowsOf(payloads).map((row) => ({ ...row, isPlain: false })),
      );
      assert.deepEqual(
        Object.entries(letters)
          .filter(([, reason]) => table === 'text' || !/cannot hold/.test(reason))
          .slice(0, 5),
        [],
      );
      const stored = (await rig.query('fleet', `SELECT * FROM "${table}"`)).sort((one, other) => Number(one.at) - Number(other.at));
      assert.deepEqual(
        stored.map((point) => Object.fromEntries(Object.entries(point).filter(([name, value]) => name !== 'time' && value !== null))),
        payloads.filter(({ at }) => letters[at] === undefined),
      );
    }
  });
});
