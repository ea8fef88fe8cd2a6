import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PushPosition } from '../../../../src/broker/topics/pushes/push-position.js';
import { MqttLink } from '../../../simulation/broker/clients/mqtt-link.js';
import type { Plan } from '../../../simulation/broker/plan.js';
import { Actor, Scheduler } from '../../../simulation/broker/scheduler.js';
import { World } from '../../../simulation/broker/world.js';

test('push marks: idle shards send none, except within a second of each new subscription', async (context) => {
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

  assert.ok((await countMarks(2000)) > 0, 'the shards send marks when they start');
  assert.equal(await countMarks(3000), 0);
  // Four subscribers on three shards: the last one subscribes to a filter that its shard already has.
  for (const clientId of ['a', 'b', 'c', 'd']) {
    const link = new MqttLink(world, { client, version: 5, latencyMs: 0.2, onPacket: () => {}, onClose: () => {} });
    link.send({ cmd: 'connect', protocolVersion: 5, clientId, clean: true, keepalive: 0 });
    link.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 't/#', qos: 1 }] });
    assert.ok((await countMarks(1000)) > 0, `marks follow the subscription of ${clientId}`);
    assert.equal(await countMarks(2500), 0);
  }
  assert.equal(scheduler.crash, null);
});
