import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLIENT_DETAILS, CLIENTS, type ClientsAsk, type ConnectedClient, DISCONNECT } from '../../../../../src/admin/questions/clients.js';
import { ACL_RULES } from '../../../../../src/admin/questions/mqtt-access.js';
import { ACCESS_TEST } from '../../../../../src/admin/questions/mqtt-access-test.js';
import { CLIENT_LIST } from '../../../../../src/admin/questions/mqtt-clients.js';
import { CLIENT_EXPLAIN, EXPLAIN } from '../../../../../src/admin/questions/mqtt-explain.js';
import { MESSAGE_FOLLOW } from '../../../../../src/admin/questions/mqtt-follow.js';
import { RULE_DELETE_TEST, RULE_PUT_TEST, type RuleTestAnswer } from '../../../../../src/admin/questions/rule-tests.js';
import { TOPIC_DETAILS, TOPIC_TREE } from '../../../../../src/admin/questions/topics.js';
import type { RunningNode } from '../../../../../src/runtime/main/node.js';
import { connectClient, urlOf } from '../../../../clients/running-broker.js';
import { eventually } from '../../../../resilience/deadline.js';
import { sharedNode } from '../../../shared-node.js';
import { askOf } from './consumer-rig.js';
import { connectKafka, fetchFrom, joinAlone, produce, WITH_KAFKA } from './kafka-clients.js';

/* Clients, topics and rule previews for MQTT and Kafka together, on three shards. */

const TOPIC_AUTHORIZATION_FAILED = 29;

async function allClients(node: RunningNode, ask: Partial<ClientsAsk>): Promise<ConnectedClient[]> {
  const rows: ConnectedClient[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page: { readonly items: readonly ConnectedClient[]; readonly next: string | null } = await askOf(node, CLIENTS, {
      ...ask,
      after,
    });
    rows.push(...page.items);
    after = page.next;
  }
  return rows;
}

function lossesOf({ items }: Pick<RuleTestAnswer, 'items'>): string[] {
  const lossText = ({ action, name, isPartial }: RuleTestAnswer['items'][number]['losses'][number]): string =>
    `${action} ${name}${isPartial ? ' in part' : ''}`;
  return items.map(({ clientId, losses }) => `${clientId}: ${losses.map(lossText).sort().join(', ')}`).sort();
}

test('clients: the connections of a Kafka client on all shards are one row, ranked by their sum', async (context) => {
  const node = await sharedNode(...WITH_KAFKA);
  const device = await connectClient(context, urlOf(node), { clientId: 'device', protocolVersion: 5 });
  await device.publishAsync('site/1', 'x', { qos: 1 });
  const single = await connectKafka(context, node, 'single', 'ranked');
  const spread = [];
  for (let count = 0; count < 6; count += 1) spread.push(await connectKafka(context, node, 'spread', 'ranked'));
  // No connection of `spread` sends as much as `single`, but together they send far more.
  await Promise.all([...spread.map((client) => produce(client, 'ranked', 0, 100)), produce(single, 'ranked', 1, 110)]);

  const byName = await allClients(node, { limit: 1 });
  assert.deepEqual(
    byName.map(({ clientId, protocol, connections, messagesIn, protocolVersion, software }) => {
      return [clientId, protocol, connections, messagesIn, protocolVersion, software];
    }),
    [
      ['device', 'mqtt', 1, 1, '5.0', ''],
      ['single', 'kafka', 1, 110, '', 'test-library 1.2'],
      ['spread', 'kafka', 6, 600, '', 'test-library 1.2'],
    ],
  );
  const busiest = await askOf(node, CLIENTS, { sort: 'messagesInRate', limit: 1 });
  assert.deepEqual([busiest.items[0].clientId, busiest.total, busiest.next !== null], ['spread', 3, true]);
  assert.ok(busiest.items[0].bytesIn > 600 * 10);
  assert.equal((await allClients(node, { sort: 'connectedAtMs', limit: 1 })).length, 3);

  const found = async (ask: Partial<ClientsAsk>): Promise<string> => (await allClients(node, ask)).map(({ clientId }) => clientId).join();
  assert.equal(await found({ protocol: 'kafka' }), 'single,spread');
  assert.equal(await found({ listener: 'mqtt.*' }), 'device');
  assert.equal(await found({ address: '127.0.0.*', match: 'sp*' }), 'spread');
  for (const other of [{ address: '10.*' }, { user: 'ann' }, { tenant: 'acme' }]) assert.equal(await found(other), '');
  assert.equal((await askOf(node, CLIENT_LIST, {})).total, 1, 'the list of MQTT clients stays as it was');

  const { connections, uses } = await askOf(node, CLIENT_DETAILS, { clientId: 'spread' });
  assert.equal(new Set(connections.map(({ shard }) => shard)).size, 3);
  assert.deepEqual(
    uses.map(({ action, name, access }) => [action, name, access]),
    [['write-stream', 'ranked', 'allow']],
  );
  await assert.rejects(askOf(node, DISCONNECT, { clientId: 'spread', protocol: 'mqtt' }), /RMQ-1023/);
  assert.match((await askOf(node, DISCONNECT, { clientId: 'spread' })).text, /closed 6 connections/);
  await Promise.all(spread.map(({ closed }) => closed));
  assert.equal(await found({}), 'device,single');
  await assert.rejects(askOf(node, CLIENT_DETAILS, { clientId: 'spread' }), /RMQ-1023/);
  const gone = await askOf(node, CLIENT_EXPLAIN, { clientId: 'spread', topic: 'ranked' });
  assert.match(gone.sentences.join(' '), /The broker disconnected it .*an operator ended the connection/);
});

