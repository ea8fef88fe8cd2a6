import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SINKS, SOURCES } from '../../src/admin/questions/connectors.js';
import { PUBLISH } from '../../src/admin/questions/mqtt-messages.js';
import { SCHEMA_SHOW } from '../../src/admin/questions/schemas.js';
import { RULE_SHOW } from '../../src/admin/questions/sql-rules.js';
import { STREAM_CREATE } from '../../src/admin/questions/streams.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { freePort } from '../harness/free-port.js';
import { eventually } from '../resilience/deadline.js';
import { askOf } from '../runtime/operations/operators/answers/consumer-rig.js';
import { startWebhook } from '../runtime/operations/operators/connectors/webhook.js';
import { NO_BROWSER, openDashboard } from './open-page.js';
import { Visitor } from './visitor.js';

const MARKUP = '<img src=x onerror=globalThis.ran=1>';
const LONG_INTEGER = '9007199254740993';

async function visit(context: TestContext, stream: string): Promise<{ readonly node: RunningNode; readonly visitor: Visitor }> {
  const node = await sharedBroker('node.id=connectors', 'http.enabled=true');
  await askOf(node, STREAM_CREATE, { name: stream, partitions: 1, filters: [`${stream}/#`] });
  return { node, visitor: new Visitor((await openDashboard(context, node)).page) };
}

test('dashboard: a sink is tested, created, edited and deleted, and its dead letters are retried', {
  skip: NO_BROWSER,
}, async (context) => {
  const { node, visitor } = await visit(context, 'plant');
  const webhook = await startWebhook(context, `refused ${MARKUP}`);
  const timesTaken = (text: string): number => webhook.taken.filter(({ body }) => body.includes(text)).length;
  for (const payload of ['good', 'wrong-1', 'wrong-2'])
    await askOf(node, PUBLISH, { topic: `plant/${MARKUP}`, payload: `${payload} ${MARKUP}` });

  await visitor.open('Sinks');
  await visitor.press('New sink');
  await visitor.fill({ Name: 'hook', Type: 'http', URL: webhook.url, 'Topic filters': 'plant/#', 'Start from': 'earliest' });
  await visitor.page.getByText('More options').click();
  await visitor.fill({ format: 'nonsense', 'Other options': 'header.Authorization=Bearer hush-hush' });
  await visitor.press('Test connection');
  await visitor.page.locator('.notice.bad').getByText('format').waitFor();
  await visitor.fill({ format: 'lines' });
  await visitor.press('Test connection');
  await visitor.sees('The connection works.');
  await visitor.checkPage();
  await visitor.confirm();

  await visitor.open('Consumers', 'hook', 'History');
  await visitor.seesInChart('Lag', /Unread records\s*0/);
  await visitor.checkPage();
  await visitor.open('Alarms');
  await visitor.page.getByRole('link', { name: 'Open the sink hook' }).click({ timeout: 90_000 });
  await visitor.sees(`wrong-2 ${MARKUP}`);
  await visitor.sees(`refused ${MARKUP}`);
  await visitor.checkPage();
  await visitor.submit('Discard', { 'Up to number': '0' });
  webhook.refuses = null;
  await visitor.submit('Retry');
  await visitor.sees('No dead letters are waiting.');
  assert.deepEqual(['good', 'wrong-1', 'wrong-2'].map(timesTaken), [1, 0, 1]);

  await visitor.submit('Pause');
  await visitor.sees(/^Paused$/);
  await visitor.press('Edit');
  await visitor.sees('A batch as a JSON array');
  await visitor.fill({ format: '' });
  assert.doesNotMatch(await visitor.page.content(), /hush-hush/);
  await visitor.confirm();
  assert.deepEqual((await askOf(node, SINKS.show, { name: 'hook' })).options, {});
  await visitor.submit('Reset', { 'Start from': 'earliest' });
  webhook.isBusy = true;
  await visitor.submit('Resume');
  await visitor.sees('answered 503');
  await visitor.open('Positions');
  await visitor.fill({ Stream: 'plant', Partition: '0', Offset: '0' });
  await visitor.press('Explain');
  await visitor.sees('has not confirmed the record');
  await visitor.checkPage();
  webhook.refuses = 'wrong';
  webhook.isBusy = false;
  await eventually('the reset writes the record again', () => timesTaken('good') === 2);
  assert.equal(webhook.taken.at(-1)?.authorization, 'Bearer hush-hush', 'an edit keeps the secret');
  await visitor.press('Delete');
  await visitor.page.getByLabel('Also delete the dead letters that are waiting (2)').check();
  await visitor.confirm();
  await visitor.sees('There are no sinks');
});

