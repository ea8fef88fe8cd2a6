import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { ERROR } from '../../src/protocols/kafka/error-codes.js';
import { FETCH, PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS, METADATA } from '../../src/protocols/kafka/messages/topics.js';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { batchOfValue, produceToAll } from '../protocols/kafka/batches.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { fetchOf, metadataOf } from '../protocols/kafka/requests.js';
import { eventually } from '../resilience/deadline.js';

async function portOf(node: ClusterNode): Promise<number> {
  return (await node.status()).listeners.find(({ name }) => name === 'kafka.tcp')?.port ?? assert.fail('it has a Kafka listener');
}

/** Produces a record, fetches, and asks for the leader's port. Null: the node closed the connection. */
async function visit(port: number) {
  const client = await KafkaClient.connect(port);
  try {
    const produced = await client.ask(PRODUCE, 8, produceToAll('orders', [batchOfValue(Buffer.from('x'))]));
    const fetched = await client.ask(FETCH, 11, fetchOf('orders', 0, 0));
    const { brokers, topics } = await client.ask(METADATA, 4, metadataOf(['orders']));
    return {
      errors: [produced.responses[0].partitionResponses[0].errorCode, fetched.responses[0].partitions[0].errorCode],
      leaderPort: brokers.find(({ nodeId }) => nodeId === topics[0].partitions[0]?.leaderId)?.port,
    };
  } catch {
    return null;
  } finally {
    client.close();
  }
}

test('cluster: a leaving broker sends Kafka clients to the leader, and other brokers pass their requests on', {
  timeout: 3 * DEADLINE_MS,
}, async (context) => {
  const staying = await ClusterNode.startAlone(context, 'n1');
  const leaving = await ClusterNode.startAlone(context, 'n2');
  await staying.ctl('stream', 'create', 'orders', '--partitions', '1');
  await leaving.join(staying);
  const ports = [await portOf(staying), await portOf(leaving)];
  for (const port of ports)
    await eventually('each broker serves the partition', async () => (await visit(port))?.errors.join() === '0,0', DEADLINE_MS);
  const redirect = { errors: [ERROR.notLeaderOrFollower, ERROR.notLeaderOrFollower], leaderPort: ports[0] };
  await Promise.all([
    staying.ctl('cluster', 'leave', 'n2', '--yes'),
    eventually('the leaving broker redirects its clients', async () => isDeepStrictEqual(await visit(ports[1]), redirect), DEADLINE_MS),
  ]);
});

test('cluster: acks=all is refused while fewer copies count than min.insync.replicas asks for', {
  timeout: 5 * DEADLINE_MS,
}, async (context) => {
  const nodes: ClusterNode[] = [];
  for (const name of ['n1', 'n2', 'n3']) nodes.push(await ClusterNode.startAlone(context, name, 'runtime.shards=3'));
  const [first, second, third] = nodes;
  const withClient = async <T>(use: (client: KafkaClient) => Promise<T>): Promise<T> => {
    const client = await KafkaClient.connect(await portOf(first));
    return await use(client).finally(() => client.close());
  };
  const create = (name: string, value: string, validateOnly = true): Promise<number> =>
    withClient(async (client) => {
      const topic = { name, numPartitions: 1, replicationFactor: -1, assignments: [], configs: [{ name: 'min.insync.replicas', value }] };
      return (await client.ask(CREATE_TOPICS, 5, { topics: [topic], timeoutMs: DEADLINE_MS, validateOnly })).topics[0].errorCode;
    });
  const produce = (acks: number): Promise<number> =>
    withClient(async (client) => {
      const request = { ...produceToAll('orders', [batchOfValue(Buffer.from('x'))]), acks };
      return (await client.ask(PRODUCE, 8, request)).responses[0].partitionResponses[0].errorCode;
    });
  /** A node that forms a cluster closes its connections. */
  const becomes = (what: string, ask: () => Promise<number>, code: number): Promise<void> =>
    eventually(what, async () => (await ask().catch(() => null)) === code, DEADLINE_MS);

  assert.deepEqual([await create('orders', '2', false), await produce(-1)], [ERROR.none, ERROR.none]);
  await second.join(first);
  await becomes('two nodes refuse such a topic', () => create('other', '2'), ERROR.invalidConfig);
  await becomes('two nodes take acks=1', () => produce(1), ERROR.none);
  assert.deepEqual([await produce(-1), await create('other', '1')], [ERROR.notEnoughReplicas, ERROR.none]);
  await third.join(first);
  await becomes('three nodes take acks=all', () => produce(-1), ERROR.none);
  assert.deepEqual([await create('other', '2'), await create('other', '3')], [ERROR.none, ERROR.invalidConfig]);
});
