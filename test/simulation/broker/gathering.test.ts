import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Packet } from 'mqtt-packet';
import { DROP } from '../../../src/telemetry/metrics/drops.js';
import { MqttLink } from './clients/mqtt-link.js';
import { History } from './history.js';
import { Machine } from './machine/machine.js';
import { Actor, Scheduler } from './scheduler.js';

/* Scenes on a single node with three shards. The lane of the third stands still, so the second has to hold the runs of the others. */

const [PUBLISHER, SUBSCRIBER, STALLED] = [0, 1, 2];
const TOPICS = Array.from({ length: 24 }, (_, at) => `t/${at}`);
/** The seeds differ in which shards pause after each write. */
const SEEDS = [1, 2, 3, 4];

class Client {
  /** The topics of the messages that came, and the packets of other kinds. */
  readonly topics: string[] = [];
  readonly answers: Packet[] = [];
  readonly link: MqttLink;
  #lastId = 0;

  constructor({ scheduler, history, machine }: Scene, name: string, shard: number, isPersistent: boolean) {
    const client = new Actor(scheduler, name);
    const dial: Machine['dial'] = (protocol, endpoint) => machine.dial(protocol, endpoint, shard);
    const onPacket = (packet: Packet): void => {
      if (packet.cmd !== 'publish') this.answers.push(packet);
      else {
        this.topics.push(packet.topic);
        if (packet.qos === 1) this.link.send({ cmd: 'puback', messageId: packet.messageId ?? 0 });
      }
    };
    const stage = { scheduler, history, machine: { dial, isHealthy: true } };
    this.link = new MqttLink(stage, { client, version: 5, latencyMs: 0.1, onPacket, onClose: () => {} });
    const properties = { sessionExpiryInterval: isPersistent ? 3600 : 0 };
    this.link.send({ cmd: 'connect', protocolVersion: 5, clientId: name, clean: false, keepalive: 0, properties });
  }

