import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RetainedInFlight } from '../../../../src/broker/topics/retained/retained-in-flight.js';

test('a subscription that waits for a write of an ended lead also waits for the outbox of the next lead', () => {
  const inFlight = new RetainedInFlight({ nowMs: () => 0 });
  const endBatch = inFlight.beginBatch({ topics: () => new Set(['a']), hurry: () => {} });
  let isAnswered = false;
  inFlight.afterStored('a', 0, () => {
    isAnswered = true;
  });
  const endInherited = inFlight.beginInherited();
  endBatch();
  assert.equal(isAnswered, false);
  endInherited();
  assert.equal(isAnswered, true);
});