test('clients: an MQTT and a Kafka client with one id stay apart, and an offline session shows its backlog', async (context) => {
  const node = await sharedNode(...WITH_KAFKA);
  const kept = { clientId: 'twin', clean: false, protocolVersion: 5, properties: { sessionExpiryInterval: 600 } } as const;
  const mqtt = await connectClient(context, urlOf(node), kept);
  await mqtt.subscribeAsync('bills/#', { qos: 1 });
  await mqtt.publishAsync('hello', 'x', { qos: 1 });
  await connectKafka(context, node, 'twin', 'twins');
  const first = await askOf(node, CLIENT_DETAILS, { clientId: 'twin' });
  assert.deepEqual([first.protocol, first.otherProtocols], ['mqtt', ['kafka']]);
  assert.deepEqual(
    first.uses.map(({ action, name, qos }) => `${action} ${name} ${qos}`),
    ['publish hello 1', 'subscribe bills/# 1'],
  );
  assert.equal((await askOf(node, CLIENT_DETAILS, { clientId: 'twin', protocol: 'kafka' })).session, null);
  assert.match((await askOf(node, CLIENT_EXPLAIN, { clientId: 'twin', protocol: 'kafka', topic: 'twins' })).sentences[0], /over Kafka/);

  await mqtt.endAsync();
  const offline = () => askOf(node, CLIENT_DETAILS, { clientId: 'twin', protocol: 'mqtt' });
  await eventually('it is offline', async () => (await offline()).state === 'offline');
  const publisher = await connectClient(context, urlOf(node));
  for (let count = 0; count < 3; count += 1) await publisher.publishAsync('bills/7', 'x', { qos: 1 });
  await eventually('its backlog is counted', async () => (await offline()).backlog.total === 3);
  const { stored, queued, inFlight, lag } = (await offline()).backlog;
  assert.equal(stored + queued + inFlight + lag, 3);
});

