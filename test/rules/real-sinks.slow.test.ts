import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import type { DeadLetterRow } from '../../src/admin/questions/connector-forms.js';
import type { Page } from '../../src/admin/questions/question.js';
import type { DryRunAnswer } from '../../src/admin/questions/sql-rules.js';
import { jsonOf, parseJson } from '../../src/base/exact-json.js';
import { SeededRandom } from '../../src/base/random.js';
import type { Value } from '../../src/base/values.js';
import { FIELD_NAMES } from '../../src/rules/record-fields.js';
import { encodeSparkplug } from '../../src/schemas/sparkplug/sparkplug.js';
import { SinkNode } from '../connectors/delivery/sink-node.js';
import { eventually } from '../resilience/deadline.js';
import { BIRTH, DATA, VALUES } from '../schemas/sparkplug/samples.js';
import { TEST_SEED } from '../seed.js';
import { pick, randomPayload, randomRule } from './random-rules.js';

/* Rules in the HTTP sinks of a server process. */

const RULES = Number(process.env.RANDOM_RULES ?? 40);
const SINKS_AT_ONCE = 20;

interface Target {
  /** By default the sink starts at the oldest record. */
  create(name: string, sql: string, from?: string): Promise<unknown>;
  /** The rows that a sink has written, as JSON. A repeated request counts once. */
  rowsOf(name: string): string[];
}

