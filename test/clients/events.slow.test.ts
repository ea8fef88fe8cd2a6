import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MqttClient } from 'mqtt';
import { BANS } from '../../src/admin/questions/mqtt-access.js';
import { TENANTS } from '../../src/admin/questions/mqtt-rules.js';
import { TOKEN_ADD, TOKEN_DELETE } from '../../src/admin/questions/operators.js';
import { eventually } from '../resilience/deadline.js';
import { type EventClient, type HeardEvent, hear, WITH_EVENTS } from './event-client.js';
import { connectClient, urlOf } from './running-broker.js';
import { sharedBroker } from './shared-broker.js';
import { admitAnonymous } from './tenant-client.js';

/* `GET /api/v1/events`, with real clients. */

test('events: numbers come each second, and equal what clients do', async (context) => {
  const broker = await sharedBroker(...WITH_EVENTS);
  const events = await hear(context, broker, 'topics=numbers');
  assert.equal(events.response.headers['content-type'], 'text/event-stream; charset=utf-8');
  const client = await connectClient(context, urlOf(broker));
  await client.subscribeAsync('a/#');
  const isNumbers =
    (connections: number, subscriptions: number) =>
    ({ data }: { data: Readonly<Record<string, unknown>> }) => {
      const totals = data.totals as Readonly<Record<string, number>>;
      return totals.connections === connections && totals.subscriptions === subscriptions;
    };
  await events.until('the client is counted', isNumbers(1, 1));
  for (let i = 0; i < 10; i += 1) await client.publishAsync('a/b', 'x', { qos: 1 });
  const { data } = await events.until('its messages are', ({ data: { rates } }) => (rates as { messagesIn: number }).messagesIn > 0);
  assert.ok((data.rates as { bytesIn: number }).bytesIn > 0);
});

test('events: alarms, refused clients and the audit log arrive; who asks for one topic gets no other', async (context) => {
  const own = [...WITH_EVENTS, 'node.id=events-1', 'alarms.hold=0s'];
  const broker = await sharedBroker(...own);
  const all = await hear(context, broker, '');
  const alarms = await hear(context, broker, 'topics=alarms');
  const banned = { kind: 'client', value: 'rogue', reason: 'floods' };
  await broker.query({ verb: 'ask', question: BANS.put.name, ask: banned });
  await assert.rejects(connectClient(context, urlOf(broker), { clientId: 'rogue' }));
  const { data: refused } = await all.until('the refusal', ({ event }) => event === 'client');
  assert.deepEqual([refused.what, refused.clientId, refused.tenant, refused.address], ['refused', 'rogue', 'default', '127.0.0.1']);
  assert.match(String(refused.reason), /^ban: /);
  const { data: written } = await all.until('the ban', ({ event, data }) => event === 'audit' && data.event === 'ban.written');
  assert.equal((written.record as { value: string }).value, 'rogue');
  await all.until('the refusal in the audit log', ({ event, data }) => event === 'audit' && data.event === 'ban.refused');

  await sharedBroker(...own, 'alarms.disk_free_low=1024TiB');
  // Without a hold time, a busy moment raises the CPU alarm too.
  const isDiskAlarm = ({ event, data }: HeardEvent): boolean => event === 'alarm' && data.name === 'disk-low';
  const { data } = await alarms.until('an alarm', isDiskAlarm);
  assert.deepEqual([data.name, data.subject, data.deactivatedAtMs], ['disk-low', '', null]);
  await all.until('the alarm', isDiskAlarm);
  assert.deepEqual(new Set(alarms.events.map(({ event }) => event)), new Set(['alarm']));
});