test('explain and follow: a Kafka consumer has its group, partitions, lag and rights', async (context) => {
  const node = await sharedNode(...WITH_KAFKA);
  const producer = await connectKafka(context, node, 'shop', 'orders');
  for (let partition = 0; partition < 4; partition += 1) await produce(producer, 'orders', partition, 10);
  const consumer = await connectKafka(context, node, 'billing-1', 'orders');
  const leave = await joinAlone(consumer, 'billing', 'orders', [0, 1], 3);
  await fetchFrom(consumer, 'orders', 0, 3);
  const explain = async (clientId: string, topic: string): Promise<string> => {
    const { verdict, sentences } = await askOf(node, CLIENT_EXPLAIN, { clientId, topic });
    return `${verdict}: ${sentences.join(' ')}`;
  };
  const told =
    /^partly: It is connected over Kafka.* fetches "orders".* "billing" has assigned it 2 of the 4 partitions \(0, 1\).* 14 records/;
  assert.match(await explain('billing-1', 'orders'), told);
  assert.equal((await askOf(node, EXPLAIN, { clientId: 'billing-1', topic: 'orders' })).verdict, 'partly');
  assert.match(await explain('billing-1', 'nowhere'), /^no: .*"nowhere" does not exist/);
  assert.match(await explain('billing-1', 'site/1'), /^no: .*those messages are in "mqtt".* does not fetch "mqtt". It fetches "orders"/);
  assert.match(await explain('shop', 'orders'), /^no: .*It has not fetched any topic/);
  const details = await askOf(node, CLIENT_DETAILS, { clientId: 'billing-1' });
  assert.deepEqual(details.assignments, [{ group: 'billing', stream: 'orders', partitions: [0, 1], lag: 14 }]);
  assert.deepEqual([details.backlog.total, details.client?.messagesOut], [14, 10]);

  const followed = await askOf(node, MESSAGE_FOLLOW, { topic: 'orders', payload: 'x' });
  assert.deepEqual([followed.stream?.name, followed.groups.map(({ group, members }) => [group, members])], ['orders', [['billing', 1]]]);

  await askOf(node, ACL_RULES.put, { name: 'shut', permission: 'deny', actions: ['read-stream', 'write-stream'], filter: 'orders' });
  await eventually('the rule applies', async () => (await fetchFrom(consumer, 'orders', 0, 3)) === TOPIC_AUTHORIZATION_FAILED);
  await eventually('it is explained', async () =>
    /^no: .*do not let it read "orders": rule "shut"/.test(await explain('billing-1', 'orders')),
  );
  const tested = await askOf(node, ACCESS_TEST, { clientId: 'billing-1', action: 'read-stream', topic: 'other' });
  assert.equal(tested.isOfSession, true, 'a test of access uses the identity of the connected Kafka client');
  await eventually('the producer is refused', () =>
    produce(producer, 'orders', 0, 7).then(
      () => false,
      () => true,
    ),
  );
  const [{ clientId, refused }] = (await askOf(node, CLIENTS, { sort: 'refused' })).items;
  assert.deepEqual([clientId, refused], ['shop', 7]);
  await leave();
});

test('topics: the tree has MQTT levels and Kafka topics by rate, and a Kafka topic names its stream and clients', async (context) => {
  const node = await sharedNode(...WITH_KAFKA);
  const devices = [];
  for (let count = 0; count < 3; count += 1) devices.push(await connectClient(context, urlOf(node), { clientId: `tree-${count}` }));
  for (const [at, device] of devices.entries())
    for (const topic of ['tree/all', `tree/${at}/heat`, 'tree//empty']) await device.publishAsync(topic, 'x', { qos: 1 });
  const producer = await connectKafka(context, node, 'till', 'sales');
  await produce(producer, 'sales', 0, 5000);
  await fetchFrom(await connectKafka(context, node, 'report', 'sales'), 'sales', 0, 0);

  const { items: top } = await askOf(node, TOPIC_TREE, {});
  assert.deepEqual([top[0].topic, top[0].isStream, top[0].hasChildren], ['sales', true, false]);
  const branch = top.find(({ topic }) => topic === 'tree');
  assert.deepEqual([branch?.isTopic, branch?.hasChildren, (branch?.messagesRate ?? 0) > 0], [false, true, true]);
  const names: string[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page: Awaited<ReturnType<typeof TOPIC_TREE.answers.parse>> = await askOf(node, TOPIC_TREE, {
      prefix: 'tree/',
      sort: 'name',
      limit: 2,
      after,
    });
    names.push(...page.items.map(({ topic }) => topic));
    after = page.next;
  }
  assert.deepEqual(names, ['tree/', 'tree/0', 'tree/1', 'tree/2', 'tree/all']);
  assert.equal((await askOf(node, TOPIC_TREE, { match: 'tree*heat' })).total, 3);
  assert.equal((await askOf(node, TOPIC_TREE, { tenant: 'acme' })).total, 0);

  const sales = await askOf(node, TOPIC_DETAILS, { topic: 'sales' });
  const ids = (clients: readonly { readonly clientId: string }[]): string => clients.map(({ clientId }) => clientId).join();
  assert.deepEqual([sales.stream, sales.isStream, ids(sales.writers), ids(sales.readers)], ['sales', true, 'till', 'report']);
  const all = await askOf(node, TOPIC_DETAILS, { topic: 'tree/all' });
  assert.deepEqual([all.stream, all.isStream, ids(all.writers)], ['mqtt', false, 'tree-0,tree-1,tree-2']);
});

