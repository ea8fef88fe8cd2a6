import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { eventually } from '../resilience/deadline.js';
import { closeOf, connectClient, connectInbox, type Inbox, type Received, urlOf } from './running-broker.js';
import { sharedBroker } from './shared-broker.js';

/* What the server says under `$SYS`, seen by other people's clients. */

/** It says how it is called, and a shard of it dies. */
const OWN = 'node.id=n1';

test('$SYS: the topics of Mosquitto 2.0 count payloads, stored records, shared subscriptions and expired sessions', async (context) => {
  const url = urlOf(await sharedBroker('node.id=figures', 'runtime.shards=3', 'mqtt.sys_interval=1s', 'mqtt.client_events=false'));
  const connect = (options = {}): ReturnType<typeof connectInbox> => connectInbox(context, url, { protocolVersion: 5, ...options });
  await (await connect({ clean: false, clientId: 'brief', properties: { sessionExpiryInterval: 1 } })).client.endAsync();
  const receivers = [await connect(), await connect({ protocolVersion: 4 }), await connect({ properties: { topicAliasMaximum: 5 } })];
  for (const { client } of receivers) await client.subscribeAsync('data', { qos: 1 });
  const { client: publisher } = await connect();
  await publisher.subscribeAsync('$share/g/other');
  const properties = { userProperties: { unit: 'none' } };
  await Promise.all([
    publisher.publishAsync('data', 'x'.repeat(100_000), { qos: 0 }),
    publisher.publishAsync('data', 'x'.repeat(200_000), { qos: 1 }),
    publisher.publishAsync('data', 'x'.repeat(400_000), { qos: 1, properties }),
    publisher.publishAsync('data', 'x'.repeat(300_000), { qos: 2 }),
  ]);
  for (const { inbox } of receivers) await inbox.until(4);
  const { client, inbox } = await connect();
  await client.subscribeAsync('$SYS/broker/#');
  const values = (): Map<string, string> =>
    new Map(inbox.messages.map(({ topic, payload }) => [topic.slice('$SYS/broker/'.length), payload]));
  const expected = {
    'publish/bytes/received': '1000000',
    'messages/stored': '3',
    'store/messages/count': '3',
    'subscriptions/count': '4',
    'shared_subscriptions/count': '1',
    'clients/expired': '1',
    'clients/active': '5',
  };
  const found = (): object => Object.fromEntries(Object.keys(expected).map((name) => [name, values().get(name)]));
  await eventually('the figures are current', () => isDeepStrictEqual(found(), expected), 30_000).catch(() => {}); // The assertion names them.
  assert.deepEqual(found(), expected);
  // The figures themselves are sent too.
  assert.equal(Math.floor(Number(values().get('publish/bytes/sent')) / 50_000), 60);
  assert.equal(Math.floor(Number(values().get('store/messages/bytes')) / 50_000), 18);
  assert.ok(Number(values().get('load/connections/1min')) > 0);
  assert.equal(values().size, 54, "Mosquitto's 53 topics, and the timestamp");
});

test('$SYS: who subscribes has the numbers at once, as retained, and again at each interval; `#` does not match them', async (context) => {
  const broker = await sharedBroker(OWN, 'mqtt.sys_interval=1s');
  const everything = await connectInbox(context, urlOf(broker));
  await everything.client.subscribeAsync('#');
  for (let i = 0; i < 4; i += 1) {
    const { client, inbox } = await connectInbox(context, urlOf(broker), { protocolVersion: 5 });
    await client.subscribeAsync('$SYS/broker/uptime');
    const [first, second] = await inbox.until(2, 20_000);
    assert.deepEqual([first.topic, first.retain, second.topic, second.retain], ['$SYS/broker/uptime', true, '$SYS/broker/uptime', false]);
    assert.match(second.payload, /^\d+ seconds$/);
  }
  const { client, inbox } = await connectInbox(context, urlOf(broker), { protocolVersion: 5 });
  await client.subscribeAsync('$SYS/brokers/+/stats/connections/count', { qos: 0, rh: 2 });
  const connected = (): Received | undefined => inbox.messages.find(({ payload }) => payload === '6');
  await eventually('six are connected', () => connected() !== undefined, 30_000);
  assert.deepEqual(
    [connected()?.topic, connected()?.retain],
    ['$SYS/brokers/n1/stats/connections/count', false],
    'Retain Handling 2 gets nothing at once',
  );
  const refused = await client.publishAsync('$SYS/broker/uptime', 'forged', { qos: 1 }).then(
    () => 0,
    (error: { code: number }) => error.code,
  );
  assert.equal(refused, 0x87);
  assert.deepEqual(everything.inbox.messages, []);
});

