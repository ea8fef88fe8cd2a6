import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { cachedDataVersionTag } from 'node:v8';
import { MemoryKeeper } from '../../../src/runtime/main/memory-keeper.js';

const KEEPER = new URL('../../../src/runtime/main/memory-keeper.js', import.meta.url).href;

/** The most that a heap takes, as a multiple of what is alive, while all of that is replaced again and again. */
async function growthAfter(ticks: number, messagesPerSecond = 0, memoryMaxBytes = 2 ** 34): Promise<number> {
  const program = `
    import { MemoryKeeper } from '${KEEPER}';
    const keeper = new MemoryKeeper();
    for (let i = 0; i < ${ticks}; i += 1) keeper.onTick(i < 100 ? ${messagesPerSecond} : 0, ${memoryMaxBytes});
    const alive = Array.from({ length: 50_000 }, () => new Array(100).fill(0));
    gc();
    const aliveBytes = process.memoryUsage().heapUsed;
    let most = 0;
    for (let i = 0; i < 8 * alive.length; i += 1) {
      alive[i % alive.length] = new Array(100).fill(0);
      if (i % 1000 === 0) most = Math.max(most, process.memoryUsage().heapUsed);
    }
    process.stdout.write(String(most / aliveBytes));`;
  const flags = ['--expose-gc', '--single-threaded-gc', '--max-semi-space-size=1', '--input-type=module'];
  return Number((await promisify(execFile)(process.execPath, [...flags, '--eval', program])).stdout);
}

test('memory: after the start a heap stays near what is alive in it', async () => {
  const growth = await growthAfter(150);
  assert.ok(growth < 2, `${growth} times`);
});

test('memory: a busy node lets its heaps grow further, but only while it is busy and far from its limit', async () => {
  const [busy, calmAgain, crowded] = await Promise.all([growthAfter(150, 5000), growthAfter(300, 5000), growthAfter(150, 5000, 2 ** 27)]);
  assert.ok(busy > 3 && calmAgain < 2 && crowded < 2, `${busy}, ${calmAgain} and ${crowded} times`);
});

test('memory: a node that uses half of its limit keeps its heaps small from its first second', async () => {
  const growth = await growthAfter(10, 0, 2 ** 25);
  assert.ok(growth < 2, `${growth} times`);
});

test('memory: a node with room keeps the flags of V8 while it starts, so that its threads can use their cached code', () => {
  const tag = cachedDataVersionTag();
  const keeper = new MemoryKeeper();
  for (let tick = 1; tick < 150; tick += 1) keeper.onTick(0, 2 ** 34);
  assert.equal(cachedDataVersionTag(), tag);
});
