import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CountedLosses } from '../../../../src/broker/topics/cursors/counted-losses.js';

test('counted losses: reading again counts only the records that were lost since', () => {
  const losses = new CountedLosses();
  assert.equal(losses.take([[10, 4]], 1, 1), 4);
  assert.equal(losses.take([[20, 3]], 12, 10), 3);
  // The messages 10 to 12 were given back, and have left the log too.
  assert.equal(losses.take([[14, 3]], 10, 10) + losses.take([[20, 3]], 15, 10), 3);
  assert.equal(losses.take([[30, 2]], 25, 25), 2);
});
