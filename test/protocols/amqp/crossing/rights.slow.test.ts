import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { PERMISSION_PUT } from '../../../../src/admin/questions/amqp-access.js';
import { USER_PUT } from '../../../../src/admin/questions/mqtt-access.js';
import { SLOW_LIST } from '../../../../src/admin/questions/mqtt-slow.js';
import { RULE_PUT_TEST } from '../../../../src/admin/questions/rule-tests.js';
import type { AccessRule } from '../../../../src/auth/ports.js';
import { Operator } from '../../../auth/operator.js';
import { connectInbox, urlOf } from '../../../clients/running-broker.js';
import { connectOf, openTenant } from '../../../clients/tenant-client.js';
import { eventually } from '../../../resilience/deadline.js';
import { type AmqpBroker, amqpBroker } from '../broker.js';
import { boundQueue, notRelayed, publishAll, Received, STREAM } from './clients.js';

/** Rules stay, so these tests have a broker of their own. */
const OWN = 'node.id=crossing-rights';

/** Writes a rule for the time of the test, and waits until every shard has it. */
async function write(context: TestContext, { node }: AmqpBroker, filter: string, fields: Partial<AccessRule>): Promise<void> {
  const operator = new Operator(node);
  const name = `${fields.permission}-${fields.actions?.[0]}`;
  await operator.write(name, filter, fields);
  await operator.ask(SLOW_LIST, {});
  context.after(() => operator.erase(name));
}

function deny(context: TestContext, broker: AmqpBroker, filter: string, ...actions: AccessRule['actions']): Promise<void> {
  return write(context, broker, filter, { permission: 'deny', actions, order: 1, principal: { kind: 'user', value: 'guest' } });
}

/** Where there are rules, a user has no permissions of AMQP by default. */
async function permit({ node }: AmqpBroker, vhost: string): Promise<void> {
  const operator = new Operator(node);
  // Writing the user again would end its connections.
  if (vhost === '/') await operator.ask(USER_PUT, { name: 'guest', password: 'guest' });
  await operator.ask(PERMISSION_PUT, { vhost, user: 'guest', configure: '.*', write: '.*', read: '.*' });
  await operator.ask(SLOW_LIST, {});
}

async function stage(context: TestContext) {
  const broker = await amqpBroker(OWN, 'auth.anonymous=true');
  await permit(broker, '/');
  await write(context, broker, '#', { permission: 'allow', actions: ['publish', 'subscribe'], order: 100 });
  return { broker, channel: await broker.channel(context), ...(await connectInbox(context, urlOf(broker.node))) };
}

test('crossing rights: a forbidden topic is reached neither directly, nor by a delay, nor by a dead letter', async (context) => {
  const { broker, channel, client, inbox } = await stage(context);
  await deny(context, broker, 'valve/secret', 'publish');
  await client.subscribeAsync('valve/#', { qos: 1 });
  const direct = await broker.channel(context);
  const refused = new Promise<Error>((resolve) => direct.once('error', resolve));
  direct.publish('amq.topic', 'valve.secret', Buffer.from('direct'));
  assert.match((await refused).message, /403.*write access to topic 'valve.secret'.*by the access rules for MQTT/);
  await channel.assertExchange('slow', 'x-delayed-message', { arguments: { 'x-delayed-type': 'fanout' } });
  await channel.bindExchange('amq.topic', 'slow', '');
  await channel.assertExchange('to-die', 'fanout');
  await boundQueue(channel, 'dying', '', { 'x-message-ttl': 0, 'x-dead-letter-exchange': 'amq.topic' }, 'to-die');
  for (const key of ['valve.secret', 'valve.open']) {
    await publishAll(channel, 'slow', key, ['delayed'], { headers: { 'x-delay': 1 } });
    await publishAll(channel, 'to-die', key, ['dead']);
  }
  await eventually('both are dropped', async () => (await notRelayed(broker.node)) === 2);
  assert.deepEqual(
    (await inbox.until(2)).map(({ topic }) => topic),
    ['valve/open', 'valve/open'],
  );
});

test('crossing rights: a binding is a subscription, and a later rule keeps messages from the queue', async (context) => {
  const { broker, channel, client } = await stage(context);
  const queue = await Received.from(channel, await boundQueue(channel, 'staff', 'staff.#'));
  await deny(context, broker, 'staff/pay', 'subscribe');
  for (const key of ['staff.pay', '*.pay', '#.x'])
    await assert.rejects((await broker.channel(context)).bindQueue('staff', 'amq.topic', key), /403.*read access to topic/);
  await client.publishAsync('staff/pay', 'secret', { qos: 1 });
  await client.publishAsync('staff/lunch', 'open', { qos: 1 });
  await queue.until(1);
  await client.publishAsync('staff/lunch', 'last', { qos: 1 });
  assert.deepEqual(await queue.upTo('last'), ['open', 'last']);
});

