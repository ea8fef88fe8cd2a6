import assert from 'node:assert/strict';
import { COMMIT, dialPort, ok, RemotingClient } from '../../protocols/rocketmq/remoting-client.js';
import { bodiesOf, jsonOf, messagesOf, sentPosition } from '../../protocols/rocketmq/remoting-frames.js';

/* What the archives have since format 13: a consumer group, its leases and offsets, a delayed message and an open transaction. */

const OFFSET = { consumerGroup: 'pullers', topic: 'sales', queueId: 0 };

export async function fillRocketMq(port: number): Promise<void> {
  const client = new RemotingClient(dialPort(port));
  for (const topic of ['sales', 'held']) await ok(client.putTopic(topic));
  await ok(client.ask(200, {}, { groupName: 'poppers', retryMaxTimes: 5 }));
  const half = sentPosition(await ok(client.prepare('held', 'half')));
  for (const body of ['invisible', 'acknowledged', 'failed']) await ok(client.send('sales', body, { TAGS: 'red', UNIQ_KEY: body, half }));
  const [, acknowledged, failed] = messagesOf(await client.pop('poppers', 'sales', { invisibleTime: 12 * 3_600_000 }));
  await ok(client.settle('poppers', acknowledged));
  await ok(client.settle('poppers', failed, 1));
  await ok(client.ask(15, { ...OFFSET, commitOffset: 2 }));
  await ok(client.send('held', 'delayed', { TIMER_DELAY_SEC: 3 }));
  client.close();
}

/** @throws Error if something is not as it was stored. */
export async function expectRocketMq(port: number): Promise<void> {
  const client = new RemotingClient(dialPort(port));
  try {
    assert.equal(jsonOf(await client.ask(352, { group: 'poppers' })).retryMaxTimes, 5);
    assert.equal((await client.ask(14, OFFSET)).fields.offset, '2');
    const [{ body, retries, properties }, ...others] = messagesOf(await client.pop('poppers', 'sales'));
    assert.deepEqual([body, retries, properties.TAGS, properties.UNIQ_KEY, others], ['failed', 1, 'red', 'failed', []]);
    assert.deepEqual(bodiesOf(await client.pull('pullers', 'held', 0, { suspendTimeoutMillis: 30_000 })), ['delayed']);
    await ok(client.endTransaction(Number(properties.half), COMMIT));
    assert.deepEqual(bodiesOf(await client.pull('pullers', 'held', 1)), ['half']);
  } finally {
    client.close();
  }
}
