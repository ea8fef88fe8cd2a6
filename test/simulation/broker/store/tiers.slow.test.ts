import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawPlan } from '../draw-plan.js';
import { type Plan, type Step, TIER_FAULTS, TIERS } from '../plan.js';
import { play } from '../play.js';

const PROFILE = { version: 5, isPersistent: true, latencyMs: 0.5, receiveMax: 20, will: null } as const;

/** Twenty messages are published early enough to be gone from the disk after eleven seconds. */
function planWith(steps: readonly Step[]): Plan {
  const { setup } = drawPlan(1, { faults: [], shards: 1, tiers: ['behind'] });
  assert.ok(setup.tiering !== undefined);
  const publishes = Array.from({ length: 20 }, (_, at): Step => {
    return { kind: 'publish', client: 'writer', topic: 't/orders/0', qos: 2, count: 1, manner: 'plain', atMs: 1000 + 20 * at };
  });
  return {
    seed: 1,
    setup: { ...setup, lanes: 1, tiering: { ...setup.tiering, localBytes: 0, localTimeMs: 1, uploadIntervalMs: 0, segmentAgeMs: 300 } },
    profiles: { writer: PROFILE, reader: PROFILE },
    steps: [...publishes, ...steps].sort((a, b) => a.atMs - b.atMs),
  };
}

for (const [reader, filter] of Object.entries({ session: 't/#', 'shared queue': '$share/workers/t/#' }))
  test(`simulated tiers: a ${reader} waits for a store that is away, and then gets its evicted messages`, async () => {
    const { failures, history } = await play(
      planWith([
        { kind: 'subscribe', client: 'reader', filter, qos: 2, atMs: 500 },
        { kind: 'hop', client: 'reader', how: 'close', awayMs: 11_200, atMs: 800 },
        { kind: 'store-away', forMs: 2000, atMs: 11_500 },
      ]),
    );
    assert.deepEqual(failures, []);
    const times = [...history.subscriptions[0].received.values()].flat();
    assert.equal(times.length, 20);
    assert.ok(Math.min(...times) > 13_500, `the first message came at ${Math.min(...times)}`);
  });

test('simulated tiers: a QoS 2 message that waits for its upload is not stored again when it is repeated after its topic has moved', async () => {
  const { setup } = drawPlan(1, { faults: [], shards: 2, tiers: ['direct'] });
  const topics = ['t/0', 't/1', 't/2', 't/3'];
  const steps: Step[] = [
    { kind: 'subscribe', client: 'reader', filter: 't/#', qos: 2, atMs: 500 },
    { kind: 'store-away', forMs: 2000, atMs: 900 },
    ...topics.map((topic): Step => ({ kind: 'publish', client: 'writer', topic, qos: 2, count: 1, manner: 'plain', atMs: 1000 })),
    { kind: 'change-stream', stream: 'mqtt', filters: null, addedPartitions: 3, atMs: 1200 },
    { kind: 'hop', client: 'writer', how: 'close', awayMs: 20, atMs: 1500 },
  ];
  const { failures, history } = await play({ seed: 1, setup, profiles: { writer: PROFILE, reader: PROFILE }, steps });
  assert.deepEqual(failures, []);
  assert.equal(history.subscriptions[0].received.size, topics.length);
});

test('simulated tiers: one seed gives the same trace twice, through every fault of the store', async () => {
  const drawn = drawPlan(1, { faults: ['kill-shard', ...TIER_FAULTS], shards: 2, tiers: TIERS });
  const faults: Step[] = [
    { kind: 'store-flaky', forMs: 1000, atMs: 1000 },
    { kind: 'store-slow', forMs: 200, atMs: 2000 },
    { kind: 'store-away', forMs: 300, atMs: 2300 },
  ];
  const plan = { ...drawn, steps: [...drawn.steps.filter(({ atMs }) => atMs < 1500), ...faults].sort((a, b) => a.atMs - b.atMs) };
  const traces: string[][] = [[], []];
  const first = await play(plan, (line) => traces[0].push(line));
  const second = await play(plan, (line) => traces[1].push(line));
  assert.deepEqual(first.failures, []);
  assert.ok(
    traces[0].some((line) => line.includes('store: PUT')),
    'the store was at work',
  );
  assert.equal(
    traces[1].find((line, at) => line !== traces[0][at]),
    undefined,
  );
  assert.deepEqual([second.events, second.hash, traces[1].length], [first.events, first.hash, traces[0].length]);
});
