import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { SILENT_LOGGER } from '../../src/base/logger.js';
import { type RunningNode, startNode } from '../../src/runtime/main/node.js';
import { RawClient } from '../clients/raw-client.js';
import { settingsFor, TRANSPORTS } from '../runtime/running-node.js';
import { eventually } from './deadline.js';

/* What waited for a shard that died is the first that its successor hears. */

const SHARDS = 3;
const VICTIM = 0;
const TOPICS = Array.from({ length: 30 }, (_, number) => `t/${number}`);

async function start(context: TestContext): Promise<{ readonly node: RunningNode; readonly url: string }> {
  const node = await startNode(settingsFor(TRANSPORTS[0], SHARDS), SILENT_LOGGER);
  context.after(() => node.stop());
  return { node, url: node.listeners[0].url };
}

/** A client of a shard that lives on. */
async function survivor(context: TestContext, node: RunningNode): Promise<RawClient> {
  for (;;) {
    const [all, onVictim] = [node.connections(), node.connectionsOf(VICTIM)];
    const client = await RawClient.connect(context, node.listeners[0].url);
    await eventually('it is counted', () => node.connections() > all);
    if (node.connectionsOf(VICTIM) === onVictim) return client;
  }
}

/** To each of TOPICS; resolves when all are acknowledged. */
async function publishAll(client: RawClient, payload: string, retain: boolean, prefix = ''): Promise<void> {
  client.packets.length = 0;
  for (const [at, topic] of TOPICS.entries())
    client.say({ cmd: 'publish', topic: prefix + topic, payload, qos: 1, messageId: at + 1, dup: false, retain });
  await client.until(() => client.count('puback') === TOPICS.length, 'all PUBACKs');
}

test('successor: sessions get what it acknowledges, though their filters had no message before', async (context) => {
  const { node, url } = await start(context);
  const sessionOf = (clientId: string) => ({ clientId, clean: false, properties: { sessionExpiryInterval: 600 } });
  const sleepers: RawClient[] = [];
  for (const topic of TOPICS) {
    const client = await RawClient.connect(context, url, sessionOf(topic));
    await client.subscribe(topic, 1);
    sleepers.push(client);
  }
  for (const { socket } of sleepers) socket.destroy();
  await eventually('they sleep', () => node.connections() === 0);
  const publisher = await survivor(context, node);
  node.terminateShard(VICTIM);
  await publishAll(publisher, 'first', false);
  await eventually('it serves', () => node.isServing(VICTIM));
  for (const topic of TOPICS) assert.equal((await (await RawClient.connect(context, url, sessionOf(topic))).hear('publish')).topic, topic);
});

test('successor: a retained message that it acknowledges is not replaced by the one on its disk', async (context) => {
  const { node, url } = await start(context);
  const publisher = await survivor(context, node);
  await publishAll(publisher, 'old', true);
  node.terminateShard(VICTIM);
  await publishAll(publisher, 'new', true);
  await eventually('it serves', () => node.isServing(VICTIM));
  const reader = await RawClient.connect(context, url);
  await reader.subscribe('t/+', 0);
  await reader.until(() => reader.count('publish') === TOPICS.length, 'all that are retained');
  assert.deepEqual(
    new Set(reader.packets.flatMap((packet) => (packet.cmd === 'publish' ? [String(packet.payload)] : []))),
    new Set(['new']),
  );
});

test('successor: delayed messages that wait on a shard are published after it died', async (context) => {
  const { node } = await start(context);
  const client = await survivor(context, node);
  await client.subscribe('t/+', 1);
  await publishAll(client, 'later', false, '$delayed/2/');
  node.terminateShard(VICTIM);
  await client.until(() => new Set(topicsHeard(client)).size === TOPICS.length, 'all delayed messages');
});

test('successor: delayed messages that were on their way to a shard that died are acknowledged and published', async (context) => {
  const { node } = await start(context);
  const client = await survivor(context, node);
  await client.subscribe('t/+', 1);
  node.terminateShard(VICTIM);
  await publishAll(client, 'later', false, '$delayed/1/');
  await client.until(() => new Set(topicsHeard(client)).size === TOPICS.length, 'all delayed messages');
});

function topicsHeard(client: RawClient): string[] {
  return client.packets.flatMap((packet) => (packet.cmd === 'publish' ? [packet.topic] : []));
}