test('crossing rights: a queue also has the rights of its later declarers, and a preview names it before it is cut off', async (context) => {
  const { broker, channel, client, inbox } = await stage(context);
  const operator = new Operator(broker.node);
  const table = { 'x-dead-letter-exchange': 'amq.topic', 'x-dead-letter-routing-key': 'site-dead' };
  const declareAs = async (name: string, read: string, isSuperuser = false) => {
    await operator.ask(USER_PUT, { name, password: name, isSuperuser });
    await operator.ask(PERMISSION_PUT, { vhost: '/', user: name, configure: '.*', write: '.*', read });
    await operator.ask(SLOW_LIST, {});
    const own = await broker.channel(context, { username: name, password: name });
    assert.equal((await own.assertQueue('readings', { arguments: table })).messageCount, 1);
    return own;
  };
  const cutOffBy = async (principal: string) => {
    const rule = { name: 'preview', permission: 'deny', filter: 'site/1', order: 1, principalKind: 'user', principal } as const;
    return (await operator.ask(RULE_PUT_TEST, rule)).queues.items;
  };
  const untilHolds = (count: number) =>
    eventually(`the queue has ${count}`, async () => (await channel.checkQueue('readings')).messageCount === count);
  await boundQueue(channel, 'readings', 'site.#', table);
  await client.publishAsync('site/1', 'before', { qos: 1 });
  await untilHolds(1);
  await declareAs('producer', '^$');
  await declareAs('root', '.*', true);
  assert.deepEqual(await cutOffBy('guest'), [{ queue: 'readings', filter: 'site/#', users: ['guest'] }]);

  const successor = await declareAs('app-2', '.*');
  for (const user of ['guest', 'app-2']) assert.deepEqual(await cutOffBy(user), []);
  await deny(context, broker, '#', 'subscribe', 'publish');
  assert.deepEqual(await cutOffBy('app-2'), [{ queue: 'readings', filter: 'site/#', users: ['guest', 'app-2'] }]);
  await client.publishAsync('site/1', 'after', { qos: 1 });
  await untilHolds(2);
  await client.subscribeAsync('site-dead', { qos: 1 });
  successor.reject((await successor.get('readings')) || assert.fail('the queue is empty'), false);
  assert.equal((await inbox.until(1))[0].topic, 'site-dead');
});

test('crossing rights: the rules for streams decide on reading, writing, binding and deleting', async (context) => {
  const { broker, channel } = await stage(context);
  await channel.assertQueue('audit', { arguments: STREAM });
  await write(context, broker, '*', { permission: 'allow', actions: ['read-stream', 'write-stream'], order: 100 });
  const reader = await Received.from(channel, 'audit');
  await deny(context, broker, 'audit', 'read-stream', 'write-stream');
  await eventually('the consumer is cancelled', () => reader.isCancelled);
  const byRules = /403.*by the access rules for streams/;
  await assert.rejects(Received.from(await broker.channel(context), 'audit'), byRules);
  await assert.rejects((await broker.channel(context)).bindQueue('audit', 'amq.fanout', ''), byRules);
  await assert.rejects((await broker.channel(context)).deleteQueue('audit'), byRules);
  const refused = new Promise<Error>((resolve) => channel.once('error', resolve));
  channel.publish('', 'audit', Buffer.from('x'));
  assert.match((await refused).message, byRules);
});

test('crossing rights: each tenant has a topic tree of its own', async (context) => {
  const { broker, channel, client, inbox } = await stage(context);
  await openTenant(context, broker.node, 'other');
  const stranger = await connectOf(context, broker.node, 'other', {});
  await permit(broker, 'other');
  const theirs = await broker.channel(context, { vhost: 'other' });
  const [ourQueue, theirQueue] = [
    await Received.from(channel, await boundQueue(channel, 'tree', 'tree.*')),
    await Received.from(theirs, await boundQueue(theirs, 'tree', 'tree.*')),
  ];
  await client.subscribeAsync('tree/#', { qos: 1 });
  await stranger.subscribeAsync('tree/#', { qos: 1 });
  await stranger.publishAsync('tree/a', 'theirs', { qos: 1 });
  await theirQueue.until(1);
  await theirs.assertQueue('tree-dead', { arguments: STREAM });
  await theirs.assertQueue('tree-dying', { messageTtl: 0, deadLetterExchange: '', deadLetterRoutingKey: 'tree-dead' });
  const dead = await Received.from(theirs, 'tree-dead');
  await publishAll(theirs, '', 'tree-dying', ['of a visitor']);
  assert.deepEqual(await dead.until(1), ['of a visitor']);
  await publishAll(theirs, 'amq.topic', 'tree.a', ['theirs too']);
  await client.publishAsync('tree/a', 'ours', { qos: 1 });
  assert.deepEqual([await ourQueue.until(1), await theirQueue.until(2)], [['ours'], ['theirs', 'theirs too']]);
  assert.deepEqual(
    (await inbox.until(1)).map(({ payload }) => payload),
    ['ours'],
  );
});
