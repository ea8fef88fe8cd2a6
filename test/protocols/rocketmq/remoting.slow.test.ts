import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { deflateSync } from 'node:zlib';
import { GROUP_SHOW } from '../../../src/admin/questions/groups.js';
import { EXPLAIN } from '../../../src/admin/questions/mqtt-explain.js';
import type { ListenerHandOver } from '../../../src/runtime/serving/shard/orders.js';
import { RocketMqListeners } from '../../../src/runtime/serving/shard/rocketmq-parts.js';
import { Operator } from '../../auth/operator.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { RocketMqStage } from './broker.js';
import { WITH_ROCKETMQ } from './listeners.js';
import { COMMIT, dialPort, LOST, ok, RemotingClient, ROLLBACK } from './remoting-client.js';
import { bodiesOf, jsonOf, messagesOf, sentPosition } from './remoting-frames.js';

const WAIT = { suspendTimeoutMillis: 30_000 };
const AT_ONCE = { pollTime: 0 };

for (const isBinary of [false, true])
  test(`rocketmq: a pull is held while later requests are answered, and one-way requests are not (binary: ${isBinary})`, async (context) => {
    const client = Object.assign((await RocketMqStage.open(context)).remoting(), { isBinary });
    const topic = `held-${isBinary}`;
    await ok(client.putTopic(topic));
    const pulled = client.pull('readers', topic, 0, WAIT);
    client.tell(9999, {});
    assert.equal((await client.ask(30, { topic, queueId: 0 })).fields.offset, '0');
    client.tell(310, { a: 'producers', b: topic, e: 0, i: 'name\u0001价格' }, 'one way');
    const [{ body, properties }] = messagesOf(await pulled);
    assert.deepEqual([body, properties.name, (await pulled).isBinary], ['one way', '价格', isBinary]);
    await ok(client.settle('poppers', messagesOf(await client.pop('poppers', topic))[0]));
    assert.deepEqual(client.heard, []);
  });

test('rocketmq: sends keep their order while their topic is created, and a filtered pull advances', async (context) => {
  const client = (await RocketMqStage.open(context)).remoting();
  const bodies = Array.from({ length: 40 }, (_, at) => String(at));
  await Promise.all(bodies.map((body) => ok(client.send('created', deflateSync(body), { TAGS: 'Aa', n: body }, { f: 1 }))));
  assert.deepEqual(bodiesOf(await client.pull('readers', 'created', 0, { maxMsgNums: 100 })), bodies.slice(0, 32));
  const { code, fields } = await client.pull('readers', 'created', 0, { subscription: 'BB' }); // It has the hash of "Aa".
  assert.deepEqual([code, fields.nextBeginOffset], [20, '40']);
  for (const [subscription, expected] of Object.entries({ 'n > 37.5': '38,39', "n IN ('4', '5') AND m IS NULL": '4,5', 'NOT (m = 1)': '' }))
    assert.equal(bodiesOf(await client.pull('readers', 'created', 0, { subscription, expressionType: 'SQL92' })).join(), expected);
});

test('rocketmq: members on all shards see one list, and hear when one has gone', async (context) => {
  const stage = await RocketMqStage.open(context);
  const ids = ['a', 'b', 'c', 'd', 'e', 'f'];
  const clients = ids.map(() => stage.remoting());
  const listOf = async (client: RemotingClient) => jsonOf(await client.ask(38, { consumerGroup: 'crowd' })).consumerIdList;
  await Promise.all(clients.map((client, at) => ok(client.join(ids[at], 'crowd', { topic: 'any' }))));
  for (const client of clients) assert.deepEqual(await listOf(client), ids);
  const lists: string[] = [];
  clients[1].onRequest = async () => lists.push((await listOf(clients[1])).join(''));
  clients[0].close();
  await eventually('a notice has led to the new list', () => lists.includes('bcdef'));
  clients[1].onRequest = () => {};
});

test('rocketmq: delay levels count from 1, retries from level 3, and the last failure is a dead letter', async (context) => {
  const client = (await RocketMqStage.open(context, 'rocketmq.delay_levels=300ms 1h 200ms 1h')).remoting();
  await ok(client.send('levels', 'never', { DELAY: 2 }));
  const sentMs = Date.now();
  await ok(client.send('levels', 'soon', { DELAY: 1 }));
  const [first] = messagesOf(await client.pull('failing', 'levels', 0, WAIT));
  assert.deepEqual([first.body, Date.now() - sentMs >= 300], ['soon', true]);
  const sendBack = (offset: number) => ok(client.ask(36, { group: 'failing', offset, delayLevel: 0, maxReconsumeTimes: 1 }));
  await sendBack(first.position);
  const [again] = messagesOf(await client.pull('failing', '%RETRY%failing', 0, WAIT));
  assert.deepEqual([again.retries, again.properties.RETRY_TOPIC, again.properties.DELAY], [1, 'levels', '3']);
  await sendBack(again.position);
  assert.deepEqual(bodiesOf(await client.pull('operators', '%DLQ%failing', 0)), ['soon']);
});

test('rocketmq: a recalled message does not come, and one that is due cannot be recalled', async (context) => {
  const client = (await RocketMqStage.open(context)).remoting();
  const send = async (id: string) => (await ok(client.send('recalls', id, { UNIQ_KEY: id, TIMER_DELAY_MS: 3000 }))).fields.recallHandle;
  await ok(client.ask(370, { topic: 'recalls', recallHandle: await send('recalled') }));
  const recallHandle = await send('kept');
  assert.deepEqual(bodiesOf(await client.pull('readers', 'recalls', 0, WAIT)), ['kept']);
  assert.equal((await client.ask(370, { topic: 'recalls', recallHandle })).code, 604);
});

