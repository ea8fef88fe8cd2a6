import assert from 'node:assert/strict';
import { test } from 'node:test';
import rhea from 'rhea';
import { requester } from './management-client.js';
import { uniqueName } from './raw-peer.js';
import { classicChannel, event, failureOf, newQueue, publish, publishAll, RheaClient } from './rhea-client.js';

const QUORUM = { 'x-queue-type': 'quorum' };

test('amqp 1.0: messages far beyond credit and windows are confirmed and arrive in order', async (context) => {
  const count = 1500;
  const address = `/queues/${await newQueue(await classicChannel(context))}`;
  const client = await RheaClient.connect(context);
  const inbox = await client.inbox(address, { credit_window: 300, autoaccept: true });
  const sender = await client.sender(address);
  let accepted = 0;
  sender.on('accepted', () => {
    accepted += 1;
  });
  for (let i = 0; i < count; i += 1) sender.send({ body: i, durable: true });
  for (let i = 0; i < count; i += 1) assert.equal((await inbox.next()).message.body, i);
  while (accepted < count) await event(sender, 'accepted');
});

test('amqp 1.0: a publish is accepted, released without a queue, and rejected by a full one', async (context) => {
  const channel = await classicChannel(context);
  const queue = await newQueue(channel, { 'x-max-length': 1, 'x-overflow': 'reject-publish' });
  const key = `${queue} ä/%`;
  const client = await RheaClient.connect(context);
  const sender = await client.sender(`/exchanges/amq.direct/${encodeURIComponent(key)}`);
  assert.equal((await publish(sender, { body: 0 })).outcome, 'released');
  await channel.bindQueue(queue, 'amq.direct', key);
  assert.equal((await publish(sender, { body: 1 })).outcome, 'accepted');
  const { outcome, error } = await publish(sender, { body: 2 });
  assert.deepEqual([outcome, error?.condition, error?.info], ['rejected', 'amqp:resource-limit-exceeded', { queue, reason: 'maxlen' }]);
  const { message } = await (await client.inbox(`/queues/${queue}`)).next();
  assert.deepEqual([message.body, message.message_annotations], [1, { 'x-exchange': 'amq.direct', 'x-routing-key': key }]);
});

test('amqp 1.0: the anonymous terminus routes by to and x-cc, and outlives bad addresses', async (context) => {
  const channel = await classicChannel(context);
  const queues = [await newQueue(channel), await newQueue(channel)];
  const sender = await (await RheaClient.connect(context)).sender({ target: {} });
  assert.equal((await publish(sender, { body: 0 })).error?.condition, 'amqp:precondition-failed');
  assert.equal((await publish(sender, { body: 0, to: '/nowhere/x' })).error?.condition, 'amqp:precondition-failed');
  assert.equal((await publish(sender, { body: 0, to: `/exchanges/${uniqueName()}` })).error?.condition, 'amqp:not-found');
  assert.equal((await publish(sender, { body: 0, to: `/queues/${uniqueName()}` })).outcome, 'released');
  await publishAll(sender, { body: 1, to: `/queues/${queues[0]}`, message_annotations: { 'x-cc': [queues[1]] } });
  for (const queue of queues) assert.equal((await channel.checkQueue(queue)).messageCount, 1);
});

test('amqp 1.0: links are detached when their queue or exchange is deleted, or the user-id is forged', async (context) => {
  const channel = await classicChannel(context);
  const queue = await newQueue(channel);
  await channel.assertExchange(queue, 'fanout');
  const client = await RheaClient.connect(context);
  const { receiver } = await client.inbox(`/queues/${queue}`);
  const [toQueue, toExchange, forger] = await Promise.all(
    [`/queues/${queue}`, `/exchanges/${queue}`, '/exchanges/amq.fanout'].map((to) => client.sender(to)),
  );
  await channel.deleteQueue(queue);
  await channel.deleteExchange(queue);
  assert.equal(await failureOf(receiver), 'amqp:resource-deleted');
  assert.equal((await publish(toExchange, { body: 0 })).outcome, 'released');
  assert.equal(await failureOf(toExchange), 'amqp:not-found');
  toQueue.send({ body: 0 });
  assert.equal(await failureOf(toQueue), 'amqp:resource-deleted');
  forger.send({ body: 0, user_id: 'mallory' });
  assert.equal(await failureOf(forger), 'amqp:unauthorized-access');
});

