import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawClient } from '../clients/raw-client.js';
import { connectInbox } from '../clients/running-broker.js';
import { sharedNode } from '../runtime/shared-node.js';
import { Operator } from './operator.js';

const WINDOW = 4;
const BODIES = ['0', '1', '2', '3'];

test('shared subscription: what a member has in hand and was not sent is another one’s when its right is revoked', async (context) => {
  const node = await sharedNode('runtime.shards=1'); // One shard: with several, each gets only a part of the window.
  const { url } = node.listeners[0];
  const operator = new Operator(node);
  await operator.allow('everything', '#', { order: 1_000_000 });
  const { client: publisher } = await connectInbox(context, url);
  const publish = (topic: string): Promise<unknown> => Promise.all(BODIES.map((body) => publisher.publishAsync(topic, body, { qos: 1 })));

  // Its client may have four messages: those of the first group fill the window, those of the second wait in the session.
  const slow = await RawClient.connect(context, url, {
    clientId: 'slow',
    properties: { receiveMaximum: WINDOW, sessionExpiryInterval: 60 },
  });
  await slow.subscribe('$share/g/first', 1);
  slow.say({ cmd: 'subscribe', messageId: 2, subscriptions: [{ topic: '$share/g/second', qos: 1 }] });
  await slow.until(() => slow.count('suback') === 2, 'both subscriptions');
  await publish('first');
  await slow.until(() => slow.count('publish') === WINDOW, 'a window full');
  await publish('second');

  const { client: other, inbox } = await connectInbox(context, url);
  await other.subscribeAsync('$share/g/second', { qos: 1 });
  await operator.deny('second', 'second', { actions: ['subscribe'], principal: { kind: 'client', value: 'slow' } });

  for (const packet of [...slow.packets])
    if (packet.cmd === 'publish') slow.say({ cmd: 'puback', messageId: packet.messageId ?? 0, reasonCode: 0 });
  const received = await inbox.until(BODIES.length);
  assert.deepEqual(received.map(({ payload }) => payload).sort(), BODIES);
  assert.equal(slow.count('publish'), WINDOW, 'the slow one gets nothing more');
});

for (const qos of [1, 2] as const)
  test(`shared subscription: what a rule denies to one clean member reaches the other at its pace, QoS ${qos}`, async (context) => {
    const node = await sharedNode('runtime.shards=3');
    const { url } = node.listeners[0];
    const operator = new Operator(node);
    await operator.allow('everything', '#', { order: 1_000_000 });
    await operator.deny('secret', 'orders/secret', { actions: ['subscribe'], principal: { kind: 'client', value: 'denied' } });
    const denied = await connectInbox(context, url, { clientId: 'denied', protocolVersion: 5 });
    const allowed = await connectInbox(context, url, { protocolVersion: 5, properties: { receiveMaximum: 3 } });
    for (const { client } of [denied, allowed]) await client.subscribeAsync('$share/g/orders/#', { qos });
    const { client: publisher } = await connectInbox(context, url);
    const bodies = Array.from({ length: 600 }, (_, number) => String(number));
    await Promise.all(bodies.map((body) => publisher.publishAsync('orders/secret', body, { qos })));
    const received = await allowed.inbox.until(bodies.length);
    assert.deepEqual(received.map(({ payload }) => payload).sort(), bodies.sort());
    assert.equal(denied.inbox.messages.length, 0);
  });
