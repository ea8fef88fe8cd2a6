import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import mqtt, { type MqttClient } from 'mqtt';
import { ALARM_LIST } from '../../src/admin/questions/alarms.js';
import { CLIENT_DETAILS, CLIENTS, DISCONNECT } from '../../src/admin/questions/clients.js';
import { CLUSTER_SHOW } from '../../src/admin/questions/cluster.js';
import { EVENTS_READ } from '../../src/admin/questions/events.js';
import { GROUP_LIST } from '../../src/admin/questions/groups.js';
import { EXPLAIN } from '../../src/admin/questions/mqtt-explain.js';
import { FOLLOW } from '../../src/admin/questions/mqtt-follow.js';
import { PUBLISH } from '../../src/admin/questions/mqtt-messages.js';
import { RETAINED_LIST, RETAINED_SHOW } from '../../src/admin/questions/mqtt-retained.js';
import { SESSIONS } from '../../src/admin/questions/mqtt-sessions.js';
import { TRACE_READ, TRACE_START, TRACE_STOP } from '../../src/admin/questions/mqtt-traces.js';
import { OVERVIEW } from '../../src/admin/questions/overview.js';
import type { Question } from '../../src/admin/questions/question.js';
import { RULE_PUT_TEST } from '../../src/admin/questions/rule-tests.js';
import { STREAM_PRODUCE, STREAM_RECORDS } from '../../src/admin/questions/stream-records.js';
import { STREAM_CREATE, STREAM_SHOW } from '../../src/admin/questions/streams.js';
import { QUESTIONS } from '../../src/runtime/operations/operators/answers/all-answers.js';
import { Cluster } from '../harness/cluster.js';
import type { ClusterNode } from '../harness/cluster-node.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { eventually } from '../resilience/deadline.js';
import { commitOffsets, produceAged } from '../runtime/operations/operators/answers/consumer-rig.js';

const PARTITIONS = [0, 1, 2, 3, 4, 5];
const WAIT_MS = 60_000;

async function ask<R extends object>(node: ClusterNode, question: Question<object, R>, given: object = {}): Promise<R> {
  return question.answers.parse(await node.ask({ verb: 'ask', question: question.name, ask: given }));
}

async function subscriber(context: TestContext, node: ClusterNode, clientId: string): Promise<MqttClient> {
  const client = await mqtt.connectAsync(node.mqttUrl, { clientId, clean: false, reconnectPeriod: 0 });
  context.after(() => client.endAsync(true));
  await client.subscribeAsync('doors/#', { qos: 1 });
  return client;
}

/** Creates the stream on one node and writes to it at once on another. */
async function writeOrders(creator: ClusterNode, writer: ClusterNode): Promise<void> {
  await ask(creator, STREAM_CREATE, { name: 'orders', partitions: PARTITIONS.length });
  const kafka = await KafkaClient.connect(writer.ports.kafka);
  for (const partition of PARTITIONS) {
    await produceAged(kafka, 'orders', partition, 2);
    assert.equal((await ask(creator, STREAM_PRODUCE, { name: 'orders', partition, payload: 'third' })).offset, 2);
  }
  await commitOffsets(kafka, 'billing', 'orders', [1, 1, 1, 1, 1, 1]);
  kafka.close();
}

async function expectLogs(node: ClusterNode): Promise<void> {
  const stream = await ask(node, STREAM_SHOW, { name: 'orders' });
  assert.deepEqual([stream.records, stream.partitionRows.length, stream.silent], [18, 6, []]);
  assert.equal((await ask(node, STREAM_RECORDS, { name: 'orders', from: 'earliest' })).items.length, 18);
  const groups = await ask(node, GROUP_LIST);
  assert.deepEqual([groups.items.map(({ group, lag }) => [group, lag]), groups.silent], [[['billing', 12]], []]);
  assert.equal((await ask(node, RETAINED_LIST)).items.length, 1);
  assert.equal((await ask(node, RETAINED_SHOW, { topic: 'doors/7' })).message.payload, 'open');
}

async function expectClients(node: ClusterNode): Promise<void> {
  const clients = await ask(node, CLIENTS, { protocol: 'mqtt' });
  assert.deepEqual([clients.items.map(({ clientId, nodes }) => `${clientId} ${nodes}`), clients.silent], [['on-n2 n2', 'on-n3 n3'], []]);
  const { items } = await ask(node, SESSIONS);
  assert.deepEqual(
    items.map(({ clientId, state, waiting }) => `${clientId} ${state} ${waiting}`),
    ['away away 1', 'on-n2 connected 0', 'on-n3 connected 0'],
  );
  assert.equal((await ask(node, CLIENT_DETAILS, { clientId: 'on-n3' })).connections[0].node, 'n3');
  assert.equal((await ask(node, EXPLAIN, { clientId: 'on-n2', topic: 'doors/7' })).verdict, 'yes');
  const rule = { name: 'closed', permission: 'deny', actions: 'subscribe', filter: 'doors/#' };
  assert.deepEqual((await ask(node, RULE_PUT_TEST, rule)).byProtocol, { mqtt: 2 });
  await eventually('the overview has the totals of all nodes', async () => {
    const { totals } = await ask(node, OVERVIEW);
    return [totals.connections, totals.sessions, totals.subscriptions, totals.retained].join() === '2,3,3,1';
  });
}

