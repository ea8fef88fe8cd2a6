import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countOf } from '../../durability/run-options.js';
import { slopeOf, soak } from './soak.js';

/** The soak lasts five minutes in `.ci/run --long crashes`, and an hour with `node dist/test/protocols/kafka/soak.js`. */
const SECONDS = countOf('KAFKA_SOAK_SECONDS', 5);
/** Half of the default request timeout of Kafka's clients. An overloaded test machine alone causes waits of some seconds. */
const WAIT_MS_MAX = 15_000;
/** A short run consists mostly of the first requests, which meet cold code. */
const MEAN_WAIT_MS_MAX = SECONDS < 60 ? 5_000 : 1_000;
/** Anonymous memory starts near 280 MiB, and rises by about 430 bytes a record in the first minutes. The limits allow half as much again. */
const BASE_MIB_MAX = 420;
const RECORD_BYTES_MAX = 650;

test(`kafka soak: for ${SECONDS} s nothing is lost, no producer waits long, and memory stays within its bound`, async (context) => {
  const findings = await soak(SECONDS / 60, () => {});
  const { faults, records, lives, topics, stallMs, meanWaitMs, anonymousMiB } = findings;
  const peakMiB = Math.max(...anonymousMiB);
  const allowedMiB = BASE_MIB_MAX + (records * RECORD_BYTES_MAX) / 2 ** 20;
  context.diagnostic(
    `${records} records, ${lives} lives of groups, ${topics} topics, longest wait ${stallMs} ms, ${peakMiB.toFixed(0)} MiB`,
  );
  assert.deepEqual(faults, []);
  assert.ok(records > 0 && topics > 0);
  assert.ok(stallMs <= WAIT_MS_MAX, `a producer waited ${stallMs} ms`);
  assert.ok(meanWaitMs <= MEAN_WAIT_MS_MAX, `producers waited ${meanWaitMs.toFixed(0)} ms on average`);
  assert.ok(peakMiB > 0 && peakMiB <= allowedMiB, `the broker took ${peakMiB.toFixed(0)} MiB, and may take ${allowedMiB.toFixed(0)}`);
});

test('kafka soak: growth is told in percent of the mean in an hour', () => {
  assert.equal(slopeOf([100, 100, 100]), 0);
  assert.equal(slopeOf([99, 100, 101]), 720);
});
