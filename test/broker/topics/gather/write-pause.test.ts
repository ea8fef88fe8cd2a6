import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PAUSE_RULES, WritePause } from '../../../../src/broker/topics/gather/write-pause.js';
import { COUNTER, COUNTERS_COUNT } from '../../../../src/transport/ports.js';

/** Returns the pause after a turn that has written to some sockets, and whether a turn at its end still finds it. */
function pauseAfter(sockets: number, turnMs: number): [leftMs: number, isOnAtItsEnd: boolean] {
  let nowMs = 1000;
  const counters = new Float64Array(COUNTERS_COUNT);
  const pause = new WritePause({ nowMs: () => nowMs, monotonicMs: () => nowMs }, counters, PAUSE_RULES);
  pause.beginTurn();
  pause.onDelivery();
  counters[COUNTER.joinableWrites] += sockets;
  nowMs += turnMs;
  pause.onWritten();
  pause.onRun();
  const { leftMs } = pause;
  nowMs += leftMs;
  pause.beginTurn();
  return [leftMs, pause.isOn];
}

test('writes to few sockets cause no pause, however long they take', () => {
  assert.deepEqual(pauseAfter(15, 8), [0, false]);
});

test('a pause takes four times as long as the writes before it, and at most 40 ms', () => {
  assert.deepEqual(pauseAfter(300, 2), [8, false]);
  assert.deepEqual(pauseAfter(10_000, 60), [40, false]);
});

test('a pause lapses if no run comes for as long as the writes took', () => {
  const isOnAfter = (runMs: number): boolean => {
    let nowMs = 1000;
    const counters = new Float64Array(COUNTERS_COUNT);
    const pause = new WritePause({ nowMs: () => nowMs, monotonicMs: () => nowMs }, counters, PAUSE_RULES);
    pause.onDelivery();
    counters[COUNTER.joinableWrites] += 300;
    nowMs += 5;
    pause.onWritten();
    nowMs += runMs;
    pause.beginTurn();
    pause.onRun();
    nowMs += 10;
    pause.beginTurn();
    return pause.isOn;
  };
  assert.deepEqual([4, 6].map(isOnAfter), [true, false]);
});