test('rocketmq: a half message blocks nothing, any producer of its group is asked, and the first outcome stands', async (context) => {
  const stage = await RocketMqStage.open(context);
  const [gone, other] = [stage.remoting(), stage.remoting()];
  const position = sentPosition(await ok(gone.prepare('halves', 'half', 'shops')));
  gone.close();
  await ok(other.send('halves', 'plain'));
  assert.deepEqual(bodiesOf(await other.pull('readers', 'halves', 0)), ['plain']);
  assert.equal((await other.ask(33, { offset: position })).code, 1);
  await ok(other.announceProducer('other', 'shops'));
  await eventually('the check has come', () => other.heard.length > 0);
  assert.deepEqual([other.heard[0].code, other.heard[0].fields.commitLogOffset], [39, String(position)]);
  for (const outcome of [COMMIT, COMMIT, ROLLBACK]) await ok(other.endTransaction(position, outcome, 'shops'));
  assert.deepEqual(bodiesOf(await other.pull('readers', 'halves', 0)), ['plain', 'half']);
});

test('rocketmq: a popped message is invisible until its time, an old handle is void, and its attempts end', async (context) => {
  const client = (await RocketMqStage.open(context)).remoting();
  await ok(client.ask(200, {}, { groupName: 'twice', retryMaxTimes: 1 }));
  await ok(client.send('leases', 'poison'));
  const [first] = messagesOf(await client.pop('twice', 'leases'));
  assert.equal((await client.pop('twice', 'leases', AT_ONCE)).code, 210);
  await ok(client.settle('twice', first, 50));
  const [second] = messagesOf(await client.pop('twice', 'leases'));
  assert.deepEqual([second.retries, (await client.settle('twice', first)).code], [1, 208]);
  await ok(client.settle('twice', second, 0));
  const waiting = client.pop('twice', 'leases');
  await eventually('it is a dead letter', async () => bodiesOf(await client.pull('operators', '%DLQ%twice', 0)).join() === 'poison');
  await ok(client.send('leases', 'next'));
  assert.deepEqual(bodiesOf(await waiting), ['next']);
});

test('rocketmq: operators see the lag of a group that pops, and a reset brings its messages again', async (context) => {
  const stage = await RocketMqStage.open(context);
  const [client, operator] = [stage.remoting(), new Operator(stage.node)];
  await ok(client.putTopic('shop|orders'));
  for (const body of ['a', 'b', 'c']) await ok(client.send('shop|orders', body));
  await ok(client.join('worker', 'lagging', { topic: 'shop|orders' }));
  await ok(client.settle('lagging', messagesOf(await client.pop('lagging', 'shop|orders'))[0]));
  const shown = async () => (await operator.ask(GROUP_SHOW, { group: 'lagging' })).group;
  await eventually('the lag is shown', async () => (await shown()).lag === 2);
  assert.deepEqual([(await shown()).protocolType, (await shown()).members], ['rocketmq', 1]);
  const { sentences } = await operator.ask(EXPLAIN, { clientId: 'worker', topic: 'shop|orders' });
  assert.match(sentences.join(' '), /over RocketMQ.*It fetches "shop\.orders".*group "lagging".*the lag is 2 records/);
  await ok(client.ask(222, { group: 'lagging', topic: 'shop|orders', timestamp: 0 }));
  assert.deepEqual(bodiesOf(await client.pop('lagging', 'shop|orders')), ['a', 'b', 'c']);
});

test('rocketmq: bad input gets an error that names it, and a broken frame ends only its connection', async (context) => {
  const client = (await RocketMqStage.open(context)).remoting();
  assert.match((await client.send('bad', 'x', {}, { e: 'first' })).remark, /field e .* an integer/);
  assert.match((await client.send('bad', 'x', {}, { f: 1 })).remark, /not valid zlib/);
  assert.match((await client.send('a||b', 'x')).remark, /topic "a\|\|b" is not valid/);
  client.write(Buffer.from('00000005000000017b', 'hex'));
  assert.equal((await client.ask(106)).code, LOST);
  await ok(client.ask(106));
});

test('rocketmq: a route never names the address that stands for all interfaces', () => {
  for (const host of ['0.0.0.0', '::']) {
    const listeners = new RocketMqListeners();
    const definition = { tag: 1, name: 'rocketmq.broker', host, advertised_host: '', advertised_port: 0 };
    listeners.take([{ definition, port: 10_911 } as ListenerHandOver]);
    assert.match(listeners.address.authority, /^(?!0\.0\.0\.0:|\[::\]).+:10911$/);
  }
});

test('rocketmq: listeners whose ports are taken give way, and the name server stands in for the broker', async (context) => {
  const others = [createServer(), createServer()].map((server) => server.listen(0, '127.0.0.1'));
  await Promise.all(others.map((server) => once(server, 'listening')));
  const taken = ['broker', 'grpc'].flatMap((name, at) => [
    `rocketmq.${name}.enabled=auto`,
    `rocketmq.${name}.port=${(others[at].address() as AddressInfo).port}`,
  ]);
  const broker = new BrokerProcess({ settings: [...WITH_ROCKETMQ, ...taken] });
  context.after(() => Promise.all([broker.dispose(), ...others.map((server) => server.close())]));
  await broker.start();
  const port = broker.portOf('rocketmq.name_server');
  const client = new RemotingClient(dialPort(port));
  context.after(() => client.close());
  await ok(client.send('orders', 'x'));
  assert.equal(jsonOf(await client.ask(105, { topic: 'orders' })).brokerDatas[0].brokerAddrs[0], `127.0.0.1:${port}`);
  assert.deepEqual(
    broker.log.filter(({ level }) => level === 'error'),
    [],
  );
});
