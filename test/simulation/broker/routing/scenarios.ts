import assert from 'node:assert/strict';
import { PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import { STREAM_SCHEMA } from '../../../../src/settings/journal-schema.js';
import { produceOf } from '../../../protocols/kafka/requests.js';
import { KafkaLink } from '../clients/kafka-link.js';
import { newRecord, sendAsBatch } from '../clients/kafka-requests.js';
import type { Setup } from '../plan.js';
import type { Device } from './device.js';
import { JOURNALS, numbered, PUBLISHER, playScene, type Scene, SUBSCRIBER } from './scene.js';

/* Each scenario brings about the race that one rule of src/broker/topics/routes/cluster/README.md is for. */

type Script = (scene: Scene, publisher: Device, subscriber: Device) => Promise<void>;

const NO_MATCHING_SUBSCRIBERS = 0x10;
const TOPICS = numbered('t', 16);

function scenario(script: Script, setup: Partial<Setup> = {}): () => Promise<void> {
  return () => playScene(async (scene) => script(scene, await scene.connect(PUBLISHER), await scene.connect(SUBSCRIBER)), setup);
}

/** Publishes each topic's name with QoS 0, and checks that all arrive once and in order. */
async function expectUnlogged(
  scene: Scene,
  publisher: Device,
  subscriber: Device,
  topics: readonly string[],
  withinMs = 50,
): Promise<void> {
  await sendAll(scene, publisher, topics, withinMs);
  assert.deepEqual(subscriber.received.splice(0), topics);
}

async function sendAll(scene: Scene, publisher: Device, topics: readonly string[], waitMs = 50): Promise<void> {
  for (const topic of topics) publisher.send(topic, topic);
  await scene.actor.sleep(waitMs);
}

async function expectLogged(scene: Scene, publisher: Device, subscriber: Device): Promise<void> {
  for (const topic of TOPICS) assert.equal(await publisher.publish(topic, topic), 0);
  await scene.actor.sleep(50);
  assert.deepEqual(subscriber.received.splice(0).sort(), TOPICS.toSorted());
}

async function countRuns(scene: Scene, work: () => Promise<void>): Promise<number> {
  return (await scene.record(work)).filter(({ name }) => name === 'run').length;
}

/** @param deaf a node that does not hear of the change. */
async function bindStream(scene: Scene, deaf: number | null): Promise<void> {
  if (deaf !== null) scene.cluster.nodes[deaf - 1].staleCatalogue = [];
  await scene.cluster.changeStreams((streams) => streams.create(STREAM_SCHEMA.parse({ name: 'bound', filters: ['t/#'], partitions: 1 })));
  await scene.actor.sleep(20);
}

export const SCENARIOS: Readonly<Record<string, () => Promise<void>>> = {
  'QoS 0 arrives in order before and after its topic is cached, and then goes to one front': scenario(
    async (scene, publisher, subscriber) => {
      await subscriber.subscribe('a');
      await sendAll(scene, publisher, ['another']);
      scene.delay(PUBLISHER, JOURNALS, 1);
      const payloads = numbered('message', 100);
      for (const payload of payloads) {
        publisher.send('a', payload);
        await scene.actor.sleep(1.5);
      }
      await scene.actor.sleep(50);
      assert.deepEqual(subscriber.received.splice(0), payloads);
      assert.equal(await countRuns(scene, () => expectUnlogged(scene, publisher, subscriber, ['a'])), 1);
      await scene.record(() => subscriber.endSession());
      assert.equal(await countRuns(scene, () => sendAll(scene, publisher, ['a'])), 0);
    },
  ),

  'SUBACK waits for a slow front that has cached the topic': scenario(async (scene, publisher, subscriber) => {
    await sendAll(scene, publisher, ['a']);
    scene.delay(PUBLISHER, JOURNALS, 300);
    await subscriber.subscribe('a');
    await expectUnlogged(scene, publisher, subscriber, ['a']);
  }),

  'a wildcard waits for a slow front that publishes': scenario(async (scene, publisher, subscriber) => {
    await sendAll(scene, publisher, ['a']);
    scene.delay(PUBLISHER, [SUBSCRIBER], 300);
    await subscriber.subscribe('#');
    await expectUnlogged(scene, publisher, subscriber, ['a'], 500);
  }),

  'SUBACK does not wait for a slow idle front, whose first messages still arrive': scenario(async (scene, publisher, subscriber) => {
    scene.delay(PUBLISHER, JOURNALS, 200);
    scene.delay(PUBLISHER, [SUBSCRIBER], 700);
    const beganMs = scene.actor.nowMs;
    await subscriber.subscribe('exact', 'wild/#');
    assert.ok(scene.actor.nowMs - beganMs < 50);
    await sendAll(scene, publisher, ['exact', 'wild/a'], 400);
    await sendAll(scene, publisher, ['wild/a'], 500);
    assert.deepEqual(subscriber.received, ['exact', 'wild/a', 'wild/a']);
  }),

  'a subscription gets a retained message that is still on its way to the store': scenario(async (scene, publisher, subscriber) => {
    scene.delay(PUBLISHER, JOURNALS, 300);
    await scene.record(() => publisher.send('a', 'kept', true));
    await scene.record(() => subscriber.subscribe('a'), 500);
    assert.deepEqual(subscriber.received, ['kept']);
  }),

  'retained messages are found after their stream has got more partitions': scenario(async (scene, publisher, subscriber) => {
    for (const topic of TOPICS) await publisher.publish(topic, topic, true);
    const name = 'mqtt.retained';
    await scene.record(() => scene.cluster.changeStreams((all) => all.alter(name, { partitions: (all.find(name)?.partitions ?? 0) + 1 })));
    await scene.record(() => subscriber.subscribe(...TOPICS));
    assert.deepEqual(subscriber.received.sort(), TOPICS.toSorted());
    scene.cluster.take({ kind: 'kill-process', atMs: 0 });
    await scene.record(() => scene.until(() => scene.cluster.isHealthy), 300);
    const later = await scene.connect(SUBSCRIBER);
    await scene.record(() => later.subscribe(...TOPICS));
    assert.deepEqual(later.received.sort(), TOPICS.toSorted());
  }),

  'retained messages that were replaced or cleared after their stream had grown stay so': scenario(async (scene, publisher) => {
    const name = 'mqtt.retained';
    const topics = numbered('valve', 24);
    // Each round leaves its last messages in partitions that the next one no longer uses.
    for (const round of [0, 1, 2]) {
      for (const [at, topic] of topics.entries())
        if (at % 3 >= round) await publisher.publish(topic, at % 3 === round && at % 2 === 0 ? '' : `${topic} ${round}`, true);
      const partitions = (known = 0): number => known + 3;
      if (round < 2)
        await scene.record(() =>
          scene.cluster.changeStreams((all) => all.alter(name, { partitions: partitions(all.find(name)?.partitions) })),
        );
    }
    const expected = topics.flatMap((topic, at) => (at % 2 === 0 ? [] : [`${topic} ${at % 3}`])).sort();
    for (const _start of ['moves them', 'finds them moved']) {
      scene.cluster.take({ kind: 'kill-process', atMs: 0 });
      await scene.record(() => scene.until(() => scene.cluster.isHealthy), 1000);
      const later = await scene.connect(SUBSCRIBER);
      await scene.record(() => later.subscribe(...topics));
      assert.deepEqual(later.received.sort(), expected);
    }
  }),

  'a new leader waits until the caches of its predecessor are dropped': scenario(async (scene, publisher, subscriber) => {
    await sendAll(scene, publisher, ['a']);
    const lane = scene.frontOf(PUBLISHER).routes.placement.homeLaneOf('a');
    const former = scene.shards.get(lane);
    scene.delay(PUBLISHER, JOURNALS, 1300);
    scene.cluster.take({ kind: 'move-leads', atMs: 0 });
    await scene.until(() => scene.shards.get(lane) !== former);
    await subscriber.subscribe('a');
    await expectUnlogged(scene, publisher, subscriber, ['a']);
  }),

  'subscriptions and caches outlast a split of the lanes': scenario(async (scene, publisher, subscriber) => {
    const open = numbered('open', 16);
    for (const topic of open) await publisher.publish(topic, topic, true);
    await sendAll(scene, publisher, TOPICS);
    await subscriber.subscribe(...TOPICS.slice(0, 8));
    scene.cluster.take({ kind: 'split-lanes', factor: 2, kills: 0, atMs: 0 });
    scene.delay(SUBSCRIBER, JOURNALS, 1000);
    await scene.record(() => subscriber.subscribe(...open));
    assert.deepEqual(subscriber.received.splice(0).sort(), open.toSorted());
    await scene.until(() => scene.cluster.isHealthy);
    assert.equal(scene.frontOf(PUBLISHER).routes.laneCount, 6);
    await subscriber.subscribe(...TOPICS.slice(8));
    await expectUnlogged(scene, publisher, subscriber, TOPICS);
    assert.equal(await countRuns(scene, () => expectUnlogged(scene, publisher, subscriber, TOPICS)), TOPICS.length);
    await expectLogged(scene, publisher, subscriber);
    await scene.record(() => subscriber.endSession());
    for (const { broker } of scene.shards.values()) assert.deepEqual([...broker.knownFilters()], []);
  }),

  'SUBACK does not wait for a lane that is down, whose messages follow when it is back': scenario(async (scene, publisher) => {
    const kept = numbered('kept', 16);
    for (const topic of kept) await publisher.publish(topic, topic, true);
    const isDown = (): boolean => {
      const { peers } = scene.frontOf(SUBSCRIBER);
      return peers.leaders.some((group) => peers.isDown(group));
    };
    // The restarted front has never had a mark from the lane.
    scene.cluster.nodes[SUBSCRIBER - 1].kill(true, 0);
    // A node that starts waits 30 s for a lane that has a majority, and only then takes clients without it.
    scene.delay(SUBSCRIBER, [1], 39_000);
    await scene.record(() => scene.until(() => isDown() && scene.frontOf(SUBSCRIBER).unavailable === null), 300);
    const subscriber = await scene.connect(SUBSCRIBER);
    await subscriber.subscribe('t/#', ...kept);
    for (const topic of TOPICS) await publisher.publish(topic, topic);
    assert.ok(isDown());
    await scene.record(() => scene.until(() => !isDown()), 500);
    assert.deepEqual(subscriber.received.sort(), [...kept, ...TOPICS].sort());
  }),

  'filters follow their topics to another stream': scenario(async (scene, publisher, subscriber) => {
    await subscriber.subscribe(...TOPICS);
    await bindStream(scene, null);
    await expectLogged(scene, publisher, subscriber);
  }),

  'a subscriber whose node has not heard of a new stream gets its messages': scenario(async (scene, publisher, subscriber) => {
    await subscriber.subscribe(...TOPICS);
    await bindStream(scene, SUBSCRIBER);
    await expectLogged(scene, publisher, subscriber);
  }),

  'a publisher whose node has not heard of a new stream reaches new subscriptions': scenario(async (scene, publisher, subscriber) => {
    await bindStream(scene, PUBLISHER);
    await scene.until(() => scene.frontOf(SUBSCRIBER).broker.filters.versions.isSettled);
    await subscriber.subscribe(...TOPICS);
    await expectLogged(scene, publisher, subscriber);
  }),

  'Kafka records arrive from any partition': scenario(async (scene, _publisher, subscriber) => {
    await scene.cluster.changeStreams((streams) => streams.create(STREAM_SCHEMA.parse({ name: 'wide', filters: ['w/#'], partitions: 4 })));
    await scene.actor.sleep(300);
    const stage = scene.stageAt(PUBLISHER);
    const kafka = new KafkaLink(stage, scene.actor);
    for (const [stream, topics] of Object.entries({ mqtt: TOPICS, wide: numbered('w', 16) })) {
      await subscriber.subscribe(...topics);
      const records = topics.map((topic) => newRecord({ name: topic, source: 'publish', client: 'kafka', topic, qos: 1 }, 0));
      await scene.record(() => kafka.ask(PRODUCE, 9, produceOf(stream, 0, sendAsBatch(scene.actor, stage.history, records))), 200);
      assert.deepEqual(subscriber.received.splice(0).sort(), topics.toSorted());
    }
  }),

  'PUBACK says whether another node has a subscriber': scenario(async (_scene, publisher, subscriber) => {
    assert.equal(await publisher.publish('a', 'one'), NO_MATCHING_SUBSCRIBERS);
    await subscriber.subscribe('a');
    assert.equal(await publisher.publish('a', 'two'), 0);
  }),

  'a front with more topics than its cache holds follows all filters': scenario(async (scene, publisher, subscriber) => {
    await subscriber.subscribe('before');
    await sendAll(scene, publisher, numbered('many', 1100), 300);
    await subscriber.subscribe('after');
    assert.equal(await countRuns(scene, () => expectUnlogged(scene, publisher, subscriber, ['before', 'after'])), 2);
    assert.equal(await countRuns(scene, () => sendAll(scene, publisher, ['unwanted'])), 0);
  }),
};
