import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HOME_KEY } from '../../../src/protocols/amqp/topology/shard-topology.js';
import { STREAM_SCHEMA } from '../../../src/settings/journal-schema.js';
import { ProbeClient } from './clients/probe-client.js';
import { declareQueue, NAMES, probeAmqp, probeMqtt, publishToQueue } from './cluster/outage-probes.js';
import { LANES, OutageScene } from './cluster/outage-scene.js';

const REFUSED = 0x83;
const AWAY_MS = 45_000;

/** Restarts some of the three nodes that are left, at the same moment. */
async function restart(scene: OutageScene, count: number, first = 0): Promise<void> {
  const nodes = scene.machine.nodes.filter(({ isGone }) => !isGone).slice(first, first + count);
  for (const node of nodes) node.kill(true, 0);
  await scene.until('the nodes have started', () => nodes.every(({ isServing }) => isServing));
  await scene.settle();
}

async function bringBack(scene: OutageScene): Promise<void> {
  await scene.until('the nodes are back', () => scene.machine.isHealthy);
  scene.down = [];
  await scene.settle();
}

async function createBound(scene: OutageScene, name: string): Promise<void> {
  await scene.machine.changeStreams((streams) => streams.create(STREAM_SCHEMA.parse({ name, filters: [`${name}/#`] })));
}

/** Publishes to a topic below the prefix whose lane is up. @returns whether the message is refused. */
async function isRefused(scene: OutageScene, prefix: string): Promise<boolean> {
  const { resolver } = scene.front.broker.context.broker.filters.versions;
  const isUp = (topic: string): boolean => !scene.isDown(resolver.resolve(topic)?.group ?? -1);
  const topic = NAMES.map((name) => `${prefix}/${name}`).find(isUp) ?? assert.fail('some topic has a lane that is up');
  const publisher = new ProbeClient(scene, scene.actor);
  assert.equal(await publisher.connect('', false), 0);
  const code = await publisher.publish(topic, 'probe');
  publisher.close();
  assert.ok(code === 0 || code === 0x10 || code === REFUSED, `the publish ends with ${code}`);
  return code === REFUSED;
}

test("lane outage: nodes that start while the lane of AMQP's topology is down serve the declared queues", async () => {
  const scene = new OutageScene();
  await scene.play(async () => {
    for (const name of NAMES) assert.equal(await declareQueue(scene, name), 'ok');
    scene.killPair((lanes) => lanes.includes(scene.homeOf(HOME_KEY) % LANES), AWAY_MS);
    await scene.settle();
    for (const node of [0, 1, 2]) {
      await restart(scene, 1, node);
      await probeAmqp(scene, NAMES);
    }
    assert.equal(await declareQueue(scene, 'new'), 'RESOURCE_LOCKED');
    await bringBack(scene);
    assert.equal(await declareQueue(scene, 'new'), 'ok');
    assert.equal(await publishToQueue(scene, 'new'), 'accepted');
  });
});

for (const count of [1, 3])
  test(`lane outage: after changes of streams and a restart of ${count} of 3 nodes, only the topics that move are refused`, async () => {
    const scene = new OutageScene();
    await scene.play(async () => {
      for (const name of ['deleted', 'narrowed', 'grown', 'kept']) await createBound(scene, name);
      await scene.actor.sleep(500);
      scene.killPair(() => true, AWAY_MS);
      await scene.settle();
      await scene.machine.changeStreams((streams) => streams.delete('deleted'));
      await scene.machine.changeStreams((streams) => streams.alter('narrowed', { filters: ['narrowed/only'] }));
      await scene.machine.changeStreams((streams) => streams.alter('grown', { partitions: 40 }));
      await scene.actor.sleep(500);
      await restart(scene, count);
      await probeMqtt(scene);
      const refusals = async (): Promise<boolean[]> => [
        await isRefused(scene, 'deleted'),
        await isRefused(scene, 'narrowed'),
        await isRefused(scene, 'kept'),
      ];
      assert.deepEqual(await refusals(), [true, true, false]);
      await bringBack(scene);
      assert.deepEqual(await refusals(), [false, false, false]);
    });
  });

test('lane outage: after 80 changes of streams, running and new nodes refuse only the topics of those streams', async () => {
  const scene = new OutageScene();
  await scene.play(async () => {
    scene.killPair(() => true, AWAY_MS);
    await scene.settle();
    for (let at = 0; at < 40; at += 1) {
      await createBound(scene, `brief-${at}`);
      await scene.actor.sleep(50);
      await scene.machine.changeStreams((streams) => streams.delete(`brief-${at}`));
      await scene.actor.sleep(50);
    }
    for (const count of [0, 1]) {
      await restart(scene, count);
      await probeMqtt(scene);
      assert.deepEqual([await isRefused(scene, 'brief-0'), await isRefused(scene, 'brief-39')], [true, true]);
    }
    await bringBack(scene);
    assert.equal(await isRefused(scene, 'brief-0'), false);
  });
});