async function startTarget(context: TestContext, broker: SinkNode): Promise<Target> {
  const bodies = new Map<string, Map<unknown, string>>();
  const server = createServer(async (request, response) => {
    const body = await text(request).catch(() => '');
    if (body !== '') bodies.get(String(request.url).slice(1))?.set(request.headers['idempotency-key'], body);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  return {
    create(name, sql, from = 'earliest') {
      bodies.set(name, new Map());
      return broker.ask('sink-create', {
        name,
        sql,
        from,
        url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/${name}`,
      });
    },
    rowsOf: (name) => [...(bodies.get(name)?.values() ?? [])].flatMap((body) => (parseJson(body) as Value[]).map(jsonOf)),
  };
}

/** On a starved machine a dry run reports that its search ran out of time. Only such a run is repeated. */
async function dryRun(broker: SinkNode, ask: object, attempts = 5): Promise<DryRunAnswer> {
  const answer = await broker.ask<DryRunAnswer>('rule-test', ask);
  if (!answer.notes.some((note) => note.startsWith('The search for'))) return answer;
  return attempts > 1 ? await dryRun(broker, ask, attempts - 1) : assert.fail(answer.notes.join(' '));
}

test(`rules: a dry run gives the rows and dead letters that a sink then writes, for ${RULES} rules (TEST_SEED=${TEST_SEED})`, async (context) => {
  const random = new SeededRandom(TEST_SEED);
  const broker = await SinkNode.start(context);
  const target = await startTarget(context, broker);
  await broker.ask('stream-create', { name: 'plant', filters: ['plant/#'], partitions: 3, store_origin: true });
  const client = await broker.node.connect({ protocolVersion: 5 });
  const payloads = [...Array.from({ length: 12 }, () => randomPayload(random)), '{}', 'plain text', Buffer.of(0xff, 0)];
  for (const [place, payload] of payloads.entries()) {
    await client.publishAsync(`plant/${place % 5}`, payload, {
      qos: 1,
      retain: place === 1,
      properties: { userProperties: { place: `${place}` } },
    });
  }

  const rules = Array.from({ length: RULES }, () => randomRule(random, pick(random, ['"plant/#"', 'STREAM plant', '"+/1", "plant/3"'])));
  const totals = { rows: 0, faults: 0 };
  const compare = async (name: string, sql: string): Promise<void> => {
    const { mistake, results, notes } = await dryRun(broker, { sql, last: 100 });
    assert.equal(mistake, null, sql);
    await target.create(name, sql);
    await broker.until(name, ({ partitions }) => partitions.reduce((sum, { next }) => sum + next, 0) === payloads.length);
    const rows = results.flatMap((result) => result.rows.map((row) => jsonOf(parseJson(row))));
    assert.deepEqual(target.rowsOf(name).sort(), rows.sort(), `${sql}\n${notes}`);

    const faults = results.flatMap(({ partition, offset, fault }) => (fault === null ? [] : [`${partition} ${offset} ${fault}`]));
    let letters: readonly DeadLetterRow[] = [];
    await eventually(`the dead letters of ${sql}`, async () => {
      letters = (await broker.ask<Page<DeadLetterRow>>('sink-dead-letter-list', { name })).items;
      return letters.length >= faults.length;
    });
    assert.deepEqual(letters.map(({ partition, offset, reason }) => `${partition} ${offset} ${reason}`).sort(), faults.sort(), sql);
    await broker.ask('sink-delete', { name, withDeadLetters: true });
    totals.rows += rows.length;
    totals.faults += faults.length;
  };
  const waiting = rules.entries();
  await Promise.all(
    Array.from({ length: SINKS_AT_ONCE }, async () => {
      for (const [place, sql] of waiting) await compare(`rule-${place}`, sql);
    }),
  );
  context.diagnostic(`${totals.rows} rows and ${totals.faults} dead letters were compared`);
  assert.ok(totals.rows > RULES && totals.faults > 0);
});

test("rules: a sink remembers Sparkplug's births after kill -9", async (context) => {
  const broker = await SinkNode.start(context);
  const target = await startTarget(context, broker);
  const publish = async (topic: string, payload: Buffer): Promise<void> => {
    const client = await broker.node.connect({ protocolVersion: 4 });
    await client.publishAsync(`spBv1.0/plant/${topic}`, payload);
    await client.endAsync();
  };
  const sql = 'FOREACH spb_decode(payload).metrics DO item.name AS name, item.value AS value FROM "spBv1.0/+/NDATA/+"';
  await broker.ask('stream-create', { name: 'sparkplug', filters: ['spBv1.0/#'], partitions: 3 });
  await target.create('metrics', sql);
  await publish('NBIRTH/edge', BIRTH);
  await broker.until('metrics', ({ partitions }) => partitions.some(({ next }) => next > 0));
  // A dead letter is stored with the position, so the birth will not be read again.
  await publish('NDATA/unborn', DATA);
  await broker.until('metrics', ({ deadLettersWaiting }) => deadLettersWaiting === 1);

  await broker.crash();
  await publish('NDATA/edge', DATA);
  await broker.until('metrics', ({ counts }) => counts.rows > 0);
  const expected = VALUES.map((value, place) => jsonOf({ name: String.fromCharCode(97 + place), value }));
  assert.deepEqual(target.rowsOf('metrics'), expected);
  const { results } = await dryRun(broker, { sql, last: 1 });
  assert.deepEqual(results.at(-1)?.rows, expected);
});

test('rules: a sink that starts late finds the newest earlier birth, and forgets it when it is reset', async (context) => {
  const broker = await SinkNode.start(context);
  const target = await startTarget(context, broker);
  await broker.ask('stream-create', { name: 'sparkplug', filters: ['spBv1.0/#'], partitions: 3 });
  const client = await broker.node.connect({ protocolVersion: 4 });
  const topic = 'spBv1.0/plant/DDATA/edge/pump';
  const payloadOf = (metric: Value): Buffer => Buffer.from(encodeSparkplug({ metrics: [metric] }));
  const data = payloadOf({ alias: 1, int_value: -5 });
  await client.publishAsync(topic, data, { qos: 1 });
  // Each list of births lies in its own window of the search.
  for (const names of [['oldest'], ['older', 'flow']]) {
    for (const name of names)
      await client.publishAsync(topic.replace('DATA', 'BIRTH'), payloadOf({ name, alias: 1, datatype: 3 }), { qos: 1 });
    await Promise.all(Array.from({ length: 8200 }, () => client.publishAsync('spBv1.0/plant/NDATA/edge', '', { qos: 1 })));
  }
  const sql = 'FOREACH spb_decode(payload).metrics DO item.name AS name, item.value AS value FROM "spBv1.0/+/DDATA/#"';
  const expected = ['{"name":"flow","value":-5}'];
  const { results } = await dryRun(broker, { sql, topic, payload: data.toString('base64'), encoding: 'base64' });
  assert.deepEqual(results[0].rows, expected);

  await target.create('late', sql, 'now');
  await broker.until('late', ({ state }) => state === 'running');
  await client.endAsync();
  await broker.crash();
  await (await broker.node.connect({ protocolVersion: 4 })).publishAsync(topic, data, { qos: 1 });
  await broker.until('late', ({ counts }) => counts.rows === 1);
  assert.deepEqual(target.rowsOf('late'), expected);

  // The first record has no birth before it.
  await broker.ask('sink-reset', { name: 'late', from: 'earliest' });
  await broker.until('late', ({ counts }) => counts.rows === 2 && counts.deadLetters === 1);
});

test('rules: client events and stored origins name the client', async (context) => {
  const broker = await SinkNode.start(context);
  const target = await startTarget(context, broker);
  await broker.ask('stream-create', { name: 'events', filters: ['$events/#'] });
  await broker.ask('stream-create', { name: 'plant', filters: ['plant/#'], store_origin: true });
  await target.create('who', 'SELECT event, clientid, topic FROM "$events/client_connected", "$events/session/subscribed", "plant/+"');
  const client = await broker.node.connect({ protocolVersion: 5, clientId: 'oven' });
  await client.subscribeAsync('orders');
  await client.publishAsync('plant/1', '{"clientid":"x"}', { qos: 1, properties: { userProperties: { clientid: 'x' } } });
  await broker.until('who', ({ counts }) => counts.rows >= 3);
  assert.deepEqual(target.rowsOf('who').sort(), [
    '{"event":"client.connected","clientid":"oven"}',
    '{"event":"message.publish","clientid":"oven","topic":"plant/1"}',
    '{"event":"session.subscribed","clientid":"oven","topic":"orders"}',
  ]);

  const { results } = await dryRun(broker, { sql: 'SELECT * FROM "$events/#"' });
  const names = new Set(results.flatMap(({ rows }) => Object.keys(JSON.parse(rows[0]))));
  assert.deepEqual(
    [...names].filter((name) => !FIELD_NAMES.has(name)),
    [],
    'a rule can name every field of an event',
  );
});
