import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawPlan } from './draw-plan.js';
import { FAULTS, type Plan } from './plan.js';
import { play } from './play.js';

/** The first part of a seed's plan, which keeps this file quick. The long runs are those of run.ts. */
function shortened(plan: Plan, untilMs: number): Plan {
  return { ...plan, steps: plan.steps.filter(({ atMs }) => atMs < untilMs) };
}

test('simulated broker: one seed gives the same trace twice, through every kind of fault', async () => {
  const drawn = drawPlan(1, { faults: FAULTS, shards: 3 });
  const faults = FAULTS.map((fault, at) => {
    const step = drawPlan(1, { faults: [fault], shards: 3 }).steps.find(({ kind }) => kind === fault);
    assert.ok(step !== undefined, fault);
    return { ...step, atMs: 1000 + 200 * at };
  });
  const plan = shortened({ ...drawn, steps: [...drawn.steps, ...faults].sort((a, b) => a.atMs - b.atMs) }, 3000);
  const traces: string[][] = [[], []];
  const first = await play(plan, (line) => traces[0].push(line));
  const second = await play(plan, (line) => traces[1].push(line));
  assert.ok(traces[0].length > 1000, 'clients were at work');
  assert.equal(
    traces[1].find((line, at) => line !== traces[0][at]),
    undefined,
  );
  assert.deepEqual([second.events, second.hash, traces[1].length], [first.events, first.hash, traces[0].length]);
});
