import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { IClientOptions, MqttClient } from 'mqtt';
import { FOLLOW, type FollowAnswer, type FollowAsk } from '../../src/admin/questions/mqtt-follow.js';
import type { RunningNode } from '../../src/launcher/ports.js';
import { connectClient, urlOf } from './running-broker.js';
import { sharedBroker } from './shared-broker.js';
import { connectOf, openTenant } from './tenant-client.js';

/* One message from its publish to each of its receivers, on a node with clients of two shards. */

async function follow(broker: RunningNode, ask: Partial<FollowAsk>): Promise<FollowAnswer> {
  const answer = await broker.query({ verb: 'ask', question: FOLLOW.name, ask });
  return FOLLOW.answers.parse(JSON.parse(JSON.stringify(answer)));
}

/** A client with one subscription; `stays`: its session does when it goes. */
async function subscribed(
  context: TestContext,
  broker: RunningNode,
  clientId: string,
  filter: string,
  qos: 0 | 1 | 2,
  stays = false,
  more: IClientOptions = {},
): Promise<MqttClient> {
  const session = stays ? { clean: false, properties: { sessionExpiryInterval: 3600 } } : {};
  const client = await connectClient(context, urlOf(broker), { clientId, protocolVersion: 5, ...session, ...more });
  await client.subscribeAsync(filter, { qos });
  return client;
}

function outcomes({ receivers }: FollowAnswer): Record<string, string> {
  return Object.fromEntries(receivers.map(({ clientId, outcome }) => [clientId, outcome]));
}

test('follow: each receiver has its outcome, with its time or the reason', async (context) => {
  const broker = await sharedBroker();
  await subscribed(context, broker, 'zero', 'f/+', 0);
  await subscribed(context, broker, 'one', 'f/x', 1);
  await subscribed(context, broker, 'two', 'f/#', 2, true);
  await subscribed(context, broker, 'small', 'f/x', 1, false, { properties: { maximumPacketSize: 100 } });
  for (const clientId of ['away-0', 'away-1'])
    await (await subscribed(context, broker, clientId, 'f/x', clientId === 'away-0' ? 0 : 1, true)).endAsync();
  for (const clientId of ['share-1', 'share-2']) await subscribed(context, broker, clientId, '$share/g/f/x', 1);

  const first = await follow(broker, { topic: 'f/x', payload: 'short', qos: 2 });
  const { 'share-1': left, 'share-2': right, ...others } = outcomes(first);
  const acknowledged = { one: 'acknowledged', two: 'acknowledged', small: 'acknowledged' };
  assert.deepEqual(others, { 'away-0': 'away', 'away-1': 'queued', zero: 'delivered', ...acknowledged });
  assert.deepEqual([left, right].sort(), ['acknowledged', 'other-member']);
  assert.ok(first.stream !== null && first.storedMs !== null && first.storedMs > 0);
  for (const { outcome, ms, why } of first.receivers)
    assert.equal(ms !== null && ms >= 0 && why === '', outcome === 'delivered' || outcome === 'acknowledged', `${outcome} ${ms} ${why}`);

  const second = await follow(broker, { topic: 'f/x', payload: { base64: Buffer.alloc(200, 7).toString('base64') } });
  assert.deepEqual([second.stream?.partition, second.stream?.offset], [first.stream.partition, first.stream.offset + 1]);
  assert.match(second.receivers.find(({ clientId }) => clientId === 'small')?.why ?? '', /larger than the Maximum Packet Size/);

  const passed = await follow(broker, { topic: 'f/x', payload: 'short', qos: 0 });
  assert.deepEqual(
    [passed.stream, passed.storedMs, outcomes(passed)['one'], outcomes(passed)['away-1']],
    [null, null, 'delivered', 'away'],
  );
});

test('follow: a client that does not acknowledge is told as such when the time is over, and one that may not receive with the rule', async (context) => {
  const broker = await sharedBroker();
  const tenant = 'followed';
  const put = (question: string, ask: object): Promise<object> => broker.query({ verb: 'ask', question, ask });
  await openTenant(context, broker, tenant);
  for (const clientId of ['hangs', 'barred']) {
    const client = await connectOf(context, broker, tenant, { clientId });
    client.handleMessage = () => {};
    await client.subscribeAsync('f/#', { qos: 1 });
  }
  const barred = { order: 1, principal: { kind: 'client', value: 'barred' } };
  await put('mqtt-acl-rule-put', { tenant, name: 'rest', permission: 'allow', filter: '#' });
  await put('mqtt-acl-rule-put', { tenant, name: 'bar', permission: 'deny', filter: 'f/x', ...barred });
  const forbidden = await follow(broker, { tenant, topic: 'f/x', clientId: 'barred' });
  assert.equal(forbidden.isPublished, false);
  assert.match(forbidden.rule, /rule "bar" forbids f\/x/);

  const answer = await follow(broker, { tenant, topic: 'f/x', payload: 'x', clientId: 'hangs' });
  const told = answer.receivers.map(({ clientId, outcome, why }) => `${clientId} ${outcome}: ${why}`);
  assert.match(told[0], /^barred refused: .*rule "bar" forbids/);
  assert.match(told[1], /^hangs delivered: it has not acknowledged it/);
});
