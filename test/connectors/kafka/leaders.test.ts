import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KAFKA_SINK, KAFKA_SOURCE } from '../../../src/connectors/kafka/kafka-types.js';
import { Unavailable } from '../../../src/connectors/ports.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { LocalNode } from '../../cluster/local-node.js';
import { metadataOf } from '../../protocols/kafka/requests.js';
import { eventually } from '../../resilience/deadline.js';
import { DEADLINE_MS, MemoryInlet, openAt, plainBatch } from '../messaging/port-rig.js';
import { KafkaAdmin } from './kafka-admin.js';

test('kafka connectors: follow the leaders when their bootstrap broker leaves the cluster', {
  timeout: 3 * DEADLINE_MS,
}, async (context) => {
  const nodes = await Promise.all([LocalNode.start(context, 'n1'), LocalNode.start(context, 'n2')]);
  await nodes[0].ctl('stream', 'create', 'orders', '--partitions', '8');
  await nodes[1].join(nodes[0]);
  const ports = await Promise.all(
    nodes.map(async (node) => (await node.status()).listeners.find(({ name }) => name === 'kafka.tcp')?.port ?? 0),
  );
  const bothLead = async (): Promise<boolean> => {
    const answer = await new KafkaAdmin(ports[1], null).ask(METADATA, 9, metadataOf(['orders'])).catch(() => null);
    return new Set(answer?.topics[0].partitions.map(({ leaderId }) => leaderId).filter((id) => id >= 0)).size === 2;
  };
  await eventually('both brokers lead partitions', bothLead, DEADLINE_MS);

  const url = `kafka://127.0.0.1:${ports[1]}`;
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
  await nodes[0].ctl('cluster', 'leave', 'n2', '--yes');
  await nodes[1].stop('SIGKILL');
  await write('after');
  const written = await new KafkaAdmin(ports[0], null).values('orders');
  await inlet.until(written.length);
  await reader.close();
  await reading;
  assert.equal(new Set(written).size, 200);
  assert.deepEqual([inlet.values.sort(), inlet.gaps], [written.sort(), []]);
});
