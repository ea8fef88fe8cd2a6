import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXPLAIN, type ExplainAnswer } from '../../src/admin/questions/mqtt-explain.js';
import type { RunningNode } from '../../src/launcher/ports.js';
import { eventually } from '../resilience/deadline.js';
import { connectClient, connectInbox, urlOf } from './running-broker.js';
import { sharedBroker } from './shared-broker.js';

/* Why a client does or does not get messages of a topic, asked of a node with clients of two shards. */

async function explain(broker: RunningNode, clientId: string, topic: string): Promise<ExplainAnswer> {
  const answer = await broker.query({ verb: 'ask', question: EXPLAIN.name, ask: { clientId, topic } });
  return EXPLAIN.answers.parse(JSON.parse(JSON.stringify(answer)));
}

test('explain: the answer follows a client from its first subscription until its session ends', async (context) => {
  const broker = await sharedBroker();
  const absent = await explain(broker, 'dev', 'a/b');
  assert.deepEqual([absent.verdict, absent.session, absent.shard, absent.events], ['no', null, null, []]);

  const options = { clientId: 'dev', protocolVersion: 5 as const, clean: false, properties: { sessionExpiryInterval: 3600 } };
  const first = await connectInbox(context, urlOf(broker), options);
  assert.match((await explain(broker, 'dev', 'a/b')).sentences.join(' '), /has no subscription/);
  await first.client.subscribeAsync('a/+', { qos: 1 });
  const there = await explain(broker, 'dev', 'a/b');
  assert.equal(there.verdict, 'yes', there.sentences.join(' '));
  assert.match((await explain(broker, 'dev', 'a/b/c')).sentences.join(' '), /Its subscription does not match/);
  await assert.rejects(explain(broker, 'dev', 'a/+'), /RMQ-1036/);

  await first.client.endAsync();
  const publisher = await connectClient(context, urlOf(broker));
  await publisher.publishAsync('a/b', 'kept', { qos: 1, retain: true });
  const away = await explain(broker, 'dev', 'a/b');
  assert.deepEqual([away.verdict, away.isRetained, away.session?.['state']], ['later', true, 'away']);
  assert.match(away.sentences.join(' '), /They are stored in stream/);
  assert.deepEqual(
    away.events.map(({ kind }) => kind),
    ['connected', 'subscribed', 'disconnected'],
  );

  const again = await connectInbox(context, urlOf(broker), { ...options, clean: true, properties: {} });
  await again.client.subscribeAsync('a/+', { qos: 1, nl: true });
  const anew = await explain(broker, 'dev', 'a/b');
  assert.deepEqual([anew.verdict, anew.session?.['isDurable']], ['partly', false]);
  assert.match(anew.sentences.join(' '), /No Local/);
});

test('explain: messages that one client lost are told with their reason, and those of another are not', async (context) => {
  const broker = await sharedBroker('mqtt.queue_messages_max=0');
  const small = { clientId: 'small', protocolVersion: 5 as const, properties: { maximumPacketSize: 100 } };
  const { client, inbox } = await connectInbox(context, urlOf(broker), small);
  const other = await connectInbox(context, urlOf(broker), { clientId: 'other', protocolVersion: 5 });
  await client.subscribeAsync('t');
  await other.client.subscribeAsync('t');
  const publisher = await connectClient(context, urlOf(broker));
  await publisher.publishAsync('t', 'x'.repeat(200), { qos: 0 });
  await publisher.publishAsync('t', 'short', { qos: 0 });
  await inbox.until(1);
  await other.inbox.until(2);
  const lost = await explain(broker, 'small', 't');
  assert.match(lost.sentences.join(' '), /It lost 1 message, .*: it was larger than the Maximum Packet Size/);
  assert.equal((await explain(broker, 'other', 't')).verdict, 'yes');
});

test('explain: messages that expired while the client was away are told, whichever shard has their log', async (context) => {
  const broker = await sharedBroker();
  const options = { clientId: 'late', protocolVersion: 5 as const, clean: false, properties: { sessionExpiryInterval: 3600 } };
  const first = await connectInbox(context, urlOf(broker), options);
  await first.client.subscribeAsync('news/#', { qos: 1 });
  await first.client.endAsync();
  const publisher = await connectClient(context, urlOf(broker), { protocolVersion: 5 });
  const topics = [...Array(8).keys()].map((number) => `news/${number}`);
  const properties = { messageExpiryInterval: 0 }; // It has expired as soon as it is stored.
  for (const topic of topics) await publisher.publishAsync(topic, 'old', { qos: 1, properties });
  await publisher.publishAsync('news/0', 'new', { qos: 1 });
  const { inbox } = await connectInbox(context, urlOf(broker), options);
  await inbox.until(1);
  const isTold = async (): Promise<boolean> =>
    /It lost 8 messages, .*: its Message Expiry Interval passed/.test((await explain(broker, 'late', 'news/0')).sentences.join(' '));
  await eventually('all of them are told', isTold);
});

test('explain: of a topic that is rewritten it tells who gets it under its new name', async (context) => {
  const broker = await sharedBroker();
  for (const [clientId, filter] of [
    ['behind', 'old/#'],
    ['moved', 'new/#'],
  ]) {
    const { client } = await connectInbox(context, urlOf(broker), { clientId, protocolVersion: 5 });
    await client.subscribeAsync(filter, { qos: 1 });
  }
  const rule = { name: 'old', filter: 'old/#', pattern: '^old/(.+)$', target: 'new/$1', action: 'publish' };
  await broker.query({ verb: 'ask', question: 'mqtt-topic-rewrite-put', ask: rule });
  assert.equal((await explain(broker, 'behind', 'old/a')).verdict, 'no');
  assert.equal((await explain(broker, 'moved', 'old/a')).verdict, 'yes');
});
