import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawPlan } from '../draw-plan.js';
import { CLUSTER_FAULTS, NODE_FAULTS, type Plan, type Step } from '../plan.js';
import { play } from '../play.js';
import { Actor, Scheduler } from '../scheduler.js';
import { World } from '../world.js';
import { Cluster } from './cluster.js';

test('simulated cluster: one seed gives the same run twice and keeps every promise, through every fault of nodes', async () => {
  const drawn = drawPlan(1, { faults: [], shards: 1, nodes: 3 });
  const faults = NODE_FAULTS.map((fault, at) => {
    const step = drawPlan(1, { faults: [fault], shards: 1, nodes: 3 }).steps.find(({ kind }) => kind === fault);
    assert.ok(step !== undefined, fault);
    return { ...step, atMs: 1000 + 400 * at };
  });
  const steps = [...drawn.steps.filter(({ atMs }) => atMs < 4500), ...faults].sort((a, b) => a.atMs - b.atMs);
  const first = await play({ ...drawn, steps });
  const second = await play({ ...drawn, steps });
  assert.deepEqual(first.failures, []);
  assert.ok(first.history.subscriptions.some(({ received }) => received.size > 20));
  assert.deepEqual([second.events, second.hash], [first.events, first.hash]);
});

test('simulated cluster: five nodes with mixed roles keep every promise', async () => {
  const plan = drawPlan(2, { faults: CLUSTER_FAULTS, shards: 1, nodes: 5 });
  const steps = plan.steps.filter(({ atMs }) => atMs < 5000);
  assert.deepEqual((await play({ ...plan, steps, setup: { ...plan.setup, hasMixedRoles: true, beginsAlone: false } })).failures, []);
});

test('simulated cluster: a node that wakes from a pause does not publish what its clients have since sent through another', async () => {
  const profile = { version: 5, isPersistent: true, latencyMs: 0.2, receiveMax: 1000, will: null } as const;
  const writers = Array.from({ length: 18 }, (_, at) => `writer-${at}`);
  const steps: Step[] = [
    { kind: 'subscribe', client: 'witness', filter: 't/#', qos: 2, atMs: 500 },
    ...writers.map((client): Step => ({ kind: 'connect', client, atMs: 500 })),
    { kind: 'pause-node', node: 0, forMs: 5000, atMs: 1000 },
    ...writers.map((client, at): Step => {
      return { kind: 'publish', client, topic: `t/${at % 4}`, qos: 2, count: 1, manner: at % 3 === 0 ? 'plain' : 'delay', atMs: 1100 };
    }),
    ...writers.map((client): Step => ({ kind: 'hop', client, how: 'silent', awayMs: 0, atMs: 3200 })),
  ];
  const setup = { shards: 1, lanes: 3, flushMs: 1, segmentBytes: 2 ** 27, cacheBytes: 2 ** 20, nodes: 3 };
  const profiles = Object.fromEntries(['witness', ...writers].map((name) => [name, profile]));
  const { failures, history } = await play({ seed: 1, setup, profiles, steps });
  assert.deepEqual(failures, []);
  assert.equal(history.subscriptions[0].received.size, writers.length);
});

const MESSAGES = 200;
const IDLE_MS = 4000;

interface Traffic {
  readonly idlePackets: number;
  readonly idleBytes: number;
  readonly messageBytes: number;
}

/** What crosses the network each second while nothing happens, and for each QoS 1 message of one publisher to one subscriber. */
async function measureTraffic(nodes: number, shards: number, subscribers: number): Promise<Traffic> {
  const profile = { version: 5, isPersistent: false, latencyMs: 0.2, receiveMax: 1000, will: null } as const;
  const readers = Array.from({ length: subscribers }, (_, at) => `reader-${at}`);
  const beginMs = 3000 + IDLE_MS;
  const steps: Step[] = [
    ...readers.map((client): Step => ({ kind: 'subscribe', client, filter: 't/0', qos: 1, atMs: 500 })),
    { kind: 'connect', client: 'writer', atMs: 500 },
    ...Array.from({ length: MESSAGES }, (_, at): Step => {
      return { kind: 'publish', client: 'writer', topic: 't/0', qos: 1, count: 1, manner: 'plain', atMs: beginMs + 10 * at };
    }),
  ];
  const setup = { shards, lanes: 4, flushMs: 1, segmentBytes: 2 ** 27, cacheBytes: 2 ** 20, nodes };
  const profiles: Plan['profiles'] = Object.fromEntries(['writer', ...readers].map((name) => [name, profile]));
  const scheduler = new Scheduler(1, null);
  const world = new World({ seed: 1, setup, profiles, steps }, scheduler);
  const { machine, history } = world;
  assert.ok(machine instanceof Cluster);
  const meter = new Actor(scheduler, 'meter');
  const measure = async (forMs: number) => {
    const before = { ...machine.network.traffic };
    await meter.sleep(forMs);
    const { packets, bytes } = machine.network.traffic;
    return { packets: packets - before.packets, bytes: bytes - before.bytes };
  };
  let result: Traffic | null = null;
  void world.play();
  void (async () => {
    while (history.subscriptions.length === 0) await meter.sleep(10);
    await meter.sleep(2400);
    const idle = await measure(IDLE_MS);
    const busy = await measure(IDLE_MS);
    const perNodeAndSecond = 1000 / IDLE_MS / nodes;
    const messageBytes = (busy.bytes - idle.bytes) / MESSAGES;
    result = { idlePackets: idle.packets * perNodeAndSecond, idleBytes: idle.bytes * perNodeAndSecond, messageBytes };
  })();
  await scheduler.runUntil(() => result !== null);
  assert.equal(scheduler.crash, null);
  assert.ok(history.subscriptions.every(({ received }) => received.size === MESSAGES));
  return result ?? assert.fail('the measurement did not end');
}

test('simulated cluster: with 25 nodes, idle traffic stays small, and a message costs the network about what it does with 3', async (t) => {
  const small = await measureTraffic(3, 1, 1);
  const large = await measureTraffic(25, 1, 1);
  t.diagnostic(JSON.stringify({ small, large }));
  assert.ok(large.idlePackets < 25 && large.idleBytes < 8 * 1024, 'each second, a node sends less than one packet for each other node');
  assert.ok(large.messageBytes < 3 * small.messageBytes);
});

test('simulated cluster: a message for subscribers on four shards of a node crosses the network once', async () => {
  const few = await measureTraffic(3, 1, 40);
  const many = await measureTraffic(3, 4, 40);
  // Each further shard costs the head of a frame, and its marks. A second copy would cost over 100 bytes.
  assert.ok(many.messageBytes < few.messageBytes + 6 * 60, `${many.messageBytes} bytes against ${few.messageBytes}`);
});
