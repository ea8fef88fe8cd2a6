import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CredentialWatch } from '../../../../src/runtime/serving/shard/credential-watch.js';

const FAULT = { isExpired: true, sentence: 'expired' };
const VALID = { faultAt: () => null };

test('credential watch: an old connection is found within two rounds while many others come and go', () => {
  const watch = new CredentialWatch();
  watch.add(0, { faultAt: (nowMs) => (nowMs >= 35 ? FAULT : null) });
  let next = 1;
  const foundAt: number[] = [];
  for (let tick = 0; tick < 100; tick += 1) {
    for (let count = 0; count < 30; count += 1, next += 1) {
      watch.add(next, VALID);
      if (next > 100) watch.delete(next - 100);
    }
    if (watch.takeEnded(tick).length > 0) foundAt.push(tick);
  }
  assert.equal(foundAt.length, 1);
  assert.ok(foundAt[0] >= 35 && foundAt[0] < 55, `it was found at tick ${foundAt[0]}`);
});

test('credential watch: a whole fleet ends over several ticks, each connection once', () => {
  const watch = new CredentialWatch();
  for (let connection = 0; connection < 30_000; connection += 1) watch.add(connection, { faultAt: () => FAULT });
  const ticks = Array.from({ length: 31 }, () => watch.takeEnded(0).map(([connection]) => connection));
  assert.equal(Math.max(...ticks.map(({ length }) => length)), 1000);
  assert.deepEqual([ticks.flat().length, new Set(ticks.flat()).size], [30_000, 30_000]);
});
