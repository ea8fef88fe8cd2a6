import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { partitionOfKey } from '../../src/base/murmur2.js';
import { blockLengthOf } from '../../src/base/stream-ids.js';
import { streamIdOf } from '../../src/broker/topics/streams/topic-id.js';
import { CatalogueService } from '../../src/metadata/grpc/generated/robustmq/v1/catalogue.js';
import { ClusterService } from '../../src/metadata/grpc/generated/robustmq/v1/cluster.js';
import { NODE_ROLE } from '../../src/metadata/grpc/wire-words.js';
import { OFFSET_COMMIT } from '../../src/protocols/kafka/messages/offsets.js';
import { RawClient } from '../clients/raw-client.js';
import { read, said } from '../clients/run-ctl.js';
import { expectKafka, fillKafka } from '../durability/formats/kafka-content.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { ClusterNode, ctlAt, DEADLINE_MS, TOKEN } from '../harness/cluster-node.js';
import { NO_ID, openClient } from '../metadata/grpc/public-client.js';
import { failureOf } from '../metadata/grpc/raw-calls.js';
import { createTopic } from '../protocols/kafka/batches.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { eventually } from '../resilience/deadline.js';

/* How real processes become one broker, and stop being one. Loads and faults are in faults/. */

const OPTIONS = { timeout: 5 * DEADLINE_MS };
const KEEPER = { clientId: 'keeper', clean: false, properties: { sessionExpiryInterval: 3600 } };

/** Leaves a persistent session behind. */
async function subscribeAndLeave(node: ClusterNode): Promise<void> {
  const client = await node.connect(KEEPER);
  await client.subscribeAsync('kept/#', { qos: 1 });
  await client.endAsync();
}

async function kafkaPortOf(node: ClusterNode): Promise<number> {
  const url = (await node.status()).listeners.find(({ name }) => name === 'kafka.tcp')?.url ?? '';
  return Number(new URL(url).port);
}

async function commitOffset(node: ClusterNode, groupId: string, committedOffset: number): Promise<void> {
  const client = await KafkaClient.connect(await kafkaPortOf(node));
  const topics = [{ name: 'mqtt', topicId: '', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }];
  const answer = await client.ask(OFFSET_COMMIT, 8, { groupId, memberId: '', topics }).finally(() => client.close());
  assert.equal(answer.topics[0].partitions[0].errorCode, 0);
}

async function publish(node: ClusterNode, payload: string, retain = false): Promise<void> {
  const client = await node.connect();
  await client.publishAsync(retain ? 'retained' : 'kept/1', payload, { qos: 1, retain });
  await client.endAsync();
}

async function expectQueue(node: ClusterNode, expected: readonly string[]): Promise<void> {
  const received: string[] = [];
  const client = await node.connect(KEEPER, (payload) => received.push(payload));
  await eventually('the session has its messages', () => received.length >= expected.length, DEADLINE_MS);
  assert.deepEqual(received, expected);
  await client.endAsync();
}

function formatOf({ dataPath }: ClusterNode): unknown {
  return JSON.parse(readFileSync(join(dataPath, 'journal/shape.json'), 'utf8')).format;
}