test('dashboard: a rule shows its mistake, and its exact rows for stored records and a sample', { skip: NO_BROWSER }, async (context) => {
  const { node, visitor } = await visit(context, 'meters');
  for (const count of ['0', LONG_INTEGER])
    await askOf(node, PUBLISH, { topic: 'meters/1', payload: `{"count":${count},"note":"${MARKUP}"}` });
  await visitor.open('SQL rules');
  await visitor.press('New rule');
  await visitor.fill({ Name: 'counts', SQL: 'SELECT topic,\n  nonsense(1) AS n FROM "meters/#"' });
  await visitor.press('Test rule');
  await visitor.sees('line 2, column 3');
  assert.equal(await visitor.page.locator('mark').textContent(), 'nonsense');
  await visitor.checkPage();
  const sql = 'SELECT payload.count AS n, payload.note AS note\nFROM "meters/#" WHERE payload.count > 0';
  await visitor.fill({ SQL: sql });
  await visitor.press('Test rule');
  await visitor.sees(`{"n":${LONG_INTEGER},"note":"${MARKUP}"}`);
  await visitor.sees('Not selected');
  await visitor.checkPage();
  await visitor.confirm();
  assert.equal((await askOf(node, RULE_SHOW, { name: 'counts' })).sql, sql);

  await visitor.open('counts');
  await visitor.submit('Edit', { SQL: 'SELECT payload.count + 1 AS next FROM "meters/#"' });
  await visitor.sees('AS next');
  await visitor.fill({ 'Test on': 'sample', Topic: 'meters/2', Payload: '{"count":41}' });
  await visitor.press('Test rule');
  await visitor.sees('{"next":42}');
  await visitor.submit('Delete');
  await visitor.sees('There are no SQL rules');
});

test('dashboard: a source uses a secret that is never shown', { skip: NO_BROWSER }, async (context) => {
  const { node, visitor } = await visit(context, 'polled');
  const webhook = await startWebhook(context, '');
  await visitor.open('Secrets');
  await visitor.submit('Set secret', { Name: 'login', Value: 'hush-one' });
  await visitor.submit('Replace', { Value: 'hush-two' });
  await visitor.open('Sources');
  await visitor.press('New source');
  await visitor.fill({
    Name: 'poll',
    Type: 'rabbitmq',
    URL: `amqp://ann@${new URL(webhook.url).host}`,
    queue: 'jobs',
    to_topic: 'polled/1',
  });
  await visitor.page.getByText('More options').click();
  await visitor.fill({ 'Stored secrets': 'password=login' });
  await visitor.press('Test connection');
  await visitor.sees('The connection test failed'); // The server speaks HTTP.
  await visitor.page.getByLabel('Save without testing').check();
  await visitor.confirm();
  assert.deepEqual((await askOf(node, SOURCES.show, { name: 'poll' })).secrets, { password: 'login' });
  await visitor.open('poll');
  await visitor.sees('Secret login');
  await visitor.checkPage();
  await visitor.submit('Delete');
  await visitor.sees('There are no sources');
  await visitor.open('Secrets');
  await visitor.sees(new URL(webhook.url).host);
  assert.doesNotMatch(await visitor.page.content(), /hush-/);
  await visitor.submit('Delete');
  await visitor.sees('There are no secrets');
});