test('events: clients of all shards connect, subscribe, unsubscribe and go', async (context) => {
  const broker = await sharedBroker(...WITH_EVENTS);
  const events = await hear(context, broker, 'topics=clients');
  const names = ['c-0', 'c-1', 'c-2', 'c-3'];
  for (const clientId of names) {
    const client = await connectClient(context, urlOf(broker), { clientId });
    await client.subscribeAsync('a/#', { qos: 1 });
    await client.unsubscribeAsync('a/#');
    await client.endAsync();
  }
  const whatOf = (clientId: string): unknown[] =>
    events.events.filter(({ data }) => data.clientId === clientId).map(({ data }) => data.what);
  await eventually('all have gone', () => names.every((name) => whatOf(name).includes('disconnected')));
  for (const name of names) assert.deepEqual(whatOf(name), ['connected', 'subscribed', 'unsubscribed', 'disconnected']);
  const { data } = events.events[0];
  assert.deepEqual([data.tenant, data.address, typeof data.atMs], ['default', '127.0.0.1', 'number']);
});

test('events: messages of a filter come as a subscriber gets them, of any QoS, with the name of their client', async (context) => {
  const broker = await sharedBroker(...WITH_EVENTS);
  const events = await hear(context, broker, `filter=${encodeURIComponent('m/+')}`);
  const expected: string[] = [];
  for (const clientId of ['p-0', 'p-1', 'p-2', 'p-3']) {
    const client = await connectClient(context, urlOf(broker), { clientId, protocolVersion: 5 });
    for (const qos of [0, 1, 2] as const)
      for (const topic of ['m/a', 'm/b', 'other']) {
        await client.publishAsync(topic, `${qos}`, { qos });
        if (topic !== 'other') expected.push(`${clientId} ${topic} ${qos} ${qos}`);
      }
    await client.publishAsync('$SYS/m', 'refused', { qos: 1 }).catch(() => {});
  }
  const messages = (): readonly HeardEvent[] => events.events.filter(({ event }) => event === 'message');
  await eventually('all are there', () => messages().length >= expected.length);
  const heard = messages().map(({ data }) => `${data.clientId} ${data.topic} ${data.qos} ${(data.payload as { text: string }).text}`);
  assert.deepEqual(heard.sort(), expected.sort());

  const client = await connectClient(context, urlOf(broker), { protocolVersion: 5 });
  await client.publishAsync('m/long', 'ä'.repeat(50_000), { qos: 1, retain: true });
  await client.publishAsync('m/bytes', Buffer.from([0xff, 0x00]), { properties: { contentType: 'x' } });
  const { data: long } = await events.until('the long one', ({ data }) => data.topic === 'm/long');
  assert.deepEqual([long.bytes, long.isCut, long.retain], [100_000, true, true]);
  assert.match((long.payload as { text: string }).text, /^ä{32767}$/);
  const { data: bytes } = await events.until('the one that is no text', ({ data }) => data.topic === 'm/bytes');
  assert.deepEqual([bytes.payload, bytes.bytes, bytes.isCut], [{ base64: '/wA=' }, 2, false]);
});

test('events: of a flood a listener gets some hundred messages a second, and hears how many are left out', async (context) => {
  const broker = await sharedBroker(...WITH_EVENTS);
  const events = await hear(context, broker, 'filter=flood');
  const client = await connectClient(context, urlOf(broker));
  for (let i = 0; i < 2000; i += 1) client.publish('flood', `${i}`);
  const countOf = (name: string): number => events.events.filter(({ event }) => event === name).length;
  const skipped = (): number => events.events.reduce((sum, { event, data }) => sum + (event === 'skipped' ? Number(data.count) : 0), 0);
  await eventually('each is told or counted', () => countOf('message') + skipped() >= 2000);
  assert.equal(countOf('message') + skipped(), 2000);
  assert.ok(countOf('message') >= 200 && skipped() > 0);
});

