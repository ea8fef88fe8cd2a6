import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskForecast, type DiskOutlook } from '../../../../src/runtime/operations/watch/disk-forecast.js';

const RESERVED = 1000;

/** Observes a disk once a second and returns every outlook. */
function outlooksOf(seconds: number, freeAt: (second: number) => number): DiskOutlook[] {
  const forecast = new DiskForecast();
  return Array.from({ length: seconds + 1 }, (_, second) =>
    forecast.observe({ freeBytes: freeAt(second), totalBytes: 1e9 }, RESERVED, second * 1000),
  );
}

test('disk forecast: a steady fill gives the time until the reserve is reached, after two minutes of observation', () => {
  const outlooks = outlooksOf(300, (second) => RESERVED + 100_000 - 100 * second);
  assert.equal(outlooks[119].fullInMs, null);
  assert.equal(outlooks[120].fullInMs, 880_000);
  assert.equal(outlooks[300].fullInMs, 700_000);
  assert.equal(outlooks[300].fillBytesPerSecond, 100);
});

test('disk forecast: one large file, or a disk that empties, never gives a forecast', () => {
  const step = outlooksOf(4500, (second) => (second < 700 ? 9e8 : 1e8));
  const emptying = outlooksOf(900, (second) => 1e6 + second);
  assert.ok([...step, ...emptying].every(({ fullInMs, fillBytesPerSecond }) => fullInMs === null && fillBytesPerSecond === 0));
});

test('disk forecast: retention that deletes as much as is written gives no forecast', () => {
  const outlooks = outlooksOf(4000, (second) => 1e6 - 1000 * (second % 60));
  assert.ok(outlooks.slice(600).every(({ fullInMs }) => fullInMs === null));
});

test('disk forecast: a load that begins after a quiet hour is measured within ten minutes', () => {
  const outlooks = outlooksOf(4200, (second) => 1e8 - 500 * Math.max(0, second - 3600));
  assert.equal(outlooks[4200].fillBytesPerSecond, 500);
  assert.equal(outlooks[4200].observedMs, 3_600_000);
});

test('disk forecast: a disk below its reserve is full now', () => {
  assert.equal(outlooksOf(0, () => RESERVED - 1)[0].fullInMs, 0);
});
