import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SendWindow } from '../../../../src/broker/topics/latest/send-window.js';

const SIZES = { min: 512, first: 16_384, max: 1_048_576 };

/** Fills the window at each tick of a link with unlimited buffers. @returns the used share of the link and the longest queue, in its last 20 s. */
function drive(rateAt: (ms: number) => number, roundTripMs: number): { share: number; queueMs: number } {
  const window = new SendWindow(SIZES, roundTripMs);
  const arrived = [0];
  let sent = 0;
  let queueMs = 0;
  for (let ms = 100; ms <= 60_000; ms += 100) {
    arrived.push(Math.min(sent, (arrived.at(-1) ?? 0) + rateAt(ms) / 10));
    const confirmed = arrived.at(-1 - roundTripMs / 100) ?? 0;
    window.update(ms, confirmed, sent - confirmed);
    const amount = window.isOpen ? Math.floor(window.room) : 0;
    window.onSent(amount, ms);
    sent += amount;
    if (ms > 40_000) queueMs = Math.max(queueMs, ((sent - (arrived.at(-1) ?? 0)) / rateAt(ms)) * 1000);
  }
  return { share: ((arrived.at(-1) ?? 0) - arrived[400]) / 20 / rateAt(60_000), queueMs };
}

test('send window: a link is used fully and holds less than a second, at any speed and after a change of it', () => {
  for (const roundTripMs of [0, 100, 200])
    for (const [before, rate] of [
      [4000, 4000],
      [1_000_000, 1_000_000],
      [100_000, 4000],
      [2000, 500_000],
    ]) {
      const { share, queueMs } = drive((ms) => (ms < 10_000 ? before : rate), roundTripMs);
      assert.ok(share > 0.9 && queueMs < 1000, `${before} then ${rate} bytes a second, ${roundTripMs} ms: ${share}, ${queueMs} ms`);
    }
});

test('send window: it keeps its size while the client is idle', () => {
  const window = new SendWindow(SIZES, 0);
  window.onSent(100, 0);
  window.update(100, 100, 0);
  window.update(60_000, 100, 0);
  assert.equal(window.room, SIZES.first);
});

test('send window: a link with a long round trip is used fully', () => {
  const { share, queueMs } = drive(() => 50_000, 600);
  assert.ok(share > 0.9 && queueMs < 1500, `${share}, ${queueMs} ms`);
});

test('send window: after one late write, small writes that arrive early restore it', () => {
  const window = new SendWindow(SIZES, 0);
  window.onSent(100, 0);
  window.update(800, 0, 100);
  assert.equal(window.size, SIZES.min);
  for (let second = 1; second <= 6; second += 1) {
    window.update(second * 1000, second * 100, 0);
    window.onSent(100, second * 1000);
    window.update(second * 1000 + 100, second * 100 + 100, 0);
  }
  assert.equal(window.room, SIZES.first);
});

test('send window: other output of the connection that is always on its way does not shut it', () => {
  const window = new SendWindow(SIZES, 0);
  window.update(0, 0, 50_000);
  window.onSent(400, 0);
  window.update(500, 50_000, 50_000);
  assert.equal(window.isOpen, false);
  window.update(600, 60_000, 50_000);
  assert.deepEqual([window.open, window.isOpen], [0, true]);
});