test('amqp 1.0: released and modified requeue, count failures and keep annotations, and a lost connection counts too', async (context) => {
  const address = `/queues/${await newQueue(await classicChannel(context), QUORUM)}`;
  const client = await RheaClient.connect(context);
  await publishAll(await client.sender(address), { body: 'job', message_annotations: { 'x-opt-own': new Date(1234), 'x-opt-try': 0 } });
  const inbox = await client.inbox(address);
  const next = async (isFirst: boolean, count: number) => {
    const received = await inbox.next();
    assert.deepEqual([received.message.first_acquirer, received.message.delivery_count], [isFirst, count]);
    return received;
  };
  (await next(true, 0)).delivery.release();
  (await next(false, 0)).delivery.modified({ delivery_failed: false });
  (await next(false, 0)).delivery.modified({ delivery_failed: true, message_annotations: { 'x-opt-try': 1 } });
  const annotations = (await next(false, 1)).message.message_annotations;
  assert.deepEqual([annotations?.['x-opt-own'], annotations?.['x-opt-try']], [new Date(1234), 1]);
  client.kill();
  assert.equal((await (await (await RheaClient.connect(context)).inbox(address)).next()).message.delivery_count, 2);
});

test('amqp 1.0: x-opt-delivery-time keeps a modified message back', async (context) => {
  const address = `/queues/${await newQueue(await classicChannel(context), QUORUM)}`;
  const client = await RheaClient.connect(context);
  await publishAll(await client.sender(address), { body: 'later' });
  const inbox = await client.inbox(address);
  const { delivery } = await inbox.next();
  const notBeforeMs = Date.now() + 400;
  delivery.modified({ message_annotations: { 'x-opt-delivery-time': new Date(notBeforeMs) } });
  await inbox.next();
  assert.ok(Date.now() >= notBeforeMs - 5);
});

