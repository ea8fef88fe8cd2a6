import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { ERROR } from '../../src/protocols/kafka/error-codes.js';
import { FETCH, PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../src/protocols/kafka/messages/topics.js';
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
