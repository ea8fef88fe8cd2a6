import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isClusterFront } from '../../../../src/base/shard-numbers.js';
import { GROUPS } from '../modes/modes.js';
import { numbered, PUBLISHER, playScene, type Scene, SUBSCRIBER } from './scene.js';

const DEVICES = 12;

/** Returns the messages between shards for one subscription, and for the end of its session. The devices take turns, so nothing is batched. */
async function measure(scene: Scene, isPersistent: boolean): Promise<readonly [subscribe: number, end: number]> {
  let [subscribe, end] = [0, 0];
  for (const [at, topic] of numbered(`commands/${isPersistent}`, DEVICES).entries()) {
    const device = await scene.connect(1 + (at % scene.cluster.nodes.length), isPersistent);
    await scene.actor.sleep(20);
    subscribe += (await scene.record(() => device.subscribe(topic), 110)).length;
    const holders = [...scene.shards.values()].filter(({ broker }) => [...broker.knownFilters()].includes(topic));
    assert.ok(holders.length <= 3, `${holders.length} shards store the filter`);
    end += (await scene.record(() => device.endSession(), 60)).length;
  }
  await scene.until(() => [...scene.shards.values()].every(({ broker }) => [...broker.knownFilters()].length === 0));
  return [subscribe / DEVICES, end / DEVICES];
}

test('routing: an exact subscription and its end take at most 1.5 times as many messages on 30 nodes as on 3', async (t) => {
  const costs: number[][] = [];
  for (const nodes of [3, 9, 30]) {
    const lanes = Math.min(nodes, GROUPS);
    const script = async (scene: Scene): Promise<void> => {
      const figures = [...(await measure(scene, false)), ...(await measure(scene, true))];
      const [clean, cleanEnd, kept, keptEnd] = figures.map((figure) => figure.toFixed(1));
      t.diagnostic(`${nodes} nodes, ${lanes} lanes: clean ${clean}, its end ${cleanEnd}; persistent ${kept}, its end ${keptEnd}`);
      costs.push(figures);
    };
    await playScene(script, { nodes, journalNodes: nodes, lanes });
  }
  for (const figures of costs) for (const [at, cost] of figures.entries()) assert.ok(cost <= 1.5 * costs[0][at], JSON.stringify(costs));
});

test('routing: push marks go only to fronts with filters, and an idle cluster sends none', () =>
  playScene(async (scene) => {
    const markedDuring = async (work: () => unknown, afterMs: number): Promise<number[]> =>
      (await scene.record(work, afterMs)).filter(({ name }) => name === 'push-marks').map(({ to }) => to);
    const [publisher, subscriber] = [await scene.connect(PUBLISHER), await scene.connect(SUBSCRIBER)];
    await scene.record(() => subscriber.subscribe('a'), 300);
    assert.deepEqual(await markedDuring(() => publisher.publish('a', 'one'), 300), [scene.frontOf(SUBSCRIBER).peers.self]);
    assert.deepEqual(await markedDuring(() => {}, 2500), []);
  }));

test('routing: wildcards travel in batches, also to a new leader, and fronts are not told exact filters', () =>
  playScene(async (scene) => {
    const subscriber = await scene.connect(SUBSCRIBER);
    const filters = [...numbered('wild/+', 100), ...numbered('exact', 100)];
    const first = await scene.record(() => subscriber.subscribe(...filters));
    assert.ok(first.length < 40, `${first.length} messages`);
    const again = await scene.record(async () => {
      scene.cluster.take({ kind: 'move-leads', atMs: 0 });
      await scene.until(() => scene.cluster.isHealthy);
    });
    assert.equal(again.filter(({ name }) => name === 'interest-batch' || name === 'interest-add').length, 3);
    for (const [shard, { broker }] of scene.shards) {
      const count = [...broker.knownFilters()].length;
      if (!isClusterFront(shard)) assert.ok(count > 100 && count < 200, `lane ${shard} has ${count} filters`);
      else if (broker.subscriptionCount === 0) assert.equal(count, 100);
    }
  }));
