import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { PushPosition } from '../../../../src/broker/topics/pushes/push-position.js';
import { MqttLink } from '../../../simulation/broker/clients/mqtt-link.js';
import type { Plan } from '../../../simulation/broker/plan.js';
import { Actor, Scheduler } from '../../../simulation/broker/scheduler.js';
import { World } from '../../../simulation/broker/world.js';

function openWorld(context: TestContext) {
  const { mock: marks } = context.mock.method(PushPosition.prototype, 'mark');
  const plan: Plan = {
    seed: 1,
    setup: { shards: 3, lanes: 3, flushMs: 5, segmentBytes: 2 ** 27, cacheBytes: 2 ** 20 },
    profiles: {},
    // The only step keeps the world running until the test is over.
    steps: [{ kind: 'full-link', shard: 0, forMs: 1, atMs: 20_000 }],
  };
  const scheduler = new Scheduler(plan.seed, null);
  const world = new World(plan, scheduler);
  const client = new Actor(scheduler, 'subscriber');
  void world.play();

  async function countMarks(durationMs: number): Promise<number> {
    marks.resetCalls();
    let isOver = false;
    client.after(durationMs, () => {
      isOver = true;
    });
    await scheduler.runUntil(() => isOver);
    return marks.callCount();
  }

  function connect(clientId: string): MqttLink {
    const link = new MqttLink(world, { client, version: 5, latencyMs: 0.2, onPacket: () => {}, onClose: () => {} });
    link.send({ cmd: 'connect', protocolVersion: 5, clientId, clean: true, keepalive: 0 });
    return link;
  }

  return { scheduler, countMarks, connect };
}

test('push marks: idle shards send none, except within a second of each new subscription', async (context) => {
  const { scheduler, countMarks, connect } = openWorld(context);
  assert.ok((await countMarks(2000)) > 0, 'the shards send marks when they start');
  assert.equal(await countMarks(3000), 0);
  // Four subscribers on three shards: the last one subscribes to a filter that its shard already has.
  for (const clientId of ['a', 'b', 'c', 'd']) {
    connect(clientId).send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 't/#', qos: 1 }] });
    assert.ok((await countMarks(1000)) > 0, `marks follow the subscription of ${clientId}`);
    assert.equal(await countMarks(2500), 0);
  }
  assert.equal(scheduler.crash, null);
});

test('push marks: few records cause one mark a second, and many cause one at the next tick', async (context) => {
  const { scheduler, countMarks, connect } = openWorld(context);
  await countMarks(2000);
  // Each shard gets one subscriber, so the leader of the topic has following fronts.
  const links = ['a', 'b', 'c'].map(connect);
  for (const link of links) link.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 't/#', qos: 0 }] });
  await countMarks(2000);
  let messageId = 0;
  const publish = (): void => {
    messageId += 1;
    links[0].send({ cmd: 'publish', topic: 't/1', payload: 'x', qos: 1, messageId, dup: false, retain: false });
  };

  let markedTicks = 0;
  for (let tick = 0; tick < 35; tick += 1) {
    publish();
    if ((await countMarks(100)) > 0) markedTicks += 1;
  }
  assert.equal(markedTicks, 4);
  assert.ok((await countMarks(1000)) > 0, 'the last records get their mark');
  assert.equal(await countMarks(2000), 0);

  for (let burst = 0; burst < 3; burst += 1) {
    for (let count = 0; count < 256; count += 1) publish();
    assert.ok((await countMarks(250)) > 0);
  }
  assert.equal(scheduler.crash, null);
});