/** Lanes and fronts are different engines, and neither may fail at a question that is meant for the other. */
async function expectEveryList(node: ClusterNode): Promise<void> {
  const lists = QUESTIONS.filter(({ http, asks }) => http?.method === 'GET' && asks.safeParse({}).success);
  assert.ok(lists.length > 25);
  for (const { name, answers } of lists) {
    const answer = answers.parse(await node.ask({ verb: 'ask', question: name, ask: {} }));
    assert.doesNotMatch(JSON.stringify(answer), /"silent":\[\d/, name);
  }
}

async function expectTraceAndEvents([first, second]: readonly ClusterNode[]): Promise<void> {
  const wanted = { topics: 'clients', filter: 'doors/#' };
  await ask(first, TRACE_START, { name: 'why', kind: 'client', value: 'on-n3' });
  const { after } = await ask(first, EVENTS_READ, wanted);
  const { receivers, stream } = await ask(second, FOLLOW, { topic: 'doors/8', payload: 'shut' });
  assert.deepEqual(receivers.map(({ clientId, outcome }) => `${clientId} ${outcome}`).sort(), [
    'away queued',
    'on-n2 acknowledged',
    'on-n3 acknowledged',
  ]);
  assert.equal(stream?.name, 'mqtt');
  await ask(second, TRACE_STOP, { name: 'why' });
  assert.match(atob((await ask(second, TRACE_READ, { name: 'why' })).base64), /PUBLISH.*doors\/8/);
  await ask(first, DISCONNECT, { clientId: 'on-n2' });
  let heard = '';
  await eventually('the first node hears of the client and the message', async () => {
    heard = JSON.stringify((await ask(first, EVENTS_READ, { ...wanted, after })).items);
    return heard.includes('"node":"n2","what":"disconnected","clientId":"on-n2"') && heard.includes('doors/8');
  });
  assert.equal(heard.match(/doors\/8/g)?.length, 1);
}

/** With this subscriber the node has two clients, and each other node has fewer. */
async function expectOwnStatistics(node: ClusterNode): Promise<void> {
  const client = await mqtt.connectAsync(node.mqttUrl, { reconnectPeriod: 0 });
  const heard = new Map<string, string[]>();
  client.on('message', (topic, payload, { retain }) => {
    if (!retain) heard.set(topic, [...(heard.get(topic) ?? []), String(payload)]);
  });
  try {
    await client.subscribeAsync(['$SYS/broker/clients/connected', '$SYS/brokers/+/uptime']);
    await eventually('all nodes report three times', () => heard.size === 4 && [...heard.values()].every(({ length }) => length >= 3));
    assert.deepEqual([...new Set(heard.get('$SYS/broker/clients/connected')?.slice(1))], ['2']);
  } finally {
    await client.endAsync();
  }
}

/** A lane passes stored records on while it does not know their subscribers: after a new lead, and always in the stream `mqtt`. */
async function expectNoFalseDrops(node: ClusterNode): Promise<void> {
  let marks = 0;
  // A refused publish marks the moment up to which the overview has counted.
  const unheard = async (): Promise<number> => {
    const client = await mqtt.connectAsync(node.mqttUrl, { reconnectPeriod: 0 });
    await client.publishAsync('$SYS/mark', '');
    await client.endAsync();
    marks += 1;
    const totalOf = async (name: string): Promise<number> =>
      (await ask(node, OVERVIEW)).dropReasons.find(({ reason }) => reason === name)?.total ?? 0;
    await eventually('the overview has the mark', async () => (await totalOf('reserved-topic')) === marks);
    return await totalOf('no-subscriber');
  };
  const before = await unheard();
  for (const partition of PARTITIONS) await ask(node, STREAM_PRODUCE, { name: 'mqtt', key: 'no/reader', partition, payload: 'stored' });
  await unheard();
  assert.equal(await unheard(), before);
}

test('operators: any of three real nodes shows the whole broker, and names a node that has stopped', (context) =>
  Cluster.use('loopback', async (cluster) => {
    process.env.ROBUST_MQ_SERVER_MQTT_SYS_INTERVAL = '1s';
    await cluster.startThree().finally(() => delete process.env.ROBUST_MQ_SERVER_MQTT_SYS_INTERVAL);
    const [first, second, third] = cluster.members;
    await writeOrders(first, third);
    await subscriber(context, second, 'on-n2');
    await subscriber(context, third, 'on-n3');
    await (await subscriber(context, second, 'away')).endAsync();
    await eventually('the client is away', async () => (await ask(first, CLIENT_DETAILS, { clientId: 'away' })).state === 'offline');
    await ask(first, PUBLISH, { topic: 'doors/7', payload: 'open', retain: true });
    await eventually('the clients have the message', async () => {
      return (await ask(first, SESSIONS, { match: 'on-*' })).items.every(({ waiting, inFlight }) => waiting + inFlight === 0);
    });
    await expectClients(first);
    await expectOwnStatistics(third);
    await expectLogs(second);
    await expectEveryList(first);
    await expectTraceAndEvents(cluster.members);

    await third.kill();
    const hasAlarms = async (): Promise<boolean> => {
      const names = (await ask(first, ALARM_LIST)).items.map(({ name }) => name).filter((name) => /^(lane|node)-/.test(name));
      return names.join() === 'lane-under-replicated,node-unreachable';
    };
    await eventually('the loss raises two alarms', hasAlarms, WAIT_MS);
    await expectLogs(first);
    await assert.rejects(first.execCtl('session', 'list'), { code: 1, stdout: /^away .* n[12]$/m, stderr: /node n3 does not answer/ });
    const { nodes, lanes } = await second.lanes();
    assert.deepEqual([nodes[2].isLinked, nodes[2].leads, [...new Set(lanes.map(({ state }) => state))]], [false, 0, ['under-replicated']]);
    for (const node of [first, second])
      await eventually(
        'the stopped node is shown as not reached',
        async () => (await ask(node, CLUSTER_SHOW)).members.find(({ name }) => name === 'n3')?.isReachable === false,
      );
    await expectNoFalseDrops(first);
  }));