test('events: who comes back misses nothing, and hears it where that cannot be', async (context) => {
  const broker = await sharedBroker(...WITH_EVENTS, 'node.id=events-2');
  const ban = (value: string): Promise<object> => broker.query({ verb: 'ask', question: BANS.put.name, ask: { kind: 'client', value } });
  const valuesOf = ({ events }: EventClient): unknown[] =>
    events.filter(({ data }) => data.event === 'ban.written').map(({ data }) => (data.record as { value: string }).value);
  const first = await hear(context, broker, 'topics=audit');
  await ban('b-0');
  await first.until('the first ban', ({ data }) => data.event === 'ban.written');
  first.response.destroy();
  for (let i = 1; i < 5; i += 1) await ban(`b-${i}`);
  const second = await hear(context, broker, 'topics=audit', first.lastId);
  await ban('b-5');
  await eventually('all are there', () => valuesOf(second).length >= 5);
  assert.deepEqual(valuesOf(second), ['b-1', 'b-2', 'b-3', 'b-4', 'b-5']);

  const other = await hear(context, broker, 'topics=audit', 'of-another-run');
  const { data } = await other.until('the gap', ({ event }) => event === 'skipped');
  assert.deepEqual(data, { count: null, of: 'audit' });
});

test('events: a stream ends in order when the HTTP port is another', async (context) => {
  const broker = await sharedBroker(...WITH_EVENTS);
  const events = await hear(context, broker, 'topics=alarms');
  await sharedBroker(...WITH_EVENTS, 'http.token=another-token-than-before');
  await events.closed();
  assert.ok(events.hasEnded, 'browsers connect again');
});

test('events: who may see one tenant hears nothing of another, and nothing at all once the token is gone', async (context) => {
  const broker = await sharedBroker(...WITH_EVENTS, 'node.id=events-3');
  await broker.query({ verb: 'ask', question: TENANTS.put.name, ask: { name: 'acme' } });
  await admitAnonymous(broker, 'acme');
  const ask = { name: 'of-acme', role: 'viewer', tenant: 'acme' };
  const { token } = TOKEN_ADD.answers.parse(await broker.query({ verb: 'ask', question: TOKEN_ADD.name, ask }));
  const ofAcme = await hear(context, broker, 'topics=numbers,clients,audit&filter=%23', '', token);
  assert.equal((await hear(context, broker, 'filter=%23&tenant=default', '', token)).response.statusCode, 403);
  const ofAll = await hear(context, broker, 'topics=clients');

  const other = await connectClient(context, urlOf(broker), { clientId: 'of-default' });
  await other.publishAsync('t', 'of default', { qos: 1 });
  const properties = { userProperties: { tenant: 'acme' } };
  let own: MqttClient | null = null;
  await eventually('the tenant can be entered', async () => {
    own = await connectClient(context, urlOf(broker), { clientId: 'of-acme', protocolVersion: 5, properties }).catch(() => null);
    return own !== null;
  });
  await (own as unknown as MqttClient).publishAsync('t', 'of acme', { qos: 1 });
  const { data } = await ofAcme.until('its message', ({ event }) => event === 'message');
  assert.deepEqual([data.clientId, data.payload], ['of-acme', { text: 'of acme' }]);
  await ofAcme.until('numbers', ({ event }) => event === 'numbers');
  await ofAll.until('the other client', ({ data: { clientId } }) => clientId === 'of-default');
  assert.deepEqual(
    ofAcme.events.filter((event) => JSON.stringify(event).includes('default')),
    [],
  );

  await broker.query({ verb: 'ask', question: TOKEN_DELETE.name, ask: { name: 'of-acme' } });
  await ofAcme.closed();
});

test('events: there are 32 listeners at most, and the next one hears why it is none', async (context) => {
  const broker = await sharedBroker(...WITH_EVENTS);
  const listeners = await Promise.all(Array.from({ length: 33 }, () => hear(context, broker, 'topics=alarms')));
  const refused = listeners.filter(({ response }) => response.statusCode === 429);
  assert.equal(refused.length, 1);
});

test('events: without the token, and with topics that there are not, nobody listens', async (context) => {
  const broker = await sharedBroker(...WITH_EVENTS);
  const url = `http://${broker.httpAddress}/api/v1/events`;
  assert.equal((await fetch(url)).status, 401);
  const { response } = await hear(context, broker, 'topics=weather');
  assert.equal(response.statusCode, 400);
});