test('forming: a broker with data grows to three nodes, shrinks to one, and loses nothing', OPTIONS, async (context) => {
  // Two shards: the cluster gets two lanes, which the other nodes have to run on one thread.
  const first = await ClusterNode.startAlone(context, 'n1', 'runtime.shards=2', 'node.zone=a');
  const second = await ClusterNode.startAlone(context, 'n2', 'node.zone=b');
  const third = await ClusterNode.startAlone(context, 'n3', 'metadata.token=', 'node.zone=c');
  await subscribeAndLeave(first);
  await publish(first, 'alone');
  await fillKafka(await kafkaPortOf(first));
  await publish(first, 'of the first', true);
  await publish(second, 'of the second', true);
  await subscribeAndLeave(second);
  assert.match(await first.ctl('cluster', 'status'), /Mode +alone: this node has the only copy/);
  await assert.rejects(first.ctl('cluster', 'groups'), /RMQ-1023 .*no replicated log groups/);

  await assert.rejects(second.join(first), /RMQ-1034 .*this node has \d+ stored or retained messages? and persistent sessions/);
  await assert.rejects(
    second.ctl('cluster', 'join', first.grpcAddress, '--token', 'not-the-token-of-it', '--discard-messages'),
    /RMQ-1032/,
  );
  assert.match(await second.ctl('mqtt', 'retained', 'show', 'retained'), /of the second/, 'a refused join changes nothing');
  assert.deepEqual([formatOf(first), formatOf(second)], [22, 22]);

  assert.match(
    await second.join(first, '--discard-messages'),
    /joined cluster .* as node 2.*\nthis node is a member, and its copies are in sync/,
  );
  assert.ok(existsSync(join(second.dataPath, 'journal.set-aside-1/lane-0')));
  await publish(second, 'two');
  await third.join(second);
  await publish(third, 'three');
  assert.deepEqual([formatOf(first), formatOf(second), formatOf(third)], [22, 22, 22]);
  assert.match(await third.ctl('mqtt', 'retained', 'show', 'retained'), /of the first/);
  await eventually(
    'all is healthy',
    async () => /Lanes +2 of 2 healthy; copies of each: 3/.test(await third.ctl('cluster', 'status')),
    DEADLINE_MS,
  );
  const { groups } = JSON.parse(await second.ctl('cluster', 'groups', '-o', 'json'));
  assert.deepEqual([groups.length, groups[3].group, groups[3].lane, groups[3].copies.length], [128, 3, 1, 3]);
  await expectKafka(await kafkaPortOf(third));
  const kafka = await KafkaClient.connect(await kafkaPortOf(third));
  const topicId = await createTopic(kafka, 'spread', 2).finally(() => kafka.close());
  assert.equal(blockLengthOf(streamIdOf(topicId)), 1, 'a cluster spreads the partitions of a new topic');
  assert.doesNotMatch(await first.ctl('alarm', 'list'), /shard-restarted/, 'a change of the mode is no failure');

  await assert.rejects(second.ctl('cluster', 'leave', 'n1'), /RMQ-1025/);
  assert.match(await second.ctl('cluster', 'leave', 'n1', '--yes'), /node n1 \(1\) has left/);
  await first.ended(DEADLINE_MS);
  assert.match(first.output, /RMQ-1028/);
  assert.doesNotMatch(first.output, /report this as a bug/);
  assert.match(await second.ctl('cluster', 'leave', 'n2', '--yes'), /has left|has stopped/);
  await eventually('only one is left', async () => !/n2/.test(await third.ctl('cluster', 'status')), DEADLINE_MS);
  await assert.rejects(third.ctl('cluster', 'leave', 'n3', '--yes'), /RMQ-1034/);
  await third.stop();
  assert.match(await ctlAt(third.dataPath, 'journal', 'verify'), /^OK/);
  await third.start();
  await expectQueue(third, ['alone', 'two', 'three']);
});

test('forming: a node with only the role broker and one with only the role journal are one broker', OPTIONS, async (context) => {
  const journal = await ClusterNode.startAlone(context, 'store', 'roles=meta,journal');
  const broker = await ClusterNode.startAlone(context, 'front', 'roles=broker');
  assert.deepEqual([await journal.isReady(), await broker.isReady()], [false, false]);
  assert.match(await broker.ctl('cluster', 'status'), /Mode +waiting: no node has the role journal/);
  assert.deepEqual((await journal.status()).listeners, []);

  await broker.join(journal);
  await eventually('both are ready', async () => (await journal.isReady()) && (await broker.isReady()), DEADLINE_MS);
  await subscribeAndLeave(broker);
  await publish(broker, 'stored elsewhere');
  assert.deepEqual(
    readdirSync(broker.dataPath).filter((name) => name.startsWith('journal')),
    [],
  );
  await journal.stop();
  await eventually('without a leader of its lanes it is not ready', async () => !(await broker.isReady()), DEADLINE_MS);
  await journal.start();

  const other = await ClusterNode.startAlone(context, 'other', 'roles=broker');
  await other.join(journal);
  await broker.kill();
  assert.match(await other.ctl('cluster', 'leave', 'front', '--yes'), /has left/);
  await expectQueue(other, ['stored elsewhere']);
});

test('forming: the survivor of two nodes begins anew with its copies, and a new node joins it', OPTIONS, async (context) => {
  const [first, second] = [await ClusterNode.startAlone(context, 'n1'), await ClusterNode.startAlone(context, 'n2')];
  await subscribeAndLeave(first);
  await publish(first, 'before');
  await commitOffset(first, 'billing', 4711);
  await second.join(first);
  await eventually('both vote', async () => /Voters +2/.test(await second.ctl('cluster', 'status')), DEADLINE_MS);
  await assert.rejects(second.ctl('cluster', 'begin-anew', '--yes'), /the cluster has a leader/);
  await first.kill();
  await eventually('nobody leads', async () => /Leader +none/.test(await second.ctl('cluster', 'status')), DEADLINE_MS);
  assert.match(await second.ctl('cluster', 'begin-anew', '--yes'), /only member of cluster .*\n.*missing/);
  await publish(second, 'after');
  assert.equal(formatOf(second), 22);
  assert.match(await second.ctl('cluster', 'status'), /Mode +alone/);

  const third = await ClusterNode.startAlone(context, 'n3');
  await third.join(second);
  await expectQueue(third, ['before', 'after']);
  assert.match(await third.ctl('group', 'show', 'billing', '-o', 'json'), /\b4711\b/, 'topic ids have survived the new cluster id');
});

