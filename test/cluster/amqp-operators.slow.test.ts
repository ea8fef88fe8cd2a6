import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connectAsync } from 'mqtt';
import { AMQP_USER_PUT, PERMISSION_PUT } from '../../src/admin/questions/amqp-access.js';
import { NODE_SHOW } from '../../src/admin/questions/node.js';
import type { Question } from '../../src/admin/questions/question.js';
import { NodeClient } from '../../src/launcher/ctl/node-client.js';
import { type Json, ManagementClient, WITH_MANAGEMENT } from '../admin/amqp/management-client.js';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { closeQuietly, confirmChannel, connectTo } from '../protocols/amqp/connections.js';
import { eventually } from '../resilience/deadline.js';

// Two shards: they make two lanes, and three nodes share one machine.
const SETTINGS = ['runtime.shards=2', 'kafka.tcp.enabled=false', 'auth.anonymous=true', ...WITH_MANAGEMENT];

async function addressOf({ dataPath }: ClusterNode, listener: string): Promise<string> {
  const { listeners } = await new NodeClient(dataPath).put(NODE_SHOW, {});
  return listeners.find(({ name }) => name === listener)?.address ?? assert.fail(`it has no listener ${listener}`);
}

test('cluster: the management API of one node shows and changes the queues and connections of all', async (context) => {
  const nodes = await Promise.all(['n1', 'n2', 'n3'].map((name) => ClusterNode.startAlone(context, name, ...SETTINGS)));
  for (const node of nodes.slice(1)) await node.join(nodes[0]);
  const operator = new NodeClient(nodes[0].dataPath);
  const put = <A extends object, R extends object>(question: Question<A, R>, ask: Partial<A>) =>
    operator.put(question, question.asks.parse(ask) as A);
  await put(AMQP_USER_PUT, { name: 'root', password: 'a long secret', tags: ['administrator'] });
  await put(PERMISSION_PUT, { vhost: '/', user: 'root', configure: '.*', write: '.*', read: '.*' });
  const apis = await Promise.all(
    nodes.map(async (node) => new ManagementClient({ managementUrl: await addressOf(node, 'amqp.management') }, 'root', 'a long secret')),
  );
  for (const api of apis) {
    const isWhole = async (): Promise<boolean> => {
      const [{ body: seen }, { status }] = [await api.call('GET', '/nodes'), await api.call('GET', '/aliveness-test/%2F')];
      return status === 200 && Array.isArray(seen) && seen.filter(({ running }) => running).length === 3;
    };
    await eventually('the node serves as a member', isWhole, DEADLINE_MS);
  }
  const [first, second] = apis;
  await first.expect(201, 'PUT', '/queues/%2F/jobs', { arguments: { 'x-queue-type': 'quorum' } });
  await second.expect(201, 'POST', '/bindings/%2F/e/amq.direct/q/jobs', { routing_key: 'k' });
  const connection = await connectTo(Number(new URL(await addressOf(nodes[2], 'amqp.tcp')).port));
  context.after(() => closeQuietly(connection));
  const channel = await confirmChannel(connection);
  await channel.prefetch(1);
  await channel.consume('jobs', () => {});
  for (const api of apis) assert.equal(await api.publish('amq.direct', 'k', 'job', { headers: { n: [1, null] } }), true);
  await eventually('the consumer holds one', async () => (await first.get('/queues/%2F/jobs')).messages_unacknowledged === 1);
  const queue = await second.get('/queues/%2F/jobs');
  assert.deepEqual([queue.messages, queue.consumer_details.map(({ channel_details }: Json) => channel_details.node)], [3, ['n3']]);
  const [{ name, node }] = await first.get('/connections');
  assert.deepEqual([node, (await second.get('/overview')).object_totals.consumers], ['n3', 1]);
  const closed = once(connection, 'close');
  await first.expect(204, 'DELETE', `/connections/${encodeURIComponent(name)}`);
  await closed;
  await eventually('all are ready again', async () => (await first.get('/queues/%2F/jobs')).messages_ready === 3);
  assert.deepEqual((await second.take('jobs', 'ack_requeue_false', 1))[0].properties.headers.n, [1, null]);

  await context.test('a message for amq.topic is returned unless another node has an MQTT subscriber of its topic', async (t) => {
    const subscriber = await connectAsync(`mqtt://127.0.0.1:${new URL(await addressOf(nodes[0], 'mqtt.tcp')).port}`);
    t.after(() => subscriber.endAsync(true));
    const received: string[] = [];
    subscriber.on('message', (_topic, payload) => received.push(String(payload)));
    await subscriber.subscribeAsync('device/1', { qos: 1 });
    const sender = await connectTo(Number(new URL(await addressOf(nodes[2], 'amqp.tcp')).port));
    t.after(() => closeQuietly(sender));
    const publisher = await confirmChannel(sender);
    const returned: string[] = [];
    publisher.on('return', ({ content }) => returned.push(String(content)));
    // The first message of a topic waits for a look-up, and the second finds its result.
    for (const round of ['first', 'second']) {
      for (const key of ['device.1', 'device.2']) publisher.publish('amq.topic', key, Buffer.from(`${round} ${key}`), { mandatory: true });
      await publisher.waitForConfirms();
      assert.deepEqual(returned.splice(0), [`${round} device.2`]);
    }
    assert.deepEqual(
      [await second.publish('amq.topic', 'device.1', 'third'), await second.publish('amq.topic', 'device.2', '')],
      [true, false],
    );
    await eventually('the subscriber has its messages', () => received.length >= 3);
    assert.deepEqual(received, ['first device.1', 'second device.1', 'third']);
  });
});
