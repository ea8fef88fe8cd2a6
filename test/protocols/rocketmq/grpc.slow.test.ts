import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { RocketMqStage } from './broker.js';
import type { Loose } from './grpc-client.js';
import { ok } from './remoting-client.js';

const AT_ONCE = { longPollingTimeout: { seconds: 0 } };
const bodiesIn = ({ messages }: Loose): string => messages.map(({ body }: Loose) => String(body)).join();

test('rocketmq grpc: a FIFO group holds back only the same message group, and a repeated attempt gets its messages again', async (context) => {
  const stage = await RocketMqStage.open(context);
  const [admin, client] = [stage.remoting(), stage.grpc()];
  await ok(admin.putTopic('fifo'));
  await ok(admin.ask(200, {}, { groupName: 'fifo', consumeMessageOrderly: true }));
  for (const body of ['a1', 'a2', 'b1']) await client.send('fifo', body, { messageGroup: body[0], messageType: 'FIFO' });
  assert.equal(bodiesIn(await client.receive('fifo', 'fifo', { batchSize: 1, attemptId: 'lost' })), 'a1');
  const again = await client.receive('fifo', 'fifo', { batchSize: 1, attemptId: 'lost' });
  assert.equal(bodiesIn(again), 'a1');
  assert.equal(bodiesIn(await client.receive('fifo', 'fifo')), 'b1');
  assert.equal((await client.receive('fifo', 'fifo', AT_ONCE)).status.code, 'MESSAGE_NOT_FOUND');
  const waiting = client.receive('fifo', 'fifo');
  assert.equal((await client.settle('ForwardMessageToDeadLetterQueue', 'fifo', again.messages[0])).status.code, 'OK');
  assert.equal(bodiesIn(await waiting), 'a2');
  assert.equal(bodiesIn(await client.receive('operators', '%DLQ%fifo')), 'a1');
});

test('rocketmq grpc: another consumer soon gets the messages of a push consumer that has ended', async (context) => {
  const stage = await RocketMqStage.open(context);
  const [first, second] = [stage.grpc('first'), stage.grpc('second')];
  await ok(stage.remoting().send('pushed', 'unfinished'));
  assert.equal((await first.announce('PUSH_CONSUMER', 'pushed', 'pushers')).settings.backoffPolicy.maxAttempts, 17);
  assert.equal(bodiesIn(await first.receive('pushers', 'pushed', { autoRenew: true })), 'unfinished');
  await first.call('NotifyClientTermination', {});
  assert.equal(bodiesIn(await second.receive('pushers', 'pushed')), 'unfinished');
});

test('rocketmq grpc: one port speaks HTTP/2 with and without TLS', async (context) => {
  const stage = await RocketMqStage.open(context);
  const session = connect(`https://localhost:${stage.portOf('grpc')}`, { host: '127.0.0.1', rejectUnauthorized: false });
  context.after(() => session.destroy());
  const [trailers] = await once(session.request({ ':method': 'POST', ':path': '/none' }).end().resume(), 'trailers');
  assert.deepEqual([session.alpnProtocol, trailers['grpc-status']], ['h2', '12']);
  assert.equal((await stage.grpc().call('QueryRoute', Buffer.from([0x0a, 0x7f]))).status.code, 'BAD_REQUEST');
});
