import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { SILENT_LOGGER } from '../../src/base/logger.js';
import { SeededRandom } from '../../src/base/random.js';
import { Scrub, type ScrubTarget } from '../../src/journal/verify/scrub.js';

const READ_BYTES = 10_000;

/** A scrub over one store that takes ten reads, and whose segment 1 is damaged. */
function scrubbedStore() {
  const state = { nowMs: 0, readsPerSecond: 2, isSafe: false, hasSegment: true, reads: 0, passes: 0, found: 0, reports: 0, repairs: 0 };
  const target: ScrubTarget = {
    subject: 'lane 0',
    store: {
      list: () => (state.hasSegment ? [{ id: 1, bytes: 0, isSealed: true, isQuarantined: false }] : []),
      scrub: async ({ pace, onDamage }) => {
        for (let read = 0; read < 10; read += 1) await pace(READ_BYTES);
        if (state.hasSegment) onDamage(1, 'damaged');
      },
    },
    repairDelayMs: () => (state.isSafe ? 3000 : null),
    repair: () => state.repairs++,
  };
  const scrub = new Scrub({
    clock: { monotonicMs: () => state.nowMs },
    loop: { soon: queueMicrotask },
    random: new SeededRandom(1),
    log: SILENT_LOGGER,
    targets: () => [target],
    bytesPerSecond: () => state.readsPerSecond * READ_BYTES,
    intervalMs: () => 20_000,
    onRead: () => state.reads++,
    onPassEnded: () => state.passes++,
    onFound: () => state.found++,
    onDamaged: () => state.reports++,
  });
  const run = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second += 1) {
      state.nowMs += 1000;
      scrub.onTick(1000);
      await setImmediate();
      scrub.review();
    }
  };
  return { state, run };
}

test('scrub: keeps to its rate, pauses at rate 0, and rests between passes', async () => {
  const { state, run } = scrubbedStore();
  await run(21);
  assert.equal(state.reads, 4);
  state.readsPerSecond = 0;
  await run(10);
  assert.equal(state.reads, 4);
  state.readsPerSecond = 100;
  await run(20);
  assert.deepEqual([state.reads, state.passes], [10, 1]);
  await run(1);
  assert.deepEqual([state.reads, state.passes, state.found], [20, 2, 1]);
});

test('scrub: repairs only after that has been safe without a break, and reports damage until the segment is gone', async () => {
  const { state, run } = scrubbedStore();
  await run(30);
  for (const isSafe of [true, false, true]) {
    state.isSafe = isSafe;
    await run(3);
  }
  assert.equal(state.repairs, 0);
  state.reports = 0;
  await run(1);
  state.hasSegment = false;
  await run(5);
  assert.deepEqual([state.repairs, state.reports], [1, 1]);
});
