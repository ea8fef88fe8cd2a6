import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countOf } from '../../durability/run-options.js';
import { slopeOf, soak } from './soak.js';

/** `.ci/run` takes five minutes, and an hour is `node dist/test/protocols/kafka/soak.js`. */
const SECONDS = countOf('KAFKA_SOAK_SECONDS', 5);

test(`kafka soak: for ${SECONDS} s nothing is lost, and nobody waits long`, async (context) => {
  const findings = await soak(SECONDS / 60, () => {});
  const { faults, records, lives, topics, stallMs, residentMiB } = findings;
  context.diagnostic(
    `${records} records, ${lives} lives of groups, ${topics} topics, longest wait ${stallMs} ms, ${residentMiB.at(-1)?.toFixed(0)} MiB`,
  );
  assert.deepEqual(faults, []);
  assert.ok(records > 0 && topics > 0);
});

test('kafka soak: growth is told in percent of the mean in an hour', () => {
  assert.equal(slopeOf([100, 100, 100]), 0);
  assert.equal(slopeOf([99, 100, 101]), 720);
});
