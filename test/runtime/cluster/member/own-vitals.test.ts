import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OwnVitals } from '../../../../src/runtime/cluster/member/own-vitals.js';

test('own vitals: a full disk needs a margin above its reserve, but only for five seconds', () => {
  let [nowMs, freeBytes] = [0, 2000];
  const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs };
  const vitals = new OwnVitals({ clock, isFirstThread: true, freeBytes: () => freeBytes, freeBytesMin: () => 1000 });
  const roomAfter = (ms: number, bytes: number): number | null => {
    [nowMs, freeBytes] = [nowMs + ms, bytes];
    vitals.onTick('on-time');
    return vitals.read().roomBytes;
  };
  assert.deepEqual([roomAfter(10_000, 900), roomAfter(100, 1050), roomAfter(100, 1200)], [0, 0, 100]);
  assert.deepEqual([roomAfter(100, 900), roomAfter(4900, 1050), roomAfter(100, 1050)], [0, 0, 50]);
});
