import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KAFKA_SINK, KAFKA_SOURCE } from '../../../src/connectors/kafka/kafka-types.js';
import { Unavailable } from '../../../src/connectors/ports.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { ClusterNode } from '../../harness/cluster-node.js';
import { metadataOf } from '../../protocols/kafka/requests.js';
import { eventually } from '../../resilience/deadline.js';
import { DEADLINE_MS, MemoryInlet, openAt, plainBatch } from '../messaging/port-rig.js';
import { KafkaAdmin } from './kafka-admin.js';

test('kafka connectors: follow the leaders when their bootstrap broker dies', {
  timeout: 3 * DEADLINE_MS,
}, async (context) => {
  // Two shards: three nodes run on one machine.
  const nodes = await Promise.all(['n1', 'n2', 'n3'].map((name) => ClusterNode.startAlone(context, name, 'runtime.shards=2')));
  await nodes[0].ctl('stream', 'create', 'orders', '--partitions', '8');
  for (const node of nodes.slice(1)) await node.join(nodes[0]);
  const ports = await Promise.all(
    nodes.map(async (node) => (await node.status()).listeners.find(({ name }) => name === 'kafka.tcp')?.port ?? 0),
  );
  let leaderPort = 0;
  const isSpread = async (): Promise<boolean> => {
    const { brokers, topics } = await new KafkaAdmin(ports[0], null).ask(METADATA, 9, metadataOf(['orders']));
    const [{ partitions }] = topics;
    leaderPort = brokers.find(({ nodeId }) => nodeId === partitions[0].leaderId)?.port ?? 0;
    return new Set(partitions.map(({ leaderId }) => leaderId)).size > 1 && partitions.every(({ isrNodes }) => isrNodes.length === 3);
  };
  await eventually('several brokers lead, and all have copies', isSpread, DEADLINE_MS);

  const url = `kafka://127.0.0.1:${leaderPort}`;
  const anonymous = { user: '', password: '' };
  const writer = await openAt(context, KAFKA_SINK, url, { topic: 'orders', key: `\${offset}` }, anonymous);
  const reader = await openAt(context, KAFKA_SOURCE, url, { topic: 'orders', to_stream: 's' }, anonymous);
  const persist = (work: () => Promise<unknown>): Promise<unknown> =>
    work().catch((error) => (error instanceof Unavailable && !context.signal.aborted ? persist(work) : Promise.reject(error)));
  const write = (round: string) => {
    const batch = plainBatch(Array.from({ length: 100 }, (_, number) => ({ value: Buffer.from(`${round} ${number}`) })));
    return persist(() => writer.write(batch));
  };
  const inlet = new MemoryInlet();
  const reading = persist(() => reader.run(inlet));
  await write('before');
  await inlet.until(100);
  await nodes[ports.indexOf(leaderPort)].kill();
  await write('after');
  const written = await new KafkaAdmin(ports.find((port) => port !== leaderPort) ?? 0, null).values('orders');
  await inlet.until(written.length);
  await reader.close();
  await reading;
  assert.equal(new Set(written).size, 200);
  assert.deepEqual([inlet.values.sort(), inlet.gaps], [written.sort(), []]);
});