test('rule preview: it names the clients of both protocols that a rule cuts off, and what it predicts comes true', async (context) => {
  const node = await sharedNode(...WITH_KAFKA);
  const sensor = await connectClient(context, urlOf(node), { clientId: 'sensor', protocolVersion: 5 });
  await sensor.publishAsync('heat/1', 'x', { qos: 1 });
  await (await connectClient(context, urlOf(node), { clientId: 'panel' })).subscribeAsync('#', { qos: 1 });
  await connectClient(context, urlOf(node), { clientId: 'quiet' });
  const writers = [await connectKafka(context, node, 'writer', 'ledger'), await connectKafka(context, node, 'writer', 'ledger')];
  await connectKafka(context, node, 'writer', 'ledger');
  for (const writer of writers) await produce(writer, 'ledger', 0, 1);
  const reader = await connectKafka(context, node, 'reader', 'ledger');
  const leave = await joinAlone(reader, 'audit', 'ledger', [0], 0);
  await fetchFrom(reader, 'ledger', 0, 0);

  const deny = { name: 'no-commands', permission: 'deny', filter: 'cmd/#' };
  const first = await askOf(node, RULE_PUT_TEST, deny);
  assert.deepEqual([first.connected, first.affected, first.idle, first.isFirst], [5, 4, 1, true]);
  assert.deepEqual(first.byProtocol, { mqtt: 2, kafka: 2 });
  const everybody = ['panel: subscribe #', 'reader: read-stream ledger', 'sensor: publish heat/1', 'writer: write-stream ledger'];
  assert.deepEqual(lossesOf(first), everybody);
  assert.ok(first.rest !== null);
  assert.deepEqual(lossesOf(first.rest), ['panel: subscribe # in part']);
  const few = await askOf(node, RULE_PUT_TEST, { ...deny, limit: 2 });
  assert.deepEqual([few.affected, few.items.map(({ protocol }) => protocol)], [4, ['kafka', 'mqtt']]);
  const groups = await askOf(node, RULE_PUT_TEST, { name: 'groups', permission: 'allow', actions: 'use-group', filter: 'billing-*' });
  assert.deepEqual([lossesOf(groups), groups.rest?.affected], [['reader: use-group audit'], 0]);
  const streams = {
    name: 'streams',
    permission: 'deny',
    actions: 'write-stream',
    filter: 'mqtt',
    principalKind: 'client',
    principal: 'sensor',
  };
  assert.deepEqual(lossesOf((await askOf(node, RULE_PUT_TEST, streams)).rest ?? first), ['sensor: publish heat/1']);
  assert.equal((await askOf(node, ACL_RULES.list, {})).items.length, 0, 'a preview saves nothing');
  assert.equal(await fetchFrom(reader, 'ledger', 0, 0), 0);
  for (const bad of [{ filter: 'a/#/b' }, { actions: 'fly' }, { actions: 'publish,use-group' }, { qos: '3' }, { principalKind: 'address' }])
    await assert.rejects(askOf(node, RULE_PUT_TEST, { ...deny, ...bad }), /RMQ-1036/);

  await askOf(node, ACL_RULES.put, first.rest.rule);
  await askOf(node, ACL_RULES.put, deny);
  const cutOff = async (): Promise<string[]> => lossesOf(await askOf(node, RULE_DELETE_TEST, { name: 'the-rest' }));
  await eventually('all shards have both rules', async () => (await cutOff()).length === 4);
  assert.deepEqual(await cutOff(), everybody);
  assert.equal((await askOf(node, RULE_DELETE_TEST, { name: 'no-commands' })).affected, 0);
  const narrowed = await askOf(node, RULE_PUT_TEST, { name: 'the-rest', permission: 'allow', filter: 'ledger', order: 1_000_000 });
  assert.deepEqual(lossesOf(narrowed), ['sensor: publish heat/1'], 'a rule of the same name is replaced');
  await askOf(node, ACL_RULES.delete, { name: 'the-rest' });
  await eventually('the reader is cut off', async () => (await fetchFrom(reader, 'ledger', 0, 0)) === TOPIC_AUTHORIZATION_FAILED);
  await eventually('the sensor is cut off', () =>
    sensor.publishAsync('heat/1', 'x', { qos: 1 }).then(
      () => false,
      () => true,
    ),
  );
  assert.equal((await askOf(node, CLIENT_DETAILS, { clientId: 'sensor' })).client?.refused, 1);
  assert.equal((await askOf(node, RULE_DELETE_TEST, { name: 'no-commands' })).isLast, true);
  await leave();
});
