import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { DROP } from '../../../src/telemetry/metrics/drops.js';
import { DIST, mutate } from '../find-mutants.js';
import { mayNeverBeStored } from './checkers/full-disk.js';
import { drawPlan } from './draw-plan.js';
import { History } from './history.js';
import { HUNTS } from './hunts.js';
import { MUTANTS } from './mutants.js';
import { FAULTS, type Plan, type Step } from './plan.js';
import { play } from './play.js';
import { shrink } from './shrink.js';

/** The first part of a seed's plan, which keeps this file quick. The long runs are those of run.ts. */
function shortened(plan: Plan, untilMs: number): Plan {
  return { ...plan, steps: plan.steps.filter(({ atMs }) => atMs < untilMs) };
}

test('simulated broker: one seed gives the same trace twice, through every kind of fault', async () => {
  const drawn = drawPlan(1, { faults: FAULTS, shards: 3 });
  const faults = FAULTS.map((fault, at) => {
    const step = drawPlan(1, { faults: [fault], shards: 3 }).steps.find(({ kind }) => kind === fault);
    assert.ok(step !== undefined, fault);
    return { ...step, atMs: 1000 + 150 * at };
  });
  const plan = shortened({ ...drawn, steps: [...drawn.steps, ...faults].sort((a, b) => a.atMs - b.atMs) }, 2500);
  const traces: string[][] = [[], []];
  const first = await play(plan, (line) => traces[0].push(line));
  const second = await play(plan, (line) => traces[1].push(line));
  assert.ok(traces[0].length > 1000, 'clients were at work');
  assert.equal(
    traces[1].find((line, at) => line !== traces[0][at]),
    undefined,
  );
  assert.deepEqual([second.events, second.hash, traces[1].length], [first.events, first.hash, traces[0].length]);
  const untraced = await play(plan);
  assert.deepEqual([untraced.events, untraced.hash], [first.events, first.hash], 'tracing does not change the run');
});

for (const [seed, shards] of [
  [2, 1],
  [3, 3],
]) {
  test(`simulated broker: seed ${seed} with ${shards} shards keeps every promise`, async () => {
    const { failures, history } = await play(drawPlan(seed, { faults: FAULTS, shards }));
    assert.deepEqual(failures, [], `node dist/test/simulation/broker/run.js --seed ${seed} --shards ${shards}`);
    assert.ok(
      history.faults.length > 0 && history.subscriptions.some(({ received }) => received.size > 50),
      'there were faults and deliveries',
    );
  });
}

for (const [what, version, retry] of [
  ['reconnects', 5, { kind: 'hop', how: 'silent', awayMs: 100 }],
  ['repeats it', 4, { kind: 'repeat' }],
] as const) {
  test(`simulated broker: QoS 2 arrives once if its publisher ${what}, its topic moves and its shard is killed`, async () => {
    const profile = { version, isPersistent: true, latencyMs: 0.5, receiveMax: 1000, will: null } as const;
    const publish = { kind: 'publish', client: 'writer', qos: 2, count: 1, manner: 'plain' } as const;
    for (const shard of [0, 1, 2]) {
      const steps: Step[] = [
        { atMs: 500, kind: 'subscribe', client: 'watcher', filter: 't/#', qos: 2 },
        { atMs: 600, ...publish, topic: 't/0' },
        { atMs: 1000, kind: 'pause-shard', shard, forMs: 5000 },
        ...Array.from({ length: 12 }, (_, at) => ({ atMs: 1010, ...publish, topic: `t/${at}` })),
        { atMs: 1100, client: 'writer', ...retry },
        { atMs: 1300, kind: 'change-stream', stream: 'mqtt', filters: null, addedPartitions: 2 },
        { atMs: 1500, kind: 'kill-shard', shard },
      ];
      const drawn = drawPlan(4, { faults: ['kill-shard'], shards: 3 });
      const { failures, history } = await play({ ...drawn, profiles: { watcher: profile, writer: profile }, steps });
      assert.deepEqual([failures, history.subscriptions[0].received.size], [[], 13]);
    }
  });
}

test('simulated broker: what a killed shard had not stored is counted, also if its publisher has left', async () => {
  const profile = { version: 5, isPersistent: true, latencyMs: 0.5, receiveMax: 1000, will: null } as const;
  const publish = { kind: 'publish', client: 'writer', qos: 1, count: 1, manner: 'plain' } as const;
  let counted = 0;
  for (const shard of [0, 1, 2]) {
    const steps: Step[] = [
      { atMs: 600, ...publish, topic: 't/0' },
      { atMs: 1000, kind: 'pause-shard', shard, forMs: 5000 },
      ...Array.from({ length: 12 }, (_, at) => ({ atMs: 1010, ...publish, topic: `t/${at}` })),
      { atMs: 1100, kind: 'hop', client: 'writer', how: 'silent', awayMs: 100 },
      { atMs: 1500, kind: 'kill-shard', shard },
    ];
    const drawn = drawPlan(4, { faults: ['kill-shard'], shards: 3 });
    const { failures, history } = await play({ ...drawn, profiles: { writer: profile }, steps });
    assert.deepEqual(failures, []);
    for (const { counts } of history.counters.flatMap(({ metrics }) => metrics)) counted += counts[DROP.notStored];
  }
  assert.ok(counted > 0 && counted <= 24, `${counted} messages were counted`);
});

