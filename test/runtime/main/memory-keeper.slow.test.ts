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

/** The MiB of the main thread's young generation when it has grown to its largest size, and after the ticks. */
async function youngMibAround(ticks: number, messagesPerSecond: number, aliveArrays = 0): Promise<number[]> {
  const program = `
    import { setTimeout as sleep } from 'node:timers/promises';
    import { getHeapSpaceStatistics } from 'node:v8';
    import { MemoryKeeper } from '${KEEPER}';
    const youngMib = () => getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size / 2 ** 20;
    globalThis.alive = Array.from({ length: ${aliveArrays} }, () => new Array(100).fill(0));
    const recent = new Array(5000);
    for (let i = 0; i < 10_000_000 && youngMib() < 30; i += 1) recent[i % recent.length] = Array.from({ length: 100 }, () => i);
    gc();
    const before = youngMib();
    const keeper = new MemoryKeeper();
    for (let i = 0; i < ${ticks}; i += 1) keeper.onTick(${messagesPerSecond}, 2 ** 34);
    // The collection runs in a later turn of the event loop.
    for (let turn = 0; turn < 10; turn += 1) await sleep(10);
    process.stdout.write(JSON.stringify([before, youngMib()]));`;
  const flags = ['--expose-gc', '--max-semi-space-size=16', '--input-type=module'];
  return JSON.parse((await promisify(execFile)(process.execPath, [...flags, '--eval', program])).stdout);
}

test('memory: every five minutes, the young generation of the main thread shrinks', async () => {
  const [before, after] = await youngMibAround(3000, 0);
  assert.ok(before > 8 && after <= 8, `${before} MiB, then ${after} MiB`);
});

test('memory: the young generation stays as it is before five minutes, on a busy node, and when the heap is large', async () => {
  const runs = await Promise.all([youngMibAround(2999, 0), youngMibAround(3000, 5000), youngMibAround(3000, 0, 100_000)]);
  for (const [before, after] of runs) assert.ok(after > 8, `${before} MiB, then ${after} MiB`);
});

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