  subscribe(topic: string, nl = false): void {
    this.link.send({ cmd: 'subscribe', messageId: ++this.#lastId, subscriptions: [{ topic, qos: 1, nl }] });
  }

  publish(topic: string, qos: 0 | 1 = 1, bytes = 1): void {
    this.link.send({ cmd: 'publish', messageId: ++this.#lastId, topic, qos, payload: 'x'.repeat(bytes), dup: false, retain: false });
  }

  get acknowledged(): number {
    return this.answers.filter(({ cmd }) => cmd === 'puback').length;
  }
}

class Scene {
  readonly scheduler: Scheduler;
  readonly history = new History();
  readonly machine: Machine;
  readonly #actor: Actor;

  constructor(seed: number) {
    this.scheduler = new Scheduler(seed, null);
    this.#actor = new Actor(this.scheduler, 'scene');
    this.machine = new Machine(
      this.scheduler,
      { shards: 3, lanes: 3, flushMs: 1, segmentBytes: 2 ** 27, cacheBytes: 2 ** 20 },
      this.history,
    );
  }

  sleep(delayMs: number): Promise<void> {
    return this.#actor.sleep(delayMs);
  }

  async connect(name: string, shard: number, filter: string | null = null, isPersistent = false): Promise<Client> {
    const client = new Client(this, name, shard, isPersistent);
    if (filter !== null) client.subscribe(filter);
    await this.sleep(500);
    assert.equal(client.answers.length, filter === null ? 1 : 2);
    return client;
  }

  /** Stalls the third shard, and publishes to some topics without waiting. */
  publishBesideStall(publisher: Client, stallMs: number, topics: readonly string[] = TOPICS): void {
    this.machine.pauseShard(STALLED, stallMs);
    for (const topic of topics) publisher.publish(topic);
  }

  /** Finds the topics that the stalled shard does not lead. */
  async otherTopics(publisher: Client, witness: Client): Promise<string[]> {
    this.publishBesideStall(publisher, 1500);
    await this.sleep(1100);
    const topics = [...witness.topics];
    await this.sleep(1000);
    assert.deepEqual(witness.topics.splice(0).toSorted(), TOPICS.toSorted());
    assert.ok(topics.length >= 8 && topics.length <= 20, `${topics.length} topics have come after a second`);
    return topics;
  }
}

function scene(name: string, play: (scene: Scene, publisher: Client, witness: Client) => Promise<void>): void {
  test(name, async () => {
    for (const seed of SEEDS) {
      const stage = new Scene(seed);
      let isOver = false;
      const played = (async () => {
        while (!stage.machine.isHealthy) await stage.sleep(10);
        await play(stage, await stage.connect('publisher', PUBLISHER), await stage.connect('witness', SUBSCRIBER, 't/#'));
      })();
      const end = (): void => {
        isOver = true;
      };
      played.then(end, end);
      await stage.scheduler.runUntil(() => isOver);
      if (stage.scheduler.crash !== null) throw stage.scheduler.crash.error;
      await played;
    }
  });
}

/** The topics with one of the stalled shard first, so that all others have to wait for it. */
function behindStalled(others: readonly string[]): string[] {
  return [TOPICS.find((topic) => !others.includes(topic)) ?? '', ...others];
}

scene(
  'clean and persistent sessions get the messages of a connection in their order, whatever their QoS',
  async (stage, publisher, witness) => {
    const persistent = await stage.connect('persistent', SUBSCRIBER, 't/#', true);
    stage.machine.pauseShard(STALLED, 300);
    for (const [at, topic] of TOPICS.entries()) publisher.publish(topic, at % 3 === 2 ? 0 : 1);
    await stage.sleep(600);
    assert.deepEqual(witness.topics, TOPICS);
    assert.deepEqual(persistent.topics, TOPICS);
    persistent.link.close();
    assert.deepEqual((await stage.connect('persistent', PUBLISHER, null, true)).topics, []);
  },
);

scene('a stalled lane holds the other messages of a connection for a second at most', async (stage, publisher, witness) => {
  const others = await stage.otherTopics(publisher, witness);
  stage.publishBesideStall(publisher, 5000, behindStalled(others));
  await stage.sleep(800);
  assert.deepEqual(witness.topics, []);
  await stage.sleep(250);
  assert.deepEqual(witness.topics.splice(0), others);
  for (const topic of others) publisher.publish(topic);
  await stage.sleep(100);
  assert.deepEqual(witness.topics.toSorted(), others.toSorted());
});

scene('the messages that are held when a clean session ends are counted', async (stage, publisher, witness) => {
  const others = await stage.otherTopics(publisher, witness);
  const leaving = await stage.connect('leaving', SUBSCRIBER, 't/#');
  stage.publishBesideStall(publisher, 500, behindStalled(others));
  await stage.sleep(100);
  leaving.link.close();
  await stage.sleep(1000);
  assert.deepEqual([leaving.topics, witness.topics], [[], behindStalled(others)]);
  assert.equal(stage.history.counters[0].metrics[SUBSCRIBER].counts[DROP.sessionEnded], others.length);
});

scene('its own held messages are not counted when a No Local client leaves', async (stage, publisher, witness) => {
  const others = await stage.otherTopics(publisher, witness);
  const talker = await stage.connect('talker', SUBSCRIBER);
  talker.subscribe('t/#', true);
  await stage.sleep(100);
  stage.publishBesideStall(talker, 500, behindStalled(others));
  await stage.sleep(100);
  talker.link.close();
  await stage.sleep(1000);
  assert.deepEqual(witness.topics, behindStalled(others));
  assert.equal(stage.history.counters[0].metrics[SUBSCRIBER].counts[DROP.sessionEnded], 0);
});

scene('a new subscription does not get the messages that were held before it', async (stage, publisher, witness) => {
  const others = await stage.otherTopics(publisher, witness);
  const late = await stage.connect('late', SUBSCRIBER);
  stage.publishBesideStall(publisher, 500, behindStalled(others));
  await stage.sleep(100);
  late.subscribe('t/#');
  await stage.sleep(1000);
  assert.deepEqual([late.topics, witness.topics], [behindStalled(others).slice(0, 1), behindStalled(others)]);
});

scene('a stop sends the messages that are held', async (stage, publisher, witness) => {
  const others = await stage.otherTopics(publisher, witness);
  stage.publishBesideStall(publisher, 500, behindStalled(others));
  await stage.sleep(100);
  stage.machine.restart(null);
  await stage.sleep(100);
  assert.deepEqual(witness.topics, others);
});

scene('No Local keeps only its own messages from a client, also when they share a block with others', async (stage, publisher, witness) => {
  const others = await stage.otherTopics(publisher, witness);
  const [talker, listener] = [await stage.connect('talker', SUBSCRIBER), await stage.connect('listener', SUBSCRIBER)];
  for (const client of [talker, listener]) client.subscribe('t/#', true);
  await stage.sleep(100);
  stage.publishBesideStall(publisher, 300, behindStalled(others));
  await stage.sleep(50);
  talker.publish(others[0]);
  await stage.sleep(600);
  assert.deepEqual(talker.topics, behindStalled(others));
  assert.deepEqual(listener.topics, [...behindStalled(others), others[0]]);
});

scene(
  'long messages are acknowledged late while the shard of their subscriber is behind, and short ones at once',
  async (stage, publisher, witness) => {
    const [topic] = await stage.otherTopics(publisher, witness);
    const behind = await stage.connect('behind', STALLED, topic);
    const before = publisher.acknowledged;
    const acknowledgedAfter = async (bytes: number | null, delayMs: number): Promise<number> => {
      if (bytes !== null) publisher.publish(topic, 1, bytes);
      await stage.sleep(delayMs);
      return publisher.acknowledged - before;
    };
    stage.machine.pauseShard(STALLED, 1000);
    assert.equal(await acknowledgedAfter(20_000, 50), 1);
    assert.equal(await acknowledgedAfter(10, 50), 2);
    assert.equal(await acknowledgedAfter(20_000, 50), 2);
    assert.equal(await acknowledgedAfter(null, 200), 3);
    await stage.sleep(1000);
    assert.deepEqual(behind.topics, [topic, topic, topic]);
    assert.equal(await acknowledgedAfter(20_000, 50), 4);
  },
);
