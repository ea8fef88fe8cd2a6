import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CountedLosses, withoutTaken } from '../../../../src/broker/topics/cursors/counted-losses.js';

test('counted losses: reading again counts only the records that were lost since', () => {
  const losses = new CountedLosses();
  assert.equal(losses.take([[10, 4]], 1, 1), 4);
  assert.equal(losses.take([[20, 3]], 12, 10), 3);
  // The messages 10 to 12 were given back, and have left the log too.
  assert.equal(losses.take([[14, 3]], 10, 10) + losses.take([[20, 3]], 15, 10), 3);
  assert.equal(losses.take([[30, 2]], 25, 25), 2);
});

test('counted losses: records that the session has had before are no loss', () => {
  // The log has lost 3 to 6 and 9. The session has had 3 and 4 of those, and also 2 and 8, which are still there.
  const gaps = withoutTaken(
    [
      [10, 1],
      [7, 4],
    ],
    Float64Array.of(2, 7, 8),
    [2, 3, 4, 8],
  );
  assert.deepEqual(gaps, [
    [7, 2],
    [10, 1],
  ]);
});
