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
  counters[COUNTER.messageWrites] += sockets;
  nowMs += turnMs;
  pause.onWritten();
  const { leftMs } = pause;
  nowMs += leftMs;
  pause.beginTurn();
  return [leftMs, pause.isOn];
}

test('writes to few sockets cause no pause, however long they take', () => {
  assert.deepEqual(pauseAfter(15, 8), [0, false]);
});

test('a pause takes four times as long as the writes before it, and at most 25 ms', () => {
  assert.deepEqual(pauseAfter(300, 2), [8, false]);
  assert.deepEqual(pauseAfter(10_000, 60), [25, false]);
});
