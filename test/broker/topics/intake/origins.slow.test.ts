import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { batchOfRecords } from '../../../../src/broker/topics/streams/record-batch.js';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import { RawClient } from '../../../clients/raw-client.js';
import { connectClient, connectInbox } from '../../../clients/running-broker.js';
import { firstBatch, produce, publishAll, Received } from '../../../protocols/amqp/crossing/clients.js';
import { produceOf } from '../../../protocols/kafka/requests.js';
import { PASSWORD, Stage, stopBroker } from './stage.js';

const FORGED = '["boss","root","192.0.2.1"]';
const V5 = { protocolVersion: 5 } as const;

after(stopBroker);

async function errorOf({ kafka }: Stage, stream: string, batch: Uint8Array): Promise<number> {
  return (await kafka.ask(PRODUCE, 9, produceOf(stream, 0, batch))).responses[0].partitionResponses[0].errorCode;
}

test('origins: every QoS, wills and delayed messages have theirs on every shard, and subscribers are not sent it', async (context) => {
  const stage = await Stage.open(context);
  await stage.create('who', '--store-origin', '--partitions', '6');
  const away = { ...V5, clientId: 'away', clean: false, properties: { sessionExpiryInterval: 600 } };
  const sleeper = await connectClient(context, stage.url, away);
  await sleeper.subscribeAsync('who/#', { qos: 1 });
  await sleeper.endAsync();
  for (let n = 0; n < 6; n += 1) {
    const clientId = `pump "${n}" ü`;
    const will = { topic: `${n % 2 === 0 ? '' : '$delayed/1/'}who/will`, payload: Buffer.from(clientId), qos: 1 } as const;
    const client = await connectClient(context, stage.url, { clientId, protocolVersion: n < 3 ? 4 : 5, will });
    for (const qos of [0, 1, 2] as const) await client.publishAsync(`who/${n}/${qos}`, clientId, { qos, retain: qos === 2 });
    await client.publishAsync('$delayed/1/who/late', clientId, { qos: 1 });
    client.stream.destroy();
  }
  const records = await stage.records('who', 30, 6);
  for (const { origin, text, qos, isRetained } of records)
    assert.deepEqual([origin?.clientId, origin?.address, isRetained], [text, '127.0.0.1', qos === 2]);
  const { inbox } = await connectInbox(context, stage.url, away);
  for (const { properties } of await inbox.until(24)) assert.deepEqual(properties, {});
  const reader = await Received.from(await stage.channel(), 'who', { 'x-stream-offset': 'first' });
  await reader.until(30);
  assert.doesNotMatch(JSON.stringify(reader.messages.map(({ properties }) => properties)), /origin|pump/);
});

test('origins: no header of any protocol becomes one, before or after the option is set', async (context) => {
  const stage = await Stage.open(context);
  await stage.create('claims');
  const client = await connectClient(context, stage.url, { ...V5, clientId: 'honest' });
  const channel = await stage.channel();
  const sendAll = async (): Promise<void> => {
    await client.publishAsync('claims/a', 'mqtt', { qos: 1, properties: { userProperties: { 'mq:origin': FORGED } } });
    await publishAll(channel, 'amq.topic', 'claims.a', ['amqp'], { headers: { 'mq:origin': FORGED } });
    assert.equal((await stage.remoting().send('claims', 'rocketmq', { 'mq:origin': FORGED })).code, 0);
    const headers = [[Buffer.from('mq:origin'), Buffer.from(FORGED)] as const];
    const honest = { key: null, value: Buffer.from('mq:origin'), headers: [[Buffer.from('mq:origix'), Buffer.from('mq:origin')] as const] };
    assert.equal(await errorOf(stage, 'claims', batchOfRecords([honest, { ...honest, headers }], Date.now())), ERROR.invalidRecord);
    await produce(stage.kafka, 'claims', 0, batchOfRecords([honest], Date.now()));
  };
  await sendAll();
  await stage.ctl('stream', 'change', 'claims', '--store-origin');
  await stage.ctl('stream', 'change', 'claims', '--retention-time', '9d');
  assert.match(await stage.ctl('stream', 'describe', 'claims'), /Origins +stored/);
  await sendAll();
  await stage.ctl('stream', 'change', 'claims', '--no-store-origin');
  await sendAll();
  const records = await stage.records('claims');
  const [none, local] = [[null, null, null, null], '127.0.0.1'];
  assert.deepEqual(
    records.map(({ origin }) => origin?.address ?? null),
    [...none, local, local, local, null, ...none],
  );
  assert.deepEqual([records[4].origin?.clientId, records[4].headers], ['honest', { 'mq:origin': FORGED }]);
});

test('origins: a batch that a Kafka producer replays is refused, and an overlong name is not shortened', async (context) => {
  const stage = await Stage.open(context);
  await stage.create('replayed', '--store-origin');
  await (await connectClient(context, stage.url, { clientId: 'real' })).publishAsync('replayed/a', 'x', { qos: 1 });
  assert.equal(await errorOf(stage, 'replayed', (await firstBatch(stage.kafka, 'replayed')).stored), ERROR.invalidRecord);
  await (await connectClient(context, stage.url, { clientId: 'x'.repeat(257) })).publishAsync('replayed/a', 'x', { qos: 1 });
  assert.deepEqual(
    (await stage.records('replayed')).map(({ origin }) => origin?.clientId),
    ['real', ''],
  );
});

