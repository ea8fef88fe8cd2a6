import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { ConfirmChannel } from 'amqplib';
import { RawClient } from '../../../clients/raw-client.js';
import { countOf, TEST_DISK, unlessGiven } from '../../../durability/run-options.js';
import { createHistory, numbersBelow, payloadOf, publish, TIERING, untilEvicted } from '../../../durability/tiered-broker.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { Cluster } from '../../../harness/cluster.js';
import type { ClusterNode } from '../../../harness/cluster-node.js';
import { freePort } from '../../../harness/free-port.js';
import { eventually } from '../../../resilience/deadline.js';
import { closeQuietly, confirmChannel, connectTo, WITH_AMQP } from '../connections.js';
import { boundQueue, numbers, Received } from './clients.js';
import { type Door, RelayLoad } from './relay-load.js';

const KILLS = countOf('CROSSING_KILLS', 3);
const LEADER_KILLS = countOf('CROSSING_LEADER_KILLS', 0);
const PER_LIFE = 200;

test('crossing: after kill -9, every acknowledged message is at its destinations once, and in order', {
  timeout: 60_000 * (KILLS + 2),
}, async (context) => {
  const broker = await BrokerProcess.start(context, ...WITH_AMQP);
  const door = (): Door => ({ mqttUrl: broker.url, amqpPort: broker.portOf('amqp.tcp') });
  const load = new RelayLoad();
  await load.declare(door());
  for (let kill = 0; kill < KILLS; kill += 1) {
    await load.during(door, PER_LIFE, () => broker.kill());
    await broker.start();
  }
  await load.check(door());
  assert.deepEqual(
    broker.log.filter(({ level, event }) => level === 'error' || event.startsWith('relay.') || event.endsWith('.died')),
    [],
  );
  context.diagnostic(`acknowledged: ${load.counts.join(', ')}`);
});

test('crossing: a stream queue is read from the remote store', { timeout: 300_000 }, async (context) => {
  const dataPath = mkdtempSync(join(TEST_DISK, 'robustmq-tiered-'));
  mkdirSync(join(dataPath, 'store'));
  const broker = new BrokerProcess({ dataPath, settings: [...TIERING, ...WITH_AMQP, `storage.remote.url=file://${dataPath}/store`] });
  context.after(() => broker.dispose().then(() => rmSync(dataPath, { recursive: true, force: true })));
  await broker.start();
  await createHistory(broker);
  await publish(broker, 0, 700);
  await untilEvicted(broker);
  const connection = await connectTo(broker.portOf('amqp.tcp'));
  for (const [offset, from] of [
    ['1D', 0],
    [100, 100],
  ] as const) {
    const reader = await Received.from(await confirmChannel(connection), 'history', { 'x-stream-offset': offset });
    assert.deepEqual(await reader.until(700 - from), numbersBelow(700).slice(from).map(payloadOf));
  }
  await closeQuietly(connection);
});

test('crossing: the same holds in three nodes whose leaders are killed, and a stream consumer goes on without a gap', {
  skip: unlessGiven('CROSSING_LEADER_KILLS'),
  timeout: 240_000 * (LEADER_KILLS + 2),
}, async (context) => {
  await Cluster.use('loopback', async (cluster) => {
    const ports = [await freePort(), await freePort(), await freePort()];
    const doorOf = ({ mqttUrl, number }: ClusterNode): Door => ({ mqttUrl, amqpPort: ports[number - 1] });
    await cluster.startThree(undefined, (node) => [
      'amqp.management.enabled=false',
      'amqp.tcp.enabled=true',
      `amqp.tcp.port=${doorOf(node).amqpPort}`,
    ]);
    const load = new RelayLoad();
    await eventually('the cluster serves AMQP', () =>
      load.declare(doorOf(cluster.members[0])).then(
        () => true,
        () => false,
      ),
    );
    for (let kill = 0; kill < LEADER_KILLS; kill += 1) {
      const [victim, survivor] = [cluster.members[kill % 3], cluster.members[(kill + 1) % 3]];
      const door = (): Door => doorOf(survivor);
      const connection = await connectTo(door().amqpPort);
      const reader = await Received.from(await confirmChannel(connection), 'plain-stream');
      await load.during(door, PER_LIFE, () => victim.kill());
      await load.during(door, PER_LIFE, () => victim.start());
      await closeQuietly(connection);
      const offsets = reader.messages.map(({ properties }) => Number(properties.headers?.['x-stream-offset']));
      assert.ok(offsets.length > 0 && offsets.every((offset, at) => offset === offsets[0] + at));
      await cluster.healthy();
    }
    await load.check(doorOf(cluster.members[0]));
    context.diagnostic(`acknowledged: ${load.counts.join(', ')}`);
  });
});

test('crossing: messages that wait for room in a full queue enter it once and in order, across kill -9', async (context) => {
  const broker = await BrokerProcess.start(context, ...WITH_AMQP);
  const open = async (): Promise<ConfirmChannel> => {
    const connection = await connectTo(broker.portOf('amqp.tcp'));
    context.after(() => closeQuietly(connection));
    return confirmChannel(connection);
  };
  await boundQueue(await open(), 'tiny', 'full.#', { 'x-max-length': 3, 'x-overflow': 'reject-publish' });
  for (const from of [0, 600]) {
    const client = await RawClient.connect(context, broker.url);
    const codes = await Promise.all(numbers(from, from + 600).map((payload, at) => client.publish({ topic: 'full/a', payload }, at + 1)));
    assert.deepEqual([...new Set(codes)], [0]);
    await broker.kill();
    await broker.start();
  }
  const channel = await open();
  assert.equal((await channel.checkQueue('tiny')).messageCount, 3);
  assert.deepEqual(await (await Received.from(channel, 'tiny')).until(1200), numbers(0, 1200));
});
