import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpeningLane } from '../../../../src/runtime/serving/shard/opening-lane.js';

/** A lane whose journal takes two slices, and whose shard takes three. The first of these runs with the last one of the journal. */
function openLane({ failsAtSlice = 0 } = {}) {
  const events: string[] = [];
  const paused: (() => void)[] = [];
  let journalSlices = 0;
  let shardSlices = 0;
  const shard = {
    loadSlice: () => {
      shardSlices += 1;
      if (shardSlices === failsAtSlice) throw new Error('damaged');
      return shardSlices === 3;
    },
    end: () => events.push('ended'),
  };
  const lane = new OpeningLane({
    pause: (resume) => void paused.push(resume),
    journal: { advance: () => ({ done: ++journalSlices === 2, value: {} }), cancel: () => events.push('cancelled') } as never,
    build: () => {
      events.push('built');
      return shard as never;
    },
    serve: () => void events.push('served'),
    onLateEnd: (error) => void events.push(error === null ? 'succeeded' : `failed: ${(error as Error).message}`),
  });
  const resume = (times = 10) => {
    for (let round = 0; round < times; round += 1) paused.shift()?.();
  };
  return { lane, events, resume };
}

test('opening lane: it is announced only after its last slice', () => {
  const { events, resume } = openLane();
  resume(2);
  assert.deepEqual(events, ['built']);
  resume();
  assert.deepEqual(events, ['built', 'served', 'succeeded']);
});

test('opening lane: a lane that loses its lead while it loads is never announced', () => {
  for (const [slices, expected] of [
    [0, ['cancelled']],
    [2, ['built', 'ended', 'cancelled']],
  ] as const) {
    const { lane, events, resume } = openLane();
    resume(slices);
    lane.end();
    resume();
    assert.deepEqual(events, expected);
  }
});

test('opening lane: an error in a later slice ends the shard and is reported once', () => {
  const { events, resume } = openLane({ failsAtSlice: 2 });
  resume();
  assert.deepEqual(events, ['built', 'ended', 'failed: damaged']);
});
