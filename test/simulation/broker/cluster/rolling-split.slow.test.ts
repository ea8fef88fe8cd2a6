import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lanesOfPlan } from '../../../../src/journal/placement.js';
import { History } from '../history.js';
import { Actor, Scheduler } from '../scheduler.js';
import { Cluster } from './cluster.js';

const LANES = 3;
/** A lead that moves to its planned node is without a leader for a few milliseconds. A split takes several ticks. */
const HAND_OVER_MS_MAX = 50;

/** Splits three lanes into six. @returns the highest number of the former lanes that were paused at the same time. */
async function pausedAtOnce(): Promise<number> {
  const scheduler = new Scheduler(1, null);
  const setup = { shards: 2, lanes: LANES, flushMs: 1, segmentBytes: 2 ** 27, cacheBytes: 2 ** 20, nodes: 3 };
  const cluster = new Cluster(scheduler, setup, new History());
  const observer = new Actor(scheduler, 'observer');
  let pausedMax = 0;
  let isOver = false;
  const servedMs = new Map<number, number>();
  const observe = async (): Promise<void> => {
    while (!cluster.isHealthy) await observer.sleep(10);
    const view = cluster.nodes[0].process.shards.cluster;
    cluster.take({ kind: 'split-lanes', factor: 2, kills: 0, atMs: 0 });
    while (view.plan !== null && (lanesOfPlan(view.plan).length < 2 * LANES || !view.hasAllLanes)) {
      for (const lane of lanesOfPlan(view.plan)) if (view.isServing(lane) || !servedMs.has(lane)) servedMs.set(lane, observer.nowMs);
      const paused = [...servedMs].flatMap(([lane, atMs]) => (observer.nowMs - atMs > HAND_OVER_MS_MAX ? [lane] : []));
      pausedMax = Math.max(pausedMax, new Set(paused.map((lane) => lane % LANES)).size);
      await observer.sleep(2);
    }
    isOver = true;
  };
  observe().catch((error: unknown) => observer.fail(error));
  await scheduler.runUntil(() => isOver || observer.nowMs > 30_000);
  assert.ifError(scheduler.crash?.error);
  assert.ok(isOver, 'the split ends');
  return pausedMax;
}

test('simulated split: one lane pauses at a time', async () => assert.equal(await pausedAtOnce(), 1));