test('amqp 1.0: rejected, undeliverable and expired messages become dead letters with their deaths', async (context) => {
  const channel = await classicChannel(context);
  const dead = await newQueue(channel);
  const queue = await newQueue(channel, { ...QUORUM, 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': dead });
  const client = await RheaClient.connect(context);
  const sender = await client.sender(`/queues/${queue}`);
  const letters = await client.inbox(`/queues/${dead}`);
  await publishAll(sender, { body: 'expires', ttl: 1, subject: 'kept' });
  const { message } = await letters.next();
  const { 'x-opt-deaths': deaths, ...annotations } = message.message_annotations ?? {};
  const [{ 'first-time': firstTime, 'last-time': lastTime, ...death }] = deaths;
  assert.deepEqual(death, { queue, reason: 'expired', count: 1, exchange: '', 'routing-keys': [queue], ttl: 1 });
  assert.ok(firstTime instanceof Date && lastTime instanceof Date);
  assert.deepEqual(
    [annotations['x-first-death-reason'], annotations['x-last-death-queue'], annotations['x-routing-key']],
    ['expired', queue, dead],
  );
  assert.deepEqual([message.ttl ?? undefined, message.subject, message.first_acquirer], [undefined, 'kept', false]);

  const inbox = await client.inbox(`/queues/${queue}`);
  await publishAll(sender, { body: 'rejected' });
  (await inbox.next()).delivery.reject();
  assert.equal((await letters.next()).message.message_annotations?.['x-first-death-reason'], 'rejected');
  await publishAll(sender, { body: 'undeliverable' });
  (await inbox.next()).delivery.modified({ undeliverable_here: true, message_annotations: { 'x-opt-why': 'broken' } });
  assert.equal((await letters.next()).message.message_annotations?.['x-opt-why'], 'broken');
});

test('amqp 1.0: a consumer with a higher priority comes first, and a settled link needs no outcomes', async (context) => {
  const channel = await classicChannel(context);
  const queue = await newQueue(channel);
  const client = await RheaClient.connect(context);
  await client.inbox(`/queues/${queue}`);
  const high = await client.inbox(`/queues/${queue}`, { snd_settle_mode: 1, properties: { 'rabbitmq:priority': rhea.types.wrap_int(5) } });
  await publishAll(await client.sender(`/queues/${queue}`), { body: 1 }, { body: 2 });
  assert.deepEqual([(await high.next()).delivery.remote_settled, (await high.next()).message.body], [true, 2]);
  client.connection.close();
  await event(client.connection, 'connection_close');
  assert.equal((await channel.checkQueue(queue)).messageCount, 0);
});

test('amqp 1.0: addresses of version 1 declare queues, bind to exchanges and take keys from the subject', async (context) => {
  const name = uniqueName();
  const client = await RheaClient.connect(context);
  const inbox = await client.inbox(undefined, { source: { address: name, durable: 1 } });
  for (const address of [name, `/queue/${name}`, `/amq/queue/${name}`, '/queue']) {
    await publishAll(await client.sender({ target: { address, durable: 1 } }), { body: address, subject: name });
    assert.equal((await inbox.next()).message.body, address);
  }
  const subscribers = [await client.inbox(`/topic/${name}.*`), await client.inbox(`/exchange/amq.topic/${name}.#`)];
  for (const address of [`/topic/${name}.a`, `/exchange/amq.topic/${name}.a`, '/exchange/amq.topic']) {
    await publishAll(await client.sender(address), { body: address, subject: `${name}.b` });
    for (const subscriber of subscribers) assert.equal((await subscriber.next()).message.body, address);
  }
});

for (const capability of ['temporary-queue', 'rabbitmq:volatile-queue']) {
  test(`amqp 1.0: a dynamic source with ${capability} takes replies, and is gone with its link`, async (context) => {
    const request = await requester(context);
    const [asker, responder] = [await RheaClient.connect(context), await RheaClient.connect(context)];
    const source = { address: undefined as unknown as string, dynamic: true, expiry_policy: 'link-detach', capabilities: [capability] };
    const inbox = await asker.inbox(undefined, { source, snd_settle_mode: 1 });
    const to = inbox.receiver.source.address;
    assert.match(to, /^\/queues\/amq\./);
    // The link's credit has reached the broker when a later attach is answered.
    await asker.sender({ target: {} });
    const sender = await responder.sender({ target: {} });
    await publishAll(sender, { to, body: 'reply', correlation_id: 7 });
    assert.equal((await inbox.next()).message.correlation_id, 7);
    assert.equal((await request('GET', to)).status, 200);
    inbox.receiver.close();
    await event(inbox.receiver, 'receiver_close');
    assert.equal((await request('GET', to)).status, 404);
  });
}

test('amqp 1.0: a dynamic target is an exclusive queue that ends with the session', async (context) => {
  const request = await requester(context);
  const [client, other] = [await RheaClient.connect(context), await RheaClient.connect(context)];
  const sender = await client.sender({ target: { dynamic: true, capabilities: ['temporary-queue'] } });
  const { address } = sender.target;
  await publishAll(sender, { body: 1 });
  assert.equal(await failureOf((await other.inbox(address)).receiver), 'amqp:resource-locked');
  assert.equal((await (await client.inbox(address)).next()).message.body, 1);
  sender.session.close();
  await event(sender.session, 'session_close');
  assert.equal((await request('GET', address)).status, 404);
});