test('$SYS: a subscription on any shard gets each value once an interval', async (context) => {
  const broker = await sharedBroker(OWN, 'mqtt.sys_interval=1s');
  const inboxes = [];
  for (let i = 0; i < 4; i += 1) {
    const { client, inbox } = await connectInbox(context, urlOf(broker), { protocolVersion: 5 });
    await client.subscribeAsync('$SYS/brokers/+/uptime', { qos: 0, rh: 2 });
    inboxes.push(inbox);
  }
  for (const inbox of inboxes) {
    const seconds = (await inbox.until(3, 30_000)).map(({ payload }) => Number(payload));
    for (const [i, value] of seconds.entries()) assert.ok(i === 0 || value > seconds[i - 1], `each once: ${seconds}`);
  }
});

test('client events: who subscribes sees clients of all shards connect, subscribe, unsubscribe and go, as JSON', async (context) => {
  const broker = await sharedBroker(OWN);
  const { client, inbox } = await connectInbox(context, urlOf(broker));
  await client.subscribeAsync('$SYS/brokers/n1/clients/+/+');
  for (const clientId of ['dev-1', 'dev-2', 'a/b']) {
    inbox.messages.length = 0;
    const level = clientId.replace('/', '%2F');
    const device = await connectClient(context, urlOf(broker), {
      clientId,
      protocolVersion: 5,
      keepalive: 33,
      username: 'joe',
      password: 'x',
    });
    await device.subscribeAsync('t/+', { qos: 1 });
    await device.unsubscribeAsync('t/+');
    await device.endAsync();
    const events = (await eventsOf(inbox, level, 4)).map(({ topic, payload }) => [topic.split('/').at(-1), JSON.parse(payload)] as const);
    const [connected, subscribed, unsubscribed, disconnected] = events.map(([, body]) => body as Record<string, unknown>);
    assert.deepEqual(
      events.map(([kind]) => kind),
      ['connected', 'subscribed', 'unsubscribed', 'disconnected'],
    );
    assert.deepEqual(
      [connected['clientid'], connected['keepalive'], connected['proto_ver'], connected['ipaddress']],
      [clientId, 33, 5, '127.0.0.1'],
    );
    assert.deepEqual([subscribed['topic'], (subscribed['subopts'] as Record<string, unknown>)['qos']], ['t/+', 1]);
    assert.deepEqual([unsubscribed['topic'], disconnected['reason']], ['t/+', 'the client disconnected']);
  }
});

test('client events: why a connection ended is said, and nothing is said where they are off', async (context) => {
  const broker = await sharedBroker(OWN);
  const { client, inbox } = await connectInbox(context, urlOf(broker));
  await client.subscribeAsync('$SYS/brokers/+/clients/+/disconnected');
  const first = await connectClient(context, urlOf(broker), { clientId: 'twice' });
  const gone = closeOf(first);
  await connectClient(context, urlOf(broker), { clientId: 'twice' });
  await gone;
  const { payload } = (await inbox.until(1))[0];
  assert.equal((JSON.parse(payload) as Record<string, unknown>)['reason'], 'another connection took the session over');

  const silent = await sharedBroker(OWN, 'mqtt.client_events=false');
  const other = await connectInbox(context, urlOf(silent));
  await other.client.subscribeAsync(['$SYS/brokers/+/clients/+/+', 'end']);
  const device = await connectClient(context, urlOf(silent));
  await device.publishAsync('end', 'end', { qos: 1 });
  assert.deepEqual(
    (await other.inbox.until(1)).map(({ topic }) => topic),
    ['end'],
  );
});

test('alarms: a shard that died raises its alarm for whoever watches, and it is over after its time', async (context) => {
  const broker = await sharedBroker(OWN, 'alarms.event_stays=3s');
  const { client, inbox } = await connectInbox(context, urlOf(broker), { clientId: 'watcher' });
  await client.subscribeAsync('$SYS/brokers/n1/alarms/+');
  const mine = (broker as unknown as { connectionsOf(shard: number): number }).connectionsOf(0) > 0 ? 0 : 1;
  (broker as unknown as { terminateShard(shard: number): void }).terminateShard(1 - mine);
  const [activated, deactivated] = (await inbox.until(2, 30_000)).map(({ topic, payload }) => [topic, JSON.parse(payload)] as const);
  assert.equal(activated[0], '$SYS/brokers/n1/alarms/activate');
  assert.deepEqual([activated[1].name, activated[1].subject], ['shard-restarted', `shard ${1 - mine}`]);
  assert.equal(deactivated[0], '$SYS/brokers/n1/alarms/deactivate');
  assert.ok(deactivated[1].deactivated_at >= activated[1].activated_at + 3000);
});

async function eventsOf(inbox: Inbox, level: string, count: number): Promise<Received[]> {
  const ofClient = (): Received[] => inbox.messages.filter(({ topic }) => topic.split('/')[4] === level);
  await eventually(`${count} events of ${level}`, () => ofClient().length >= count, 30_000);
  return ofClient();
}