test('forming: a single node records its level, and refuses nodes of older versions', OPTIONS, async (context) => {
  const node = await ClusterNode.startAlone(context, 'n1');
  assert.match(await node.ctl('cluster', 'status'), /Level +13;/);
  assert.equal(formatOf(node), 22);
  const client = openClient(context, node.grpcAddress, TOKEN);
  const refusalOf = async (version: string): Promise<string> => {
    const old = { uuid: 'of-the-old-node', name: 'old', address: '', roles: [NODE_ROLE.toWire('meta')], version };
    return (await failureOf(client, ClusterService.join, old, { token: TOKEN })).details;
  };
  assert.match(await refusalOf('0.10.0'), /version 0\.10\.0 is too old .*; stop all nodes, upgrade them and start them, or first upgrade/);
  assert.match(await refusalOf('0.11.0'), /feature level 13, and version 0\.11\.0 supports only level 12/);
  const key = { key: { $case: 'setting', value: { scope: 0, key: 'formation.level' } } } as const;
  const deletion = CatalogueService.delete.requestDeserialize(Buffer.alloc(0));
  const guarded = await failureOf(client, CatalogueService.delete, { ...deletion, key, requestId: NO_ID }, { token: TOKEN });
  assert.match(guarded.details, /written only by the nodes/);
});

test(
  'forming: bridges keep their client identifiers and run where they are set, and the lanes share the limits',
  OPTIONS,
  async (context) => {
    const remote = await BrokerProcess.start(context);
    const names = ['a', 'b', 'c', 'd'];
    const bridges = names.map((name) => ({ name, url: remote.url, topics: [{ direction: 'in', filter: `${name}/#`, qos: 1 }] }));
    const limits = ['mqtt.retained_messages_max=12', 'mqtt.delayed_messages_max=4', 'alarms.hold=0s'];
    const first = await ClusterNode.startAlone(context, 'n1', 'runtime.shards=3', `mqtt.bridges=${JSON.stringify(bridges)}`, ...limits);
    const second = await ClusterNode.startAlone(context, 'n2', ...limits);
    const third = await ClusterNode.startAlone(context, 'n3', ...limits);
    const areRunning = async (): Promise<boolean> =>
      JSON.parse(await first.ctl('ask', 'bridge-list')).items.every(({ state }: { state: string }) => state === 'running');
    await eventually('the bridges run on the single node', areRunning, DEADLINE_MS);
    await second.join(first);
    await third.join(first);
    const leaders = async (): Promise<number> => new Set((await first.lanes()).lanes.flatMap(({ leader }) => leader ?? [])).size;
    await eventually('nodes without the bridges lead lanes', async () => (await leaders()) === 3, DEADLINE_MS);
    const received = new Set<string>();
    const reader = await second.connect({}, (payload) => received.add(payload));
    await reader.subscribeAsync('+/news', { qos: 1 });
    for (const name of names) await said(remote, 'mqtt', 'publish', `${name}/news`, name, '--qos', '1');
    await eventually('each bridge carries its message in the cluster', () => received.size === names.length, DEADLINE_MS);
    await reader.endAsync();
    const sessions = (await read(remote, 'ask', 'mqtt-session-list')).items.map(({ clientId }: { clientId: string }) => clientId);
    assert.deepEqual(
      sessions.sort(),
      names.map((name) => `robustmq-n1-${name}`),
    );

    // All these topics are in one partition of the retained messages, and so in one lane.
    const { partitions } = JSON.parse(await first.ctl('ask', 'stream-show', '{"name":"mqtt.retained"}'));
    const topics = Array.from({ length: 1000 }, (_, at) => `state/${at}`);
    const inPartition = (wanted: number): string[] => topics.filter((topic) => partitionOfKey(Buffer.from(topic), partitions) === wanted);
    const client = await RawClient.connect(context, second.mqttUrl);
    const isTaken = async (topic: string, retain: boolean): Promise<boolean> =>
      (await client.publish({ topic, retain, payload: 'x' }, client.count('puback') + 1)) < 0x80;
    for (const topic of inPartition(0).slice(0, 12)) assert.ok(await isTaken(topic, true), topic);
    for (let count = 0; count < 5; count += 1) assert.equal(await isTaken('$delayed/600/later', false), count < 4);
    for (const node of [first, second])
      await eventually(
        'the node knows the totals',
        async () => /4 of 4 are in use.*12 of 12 are in use/s.test(await node.ctl('ask', 'alarm-list')),
        DEADLINE_MS,
      );
    for (const partition of [0, 1, 2]) assert.equal(await isTaken(inPartition(partition)[12], true), false);
    for (const topic of topics.slice(0, 8)) assert.equal(await isTaken(`$delayed/600/${topic}`, false), false);
  },
);