test('client events: those of the tenant are stored in order, and no client can write one', async (context) => {
  const stage = await Stage.open(context);
  await stage.create('events', '--filters', '$events/#');
  context.after(() => stage.ctl('stream', 'delete', 'events', '--yes'));
  await stage.ctl('tenant', 'set', 'elsewhere');
  await stage.addUser('ann', 'elsewhere');
  await connectClient(context, stage.url, { clientId: 'device', username: 'elsewhere@ann', password: PASSWORD });
  const topic = '$events/client/connected';
  const forger = await RawClient.connect(context, stage.url, { clientId: 'forger', will: { topic, payload: Buffer.from('{}'), qos: 1 } });
  assert.equal(await forger.publish({ topic, payload: '{}' }, 1), 0x87);
  await RawClient.connect(context, stage.url, { clientId: 'forger' }); // Its CONNACK waits for the will.
  const headers = [[Buffer.from('mq:event'), Buffer.alloc(0)] as const];
  await produce(stage.kafka, 'events', 0, batchOfRecords([{ key: Buffer.from(topic), value: Buffer.from('{}'), headers }], Date.now()));
  await assert.rejects(RawClient.connect(context, stage.url, { clientId: 'refused', properties: { authenticationMethod: 'none' } }));
  const device = await connectClient(context, stage.url, { clientId: 'device', keepalive: 33 });
  await device.subscribeAsync('a/+', { qos: 1 });
  await device.unsubscribeAsync('a/+');
  await device.endAsync();

  const records = await stage.records('events', 12);
  assert.deepEqual(
    records.filter(({ isEvent }) => !isEvent).map((record) => record.topic),
    [null],
  );
  const eventsOf = (id: string) =>
    records.map((one) => ({ ...JSON.parse(one.text), at: one.topic })).filter(({ clientid }) => clientid === id);
  const [connack, connected, subscribed, unsubscribed, disconnected, ...more] = eventsOf('device');
  assert.deepEqual([connack.at, connack.reason_code], ['$events/client/connack', 'connection_accepted']);
  assert.deepEqual([connected.at, connected.event, connected.keepalive, connected.node], [topic, 'client.connected', 33, 'intake']);
  assert.match(connected.peername, /^127\.0\.0\.1:\d+$/);
  assert.deepEqual([subscribed.at, subscribed.topic, subscribed.qos], ['$events/session/subscribed', 'a/+', 1]);
  assert.deepEqual([unsubscribed.event, unsubscribed.topic], ['session.unsubscribed', 'a/+']);
  assert.deepEqual([disconnected.reason, disconnected.peername, more], ['normal', connected.peername, []]);
  assert.deepEqual(
    eventsOf('refused').map((event) => event.reason_code),
    ['bad_authentication_method'],
  );
  assert.deepEqual(
    eventsOf('forger').flatMap((event) => event.reason ?? []),
    ['takenover'],
  );
});

test('origins: the default stream can store them, with the name of the user', async (context) => {
  const stage = await Stage.open(context);
  await stage.ctl('stream', 'change', 'mqtt', '--store-origin');
  await stage.addUser('bob', 'default');
  const client = await connectClient(context, stage.url, { clientId: 'van', username: 'bob', password: PASSWORD });
  await client.publishAsync('any/where', 'x', { qos: 1 });
  const record = (await stage.records('mqtt', 1, 18)).find(({ topic }) => topic === 'any/where');
  assert.deepEqual(record?.origin, { clientId: 'van', userName: 'bob', address: '127.0.0.1' });
});

test('events: those of one client keep their order when it reconnects or is taken over on another shard', async (context) => {
  const stage = await Stage.open(context);
  await stage.create('presence', '--filters', '$events/client/connected,$events/client/disconnected');
  context.after(() => stage.ctl('stream', 'delete', 'presence', '--yes'));
  const ids = Array.from({ length: 60 }, (_, n) => `roamer-${n}`);
  for (const clientId of ids) {
    await (await connectClient(context, stage.url, { clientId })).endAsync();
    await RawClient.connect(context, stage.url, { clientId });
    await RawClient.connect(context, stage.url, { clientId });
  }
  let events: { clientid: string; event: string }[] = [];
  // The clients of earlier tests may add events.
  for (let count = 0; events.length < 5 * ids.length;) {
    const records = await stage.records('presence', count + 5 * ids.length - events.length);
    count = records.length;
    events = records.map(({ text }) => JSON.parse(text)).filter(({ clientid }) => ids.includes(clientid));
  }
  for (const id of ids) {
    const kinds = events.filter(({ clientid }) => clientid === id).map(({ event }) => event.replace('client.', ''));
    assert.deepEqual(kinds, ['connected', 'disconnected', 'connected', 'disconnected', 'connected'], id);
  }
});