test('dashboard: a subject gets versions and a stream, and its texts stay text', { skip: NO_BROWSER }, async (context) => {
  const { node, visitor } = await visit(context, 'checked');
  const subject = `a/b?${MARKUP}`;
  const schemaOf = (type: string): string =>
    JSON.stringify({ type: 'record', name: 'Reading', doc: MARKUP, fields: [{ name: 'heat', type }] });
  await visitor.open('Schemas');
  await visitor.submit('Register schema', { Subject: subject, Format: 'avro', Schema: schemaOf('int') });
  await visitor.open(subject);
  await visitor.press('New version');
  await visitor.fill({ Schema: schemaOf('string') });
  await visitor.press('Test compatibility');
  await visitor.sees('The schema is not compatible');
  await visitor.checkPage();
  await visitor.fill({ Schema: schemaOf('long') });
  await visitor.confirm();
  await visitor.sees('"long"');
  await visitor.fill({ Version: '1' });
  await visitor.sees('"int"');
  await visitor.submit('Set compatibility', { Compatibility: 'full' });
  await visitor.submit('Bind a stream', { Stream: 'checked', 'Invalid messages': 'count' });
  await visitor.sees('Store and count');
  await visitor.checkPage();
  const { versions, compatibility, streams } = await askOf(node, SCHEMA_SHOW, { subject });
  assert.deepEqual([versions, compatibility, streams], [[1, 2], 'full', ['checked']]);
  await visitor.submit('Unbind');
  await visitor.sees('No stream is bound');
  await visitor.submit('Delete', { Version: 'All versions' });
  await visitor.sees('There are no schemas');
});

test('dashboard: a table is proposed, a row is previewed, and rows without a reading are reported', {
  skip: NO_BROWSER,
}, async (context) => {
  const { node, visitor } = await visit(context, 'tele');
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-preview-'));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  for (const fields of [{ device: MARKUP, ENERGY: { Power: 45, Voltage: 230 }, [MARKUP]: 1 }, { device: 'plug' }])
    await askOf(node, PUBLISH, { topic: 'tele/plug', payload: JSON.stringify(fields) });
  await visitor.open('Sinks');
  await visitor.press('New sink');
  await visitor.fill({
    Name: 'plugs',
    URL: `postgresql://iot@127.0.0.1:${await freePort()}/iot`,
    table: 'plugs',
    'Topic filters': 'tele/#',
  });
  await visitor.press('Propose a table');
  await visitor.sees('"energy_voltage" double precision');
  await visitor.checkPage();

  await visitor.fill({ URL: `file://${folder}`, 'Start from': 'earliest' });
  await visitor.page.getByText('More options').click();
  await visitor.fill({ format: 'parquet', linger: '10ms', columns: 'time:timestamp,device:string,energy_power:double,voltage:double' });
  await visitor.press('Test connection');
  await visitor.page.getByRole('row', { name: /energy_power.*45.*ENERGY\.Power/ }).waitFor();
  await visitor.sees('Nothing fills the column voltage.');
  await visitor.checkPage();
  await visitor.confirm();
  await visitor.sees(/^Rows without a reading$/);
  await visitor.open('plugs');
  await visitor.sees('nothing filled the columns energy_power, voltage');
  await visitor.checkPage();
  await visitor.submit('Delete');
});

test('dashboard: a sink that is stuck skips its record', { skip: NO_BROWSER }, async (context) => {
  const { node, visitor } = await visit(context, 'jam');
  const webhook = await startWebhook(context, 'refused');
  await askOf(node, SINKS.create, { name: 'stuck', url: webhook.url, filters: ['jam/#'] });
  webhook.isBusy = true;
  await askOf(node, PUBLISH, { topic: 'jam/1', payload: 'poison' });
  await visitor.open('Sinks', 'stuck', /^Dead letters/);
  await visitor.submit('Skip record');
  await visitor.sees('poison');
});