test('simulated broker: shrinking leaves only the steps that a failure needs', async () => {
  const plan = drawPlan(1);
  const needed = [plan.steps[3], plan.steps[40], plan.steps[41]];
  const shrunk = await shrink(plan, async ({ steps }) => needed.every((step) => steps.includes(step)), 200);
  assert.deepEqual(shrunk.steps, needed);
});

test('simulated broker: a session may be lost only if it began on a full disk, and its shard ended before there was room', () => {
  const history = new History();
  history.faults.push({ kind: 'full-disk', fromMs: 1000, toMs: 1200 }, { kind: 'kill-process', fromMs: 4000, toMs: 4000 });
  assert.equal(mayNeverBeStored(history, 1100), false, 'there was room long before the kill');
  history.faults.push({ kind: 'kill-shard', fromMs: 1150, toMs: 1150 });
  assert.equal(mayNeverBeStored(history, 1100), true);
  assert.equal(mayNeverBeStored(history, 900), false, 'it began before the disk was full');
  assert.equal(mayNeverBeStored(history, 1500), false, 'it began after the kill');
});

test('simulated broker: every rule has a planted bug, and the place of each is in the program exactly once', () => {
  assert.deepEqual([...new Set(MUTANTS.map(({ rule }) => rule))], [1, 2, 3, 4, 5]);
  const misplaced = Object.values(HUNTS)
    .flatMap(({ mutants }) => mutants)
    .filter((mutant) => mutate(readFileSync(join(DIST, mutant.file), 'utf8'), mutant) === null);
  assert.deepEqual(
    misplaced.map(({ name }) => name),
    [],
  );
});

test('simulated broker: a hunt that names no known bug fails', () => {
  const hunt = fileURLToPath(new URL('./hunt.js', import.meta.url));
  const { status, stdout } = spawnSync(process.execPath, [hunt, 'no such bug'], { encoding: 'utf8' });
  assert.deepEqual([status, stdout], [1, '0 of 0 found\n']);
});

test('simulated broker: a shard that starts goes on when a peer dies whose answer it waits for', async () => {
  const steps: Step[] = [
    { kind: 'subscribe', client: 'witness', filter: 't/#', qos: 2, atMs: 500 },
    { kind: 'pause-shard', shard: 1, forMs: 1000, atMs: 990 },
    { kind: 'pause-shard', shard: 2, forMs: 1000, atMs: 990 },
    { kind: 'kill-shard', shard: 0, atMs: 1000 },
    { kind: 'kill-shard', shard: 1, atMs: 1500 },
  ];
  const plan = drawPlan(1, { faults: [], shards: 3 });
  const profiles = { witness: { version: 5, isPersistent: true, latencyMs: 0.5, receiveMax: 20, will: null } } as const;
  // Whichever shard has the session, one of the three runs starts it anew.
  for (const turn of [0, 1, 2]) {
    const turned = steps.map((step) => ('shard' in step ? { ...step, shard: step.shard + turn } : step));
    assert.deepEqual((await play({ ...plan, profiles, steps: turned })).failures, []);
  }
});

test('simulated broker: a subscriber that returns on a full disk gets no QoS 2 message again after a crash', async () => {
  const profiles = {
    writer: { version: 5, isPersistent: false, latencyMs: 0.2, receiveMax: 20, will: null },
    reader: { version: 5, isPersistent: true, latencyMs: 3, receiveMax: 20, will: null },
  } as const;
  // Ten messages in ten milliseconds: some have their PUBLISH sent and their PUBREC not stored when the disk becomes full.
  const publishes = Array.from({ length: 10 }, (_, at): Step => {
    return { kind: 'publish', client: 'writer', topic: 't/0', qos: 2, count: 1, manner: 'plain', atMs: 1000 + at };
  });
  const steps: Step[] = [
    { kind: 'subscribe', client: 'reader', filter: 't/0', qos: 2, atMs: 500 },
    { kind: 'connect', client: 'writer', atMs: 500 },
    ...publishes,
    { kind: 'full-disk', space: 'full', forMs: 3000, atMs: 1010 },
    { kind: 'hop', client: 'reader', how: 'close', awayMs: 20, atMs: 1100 },
    { kind: 'kill-process', atMs: 3500 },
  ];
  const { setup } = drawPlan(1, { faults: [], shards: 3 });
  const { failures, history } = await play({ seed: 1, setup: { ...setup, flushMs: 1 }, profiles, steps });
  assert.deepEqual(failures, []);
  assert.ok(history.subscriptions[0].received.size > 0, 'messages were delivered');
});
