import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConnectorTest } from '../../../src/admin/questions/connector-forms.js';
import { run } from '../../clients/run-ctl.js';
import { eventually } from '../../resilience/deadline.js';
import { ManagedBroker } from '../../runtime/operations/operators/connectors/managed-broker.js';
import { POSTGRESQL_RIG, startPostgresql } from '../suite/rigs/postgresql.js';

const warningsOf = ({ advice, notes }: ConnectorTest): string => [...notes, ...advice.map(({ text }) => text)].join('\n');

test('previews of rows, with a real broker and PostgreSQL', { skip: POSTGRESQL_RIG.missing() ?? false }, async (context) => {
  const broker = new ManagedBroker();
  context.after(() => broker.dispose());
  const database = await startPostgresql();
  context.after(() => database.close());
  await broker.process.start();
  const url = `postgresql://admin@127.0.0.1:${database.port}/postgres`;
  await broker.ctl('mqtt publish tele/plug', '{"Time":1772366400,"device":"d\\u001b7","ENERGY":{"Power":45,"Voltage":230}}');
  await database.sql(`CREATE TABLE plugs (time timestamptz, topic text, device text, energy_power float8, voltage float8);
    CREATE TABLE times (id serial, ts timestamptz, written timestamptz DEFAULT now(), temp int)`);

  await context.test('a test shows the converted row, the empty columns and the unused fields, and writes nothing', async () => {
    const text = await broker.ctl(`sink test plugs --to ${url} --filter tele/# --table plugs`);
    assert.match(text, /^time +2026-03-01 12:00:00\.0+Z +Time\ntopic +tele\/plug +\(the broker\)$/m);
    assert.match(text, /^energy_power +45 +ENERGY\.Power\nvoltage +- +\(nothing\)$/m);
    assert.match(text, /^Nothing fills the column voltage\. If voltage is meant for the field ENERGY\.Voltage/m);
    assert.match(text, /^Nothing stores the field ENERGY\.Voltage\.$/m);
    assert.ok(!text.includes('\u001b'));
    assert.deepEqual(await database.sql('SELECT * FROM plugs'), []);
    const { preview } = await broker.read(`sink test plugs --to ${url} --table plugs --sql`, 'SELECT * FROM "tele/#"');
    assert.deepEqual([preview.emptyColumns, preview.unusedFields], [['voltage'], ['payload.Time', 'payload.ENERGY.Voltage']]);
  });

  await context.test('traps are named before any message exists, and refusals once one does', async () => {
    const tested = await broker.read(`sink test t --to ${url} --table times --sql`, 'SELECT coalesce(temp, 0) AS temp FROM "new/#"');
    assert.equal(tested.preview, undefined);
    for (const trap of [/payload\.temp\?/, /column ts stays empty/, /column written gets its default/])
      assert.match(warningsOf(tested), trap);
    for (const payload of ['{"temp":1,"ts":1772366400}', '{"temp":"warm"}']) await broker.ctl('mqtt publish new/1', payload);
    const { code, out } = await run(broker.process, ...`sink test t --to ${url} --table times --filter new/# -o json`.split(' '));
    const later = JSON.parse(out);
    assert.equal(code, 1);
    assert.equal(later.preview.fault, null);
    assert.match(warningsOf(later), /1 of 2 recent messages would be refused: column "temp": "warm"/);
    assert.doesNotMatch(warningsOf(later), /column ts|Nothing fills/);
  });

  await context.test('a missing table is proposed, and the proposal takes the message', async () => {
    const flags = `fresh --to ${url} --filter tele/# --table fresh --from earliest`;
    await broker.refuses(/CREATE TABLE "fresh".*does not exist/s, `sink create ${flags}`);
    await database.sql(await broker.ctl(`sink propose-table ${flags}`));
    const { preview } = await broker.read(`sink create ${flags}`);
    assert.deepEqual([preview.emptyColumns, preview.unusedFields], [[], []]);
    await broker.untilSink('fresh', ({ counts, withoutReading }) => counts.rows === 1 && withoutReading === undefined);
    assert.deepEqual(await database.sql('SELECT time, energy_voltage FROM fresh'), [
      { time: new Date(1772366400_000), energy_voltage: 230 },
    ]);
    await broker.refuses(/only for the types postgresql/, 'sink propose-table x --to topic:out --filter tele/#');
  });

  await context.test('the admin of another tenant sees nothing of these messages', async () => {
    await broker.ctl('tenant set acme');
    await broker.reload(`[connectors]\nallow = ["127.0.0.1:${database.port}"]`);
    const { token } = JSON.parse((await broker.http('POST /tokens', { name: 'acme', role: 'admin', tenant: 'acme' })).text);
    const ask = { url, filters: ['#'], streams: ['mqtt'], options: { table: 'plugs', password: 'unused' } };
    const tested = JSON.parse((await broker.http('POST /sinks/x/test', ask, token)).text);
    assert.deepEqual([tested.mistake, tested.connectionFault, tested.preview], [null, null, undefined]);
    assert.equal((await broker.http('POST /sinks/x/propose-table', ask, token)).status, 404);
    assert.equal((await broker.http('POST /sinks/x/propose-table', { ...ask, tenant: 'default' }, token)).status, 403);
  });

  await context.test('a running sink counts written rows without a reading, once each, and keeps the count over a restart', async () => {
    for (const payload of ['{"device":"d7","watts":1}', '{"voltage":"high"}', '{"voltage":null}', '{"voltage":0}'])
      await broker.ctl('mqtt publish tele/plug', payload);
    await broker.ctl(`sink create plugs --to ${url} --filter tele/# --table plugs --from earliest --until now`);
    await broker.untilSink('plugs', ({ state }) => state === 'finished');
    await eventually('the warning is logged', () => broker.process.log.some(({ event }) => event === 'connector.no-reading'));
    await broker.process.stop();
    await broker.process.start();
    await broker.untilSink('plugs', ({ state }) => state === 'finished');
    assert.match(await broker.ctl('sink show plugs'), /no reading +2 rows, .* the columns energy_power, voltage .*topic tele\/plug/);
    assert.match(await broker.ctl('sink list'), /^plugs .* 2 rows without a reading/m);
  });
});
