import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RATE_SERIES, type RateSeries } from '../../../../src/admin/questions/rates.js';
import { ManualClock } from '../../../../src/base/clock.js';
import { BusyMeter } from '../../../../src/runtime/core/threads/busy-meter.js';
import { ShardCounters } from '../../../../src/runtime/core/threads/shard-counters.js';
import { NodeNumbers } from '../../../../src/runtime/operations/watch/node-numbers.js';
import { FINE_SECONDS, RateHistory } from '../../../../src/runtime/operations/watch/rate-history.js';
import { DROP } from '../../../../src/telemetry/metrics/drops.js';
import { COUNT } from '../../../../src/telemetry/metrics/slots.js';
import { COUNTER } from '../../../../src/transport/ports.js';

const all = (value: number): Record<RateSeries, number> =>
  Object.fromEntries(RATE_SERIES.map((name) => [name, value])) as Record<RateSeries, number>;

test('node numbers: rates are those of the last second, over shards and protocols, with what the transport dropped', () => {
  const clock = new ManualClock();
  const counters = new ShardCounters(2);
  const numbers = new NodeNumbers(counters, clock, () => ({ idle: 0, active: 0 }));
  const [first, second] = counters.metrics;
  first.counts[COUNT.messagesReceived + 1] += 300;
  second.counts[COUNT.kafkaRecordsReceived] += 100;
  second.counts[COUNT.mqttBytesSent] += 5000;
  second.counts[DROP.queueFull] += 4;
  counters.transports[0][COUNTER.droppedQos0] += 6;
  first.counts[COUNT.connections + 3] = 7;
  second.counts[COUNT.connections] = 1;
  clock.advance(500);
  numbers.tick();
  assert.equal(numbers.rates.messagesIn, 0, 'no second has passed');
  clock.advance(1500);
  numbers.tick();
  assert.deepEqual(numbers.rates, { messagesIn: 200, messagesOut: 0, bytesIn: 0, bytesOut: 2500, drops: 5 });
  assert.deepEqual(numbers.byProtocol, [
    { protocol: 'mqtt', messagesIn: 150, messagesOut: 0, bytesIn: 0, bytesOut: 2500 },
    { protocol: 'kafka', messagesIn: 50, messagesOut: 0, bytesIn: 0, bytesOut: 0 },
    { protocol: 'amqp', messagesIn: 0, messagesOut: 0, bytesIn: 0, bytesOut: 0 },
    { protocol: 'rocketmq', messagesIn: 0, messagesOut: 0, bytesIn: 0, bytesOut: 0 },
  ]);
  assert.deepEqual(
    numbers.dropReasons.map(({ reason, total, rate }) => [reason, total, rate]),
    [
      ['congested', 6, 3],
      ['queue-full', 4, 2],
    ],
  );
  assert.deepEqual(numbers.totals, { connections: 8, sessions: 0, subscriptions: 0, retained: 0 });
  clock.advance(1000);
  numbers.tick();
  assert.equal(numbers.rates.messagesIn, 0);
  const { series, endsAtMs } = numbers.lastSeconds(4);
  assert.equal(series.messagesIn.at(-1), 0);
  assert.ok(series.messagesIn.includes(200));
  assert.ok(series['kafka.messagesIn'].includes(50));
  assert.ok(Math.abs(endsAtMs - clock.nowMs()) <= 1000);
});

test('rate history: the oldest first, null before the start, and what was missed is like the second after it', () => {
  const history = new RateHistory(RATE_SERIES);
  history.note(10, all(1));
  history.note(13, all(4));
  const { stepSeconds, endsAtMs, series } = history.read(6, 1000);
  assert.deepEqual([stepSeconds, endsAtMs, series.cpu], [1, 15_000, [null, null, 1, 4, 4, 4]]);
  assert.deepEqual(history.read(6, 1000, { stepSecondsMin: 2 }).series.cpu, [null, 2.5, 4]);
});

test('rate history: an hour is put together to steps that end at the same places, and the hour before it is forgotten', () => {
  const history = new RateHistory(RATE_SERIES);
  for (let second = 0; second < 2 * FINE_SECONDS + 7; second += 1) history.note(second, all(second < FINE_SECONDS ? 99 : second % 10));
  const { stepSeconds, endsAtMs, series } = history.read(3600, 0);
  assert.deepEqual([stepSeconds, endsAtMs, series.drops.length], [10, 2 * FINE_SECONDS * 1000, 360]);
  // Of the first step only the last three seconds are still there.
  assert.deepEqual([series.drops[0], new Set(series.drops.slice(1))], [8, new Set([4.5])]);
});

test('rate history: a day is kept in minutes, and a long gap stays empty', () => {
  const history = new RateHistory(['hour'], 5);
  const isPaused = (second: number): boolean => second >= 28 * 3600 && second < 29 * 3600;
  for (let second = 0; second < 30 * 3600; second += 5) if (!isPaused(second)) history.note(second, { hour: Math.floor(second / 3600) });
  const { stepSeconds, endsAtMs, series } = history.read(86_400, 0);
  assert.deepEqual([stepSeconds, endsAtMs, series.hour.length], [240, 30 * 3_600_000, 360]);
  assert.deepEqual([series.hour[0], ...[-31, -30, -16, -15].map((at) => series.hour.at(at))], [6, 27, null, null, 29]);
});

test('busy meter: the part of the time since the last call, also after the thread was replaced', () => {
  const meter = new BusyMeter();
  assert.equal(meter.ratio({ idle: 300, active: 100 }), 0.25);
  assert.equal(meter.ratio({ idle: 300, active: 200 }), 1);
  assert.equal(meter.ratio({ idle: 300, active: 200 }), 0);
  assert.equal(meter.ratio({ idle: 10, active: 10 }), 0.5);
});
