import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { PERMISSION_PUT } from '../../../src/admin/questions/amqp-access.js';
import { USER_LIST, USER_PUT } from '../../../src/admin/questions/mqtt-access.js';
import { TENANTS } from '../../../src/admin/questions/mqtt-rules.js';
import { Operator } from '../../auth/operator.js';
import { eventually } from '../../resilience/deadline.js';
import { RocketMqStage } from './broker.js';
import { COMMIT, ok } from './remoting-client.js';
import { bodiesOf, messagesOf, sentPosition } from './remoting-frames.js';

/* Logins and tenants. test/auth/operations has each request against each right and quota. */

async function openWithUsers(context: TestContext, ...tenants: readonly string[]) {
  const stage = await RocketMqStage.open(context, 'node.id=rocketmq-access', 'auth.anonymous=false');
  const operator = new Operator(stage.node);
  for (const tenant of tenants) {
    await operator.ask(TENANTS.put, { name: tenant });
    await operator.ask(USER_PUT, { tenant, name: 'shop', password: `secret of ${tenant}`, hasSecretKey: true });
  }
  await stage.node.query({ verb: 'ask', question: 'stream-list', ask: {} }); // The shards get the changes before this question.
  return { stage, operator };
}

test('rocketmq access: every request needs its signature, and a new password ends the old one', async (context) => {
  const { stage, operator } = await openWithUsers(context, 'signed');
  const client = stage.remoting(['signed@shop', 'secret of signed']);
  const grpc = stage.grpc().sign('signed@shop', 'secret of signed');
  await ok(client.send('orders', 'x'));
  assert.equal((await grpc.send('orders', 'y')).status.code, 'OK');
  assert.equal((await grpc.sign('signed@shop', 'guess').send('orders', 'y')).status.code, 'UNAUTHORIZED');
  for (const credentials of [['signed@shop', 'guess'] as const, null]) {
    client.credentials = credentials;
    assert.equal((await client.send('orders', 'x')).code, 16);
  }
  assert.doesNotMatch(JSON.stringify(await operator.ask(USER_LIST, { tenant: 'signed' })), /secret of/);
  await operator.ask(USER_PUT, { tenant: 'signed', name: 'shop', password: 'a new secret' });
  await eventually('the connection has ended', () => !client.isConnected);
  await ok(stage.remoting(['signed@shop', 'a new secret']).send('orders', 'x'));
  assert.equal((await stage.remoting(['signed@shop', 'secret of signed']).send('orders', 'x')).code, 16);
});

test('rocketmq access: an old password signs requests for as long as it is kept', async (context) => {
  const { stage, operator } = await openWithUsers(context, 'rotating');
  const user = { tenant: 'rotating', name: 'shop' };
  const codeWith = async (secret: string): Promise<number> => (await stage.remoting(['rotating@shop', secret]).send('orders', 'x')).code;
  await operator.ask(USER_PUT, { ...user, password: 'a new secret', keepOldMs: 3_600_000 });
  assert.deepEqual([await codeWith('secret of rotating'), await codeWith('a new secret')], [0, 0]);
  await operator.ask(USER_PUT, { ...user, keepOldMs: 0 });
  assert.deepEqual([await codeWith('secret of rotating'), await codeWith('a new secret')], [16, 0]);
});

test('rocketmq access: a namespace is a tenant, and two on one connection reach nothing of each other', async (context) => {
  const { stage } = await openWithUsers(context, 'east', 'west');
  const client = stage.remoting(['shop', 'secret of east']);
  const position = sentPosition(await ok(client.send('east%orders', 'of east')));
  const half = sentPosition(await ok(client.prepare('east%orders', 'half', 'east%shops')));
  client.credentials = ['shop', 'secret of west'];
  await ok(client.send('west%orders', 'of west'));
  assert.deepEqual(
    messagesOf(await client.pull('west%readers', 'west%orders', 0)).map(({ topic, body }) => [topic, body]),
    [['west%orders', 'of west']],
  );
  assert.equal((await client.pull('east%readers', 'east%orders', 0)).code, 16);
  assert.equal((await client.ask(33, { topic: 'west%orders', offset: position })).code, 1);
  assert.equal((await client.ask(36, { group: 'west%readers', offset: position, delayLevel: -1 })).code, 1);
  await client.endTransaction(half, COMMIT, 'west%shops');
  await client.endTransaction(half, COMMIT, 'shops', { ns: 'west', topic: 'orders' });
  client.credentials = ['west@shop', 'secret of west'];
  assert.deepEqual(bodiesOf(await client.pull('east%readers', 'east%orders', 0)), []);
  const grpc = stage.grpc().sign('shop', 'secret of east');
  grpc.headers['x-mq-namespace'] = 'east';
  assert.deepEqual(
    (await grpc.receive('poppers', 'orders')).messages.map(({ body }: { body: Buffer }) => String(body)),
    ['of east'],
  );
});

test('rocketmq access: a waiting request and a retry topic give nothing of a topic that has been denied', async (context) => {
  const { stage, operator } = await openWithUsers(context, 'revoked');
  const client = stage.remoting(['revoked@shop', 'secret of revoked']);
  await ok(client.ask(36, { group: 'readers', offset: sentPosition(await ok(client.send('orders', 'old'))), delayLevel: 1 }));
  await ok(client.pull('readers', '%RETRY%readers', 0, { suspendTimeoutMillis: 30_000 }));
  const waiting = client.pull('readers', 'orders', 1, { suspendTimeoutMillis: 30_000 });
  await operator.write('write-only', '*', { permission: 'allow', actions: ['write-stream'] }, 'revoked');
  await stage.node.query({ verb: 'ask', question: 'stream-list', ask: {} });
  await ok(client.send('orders', 'new'));
  assert.match((await waiting).remark, /may not read topic "orders"/);
  assert.match((await client.pull('readers', '%RETRY%readers', 0)).remark, /may not read topic "orders"/);
});

test('rocketmq access: a vhost permission limits sending, reading and deleting in both wire formats', async (context) => {
  const { stage, operator } = await openWithUsers(context, 'limited');
  const client = stage.remoting(['limited@shop', 'secret of limited']);
  const grpc = stage.grpc().sign('limited@shop', 'secret of limited');
  await ok(client.send('payroll', 'salary'));
  await operator.ask(PERMISSION_PUT, { vhost: 'limited', user: 'limited@shop', configure: '^own', write: '^own', read: '^own' });
  await stage.node.query({ verb: 'ask', question: 'stream-list', ask: {} });
  await ok(client.send('own-topic', 'mine'));
  assert.deepEqual(bodiesOf(await client.pull('readers', 'own-topic', 0)), ['mine']);
  assert.equal((await client.send('payroll', 'x')).code, 16);
  assert.equal((await client.pull('readers', 'payroll', 0)).code, 16);
  assert.equal((await client.ask(215, { topic: 'payroll' })).code, 16);
  assert.equal((await grpc.send('payroll', 'x')).status.code, 'FORBIDDEN');
});

test('rocketmq access: the first request of a connection may be a long message', async (context) => {
  const { stage } = await openWithUsers(context, 'long');
  const body = 'x'.repeat(2 ** 20);
  await ok(stage.remoting(['long@shop', 'secret of long']).send('orders', body));
  assert.equal((await stage.remoting(['long@shop', 'guess']).send('orders', body)).code, 16);
});
