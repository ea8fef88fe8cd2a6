import assert from 'node:assert/strict';
import type { Channel, GetMessage } from 'amqplib';
import { closeQuietly, confirmChannel, connectTo } from '../../protocols/amqp/connections.js';
import { eventually } from '../../resilience/deadline.js';

/* What the archives have since format 12: exchanges, bindings, and queues with settled, failed, dead and waiting messages. */

const JOBS = { 'x-queue-type': 'quorum', 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'dead' };
const URGENT = { 'x-max-priority': 5 };
const PROPERTIES = { persistent: true, contentType: 'text/plain', correlationId: 'c-1', headers: { attempt: 1, tags: ['a', 'b'] } };

async function take(channel: Channel, queue: string): Promise<GetMessage> {
  return (await channel.get(queue)) || assert.fail(`${queue} has a message`);
}

export async function fillQueues(port: number): Promise<void> {
  const connection = await connectTo(port);
  const channel = await confirmChannel(connection);
  await channel.assertExchange('orders', 'topic');
  await channel.assertQueue('dead');
  await channel.assertQueue('jobs', { arguments: JOBS });
  await channel.assertQueue('urgent', { arguments: URGENT });
  await channel.bindQueue('jobs', 'orders', 'order.#');
  for (const text of ['accepted', 'rejected', 'failed', 'waiting']) channel.publish('orders', 'order.new', Buffer.from(text), PROPERTIES);
  for (const priority of [1, 5]) channel.sendToQueue('urgent', Buffer.from(`priority ${priority}`), { persistent: true, priority });
  await channel.waitForConfirms();
  channel.ack(await take(channel, 'jobs'));
  channel.reject(await take(channel, 'jobs'), false);
  channel.reject(await take(channel, 'jobs'), true);
  await eventually('the dead letter has arrived', async () => (await channel.checkQueue('dead')).messageCount === 1);
  await eventually('the failed message is back', async () => (await channel.checkQueue('jobs')).messageCount === 2);
  await closeQuietly(connection);
}

/** @throws Error if something is not as it was stored. */
export async function expectQueues(port: number): Promise<void> {
  const connection = await connectTo(port);
  try {
    const channel = await confirmChannel(connection);
    await channel.assertQueue('urgent', { arguments: URGENT });
    assert.equal((await channel.assertQueue('jobs', { arguments: JOBS })).messageCount, 2);
    channel.publish('orders', 'order.later', Buffer.from('new'));
    await channel.waitForConfirms();
    const taken: GetMessage[] = [];
    for (const queue of ['jobs', 'jobs', 'jobs', 'urgent', 'urgent', 'dead']) taken.push(await take(channel, queue));
    assert.deepEqual(
      taken.map(({ content }) => content.toString()),
      ['failed', 'waiting', 'new', 'priority 5', 'priority 1', 'rejected'],
    );
    const [failed, { fields, properties }] = taken;
    assert.deepEqual([failed.fields.redelivered, failed.properties.headers?.['x-delivery-count']], [true, 1]);
    assert.deepEqual([fields.exchange, fields.routingKey, properties.correlationId], ['orders', 'order.new', 'c-1']);
    assert.deepEqual(properties.headers?.tags, ['a', 'b']);
    assert.equal(taken[5].properties.headers?.['x-first-death-queue'], 'jobs');
  } finally {
    await closeQuietly(connection);
  }
}
