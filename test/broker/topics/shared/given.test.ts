import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Given } from '../../../../src/broker/topics/shared/given.js';

test('given: the messages of groups that lost their commit are taken out, and the others keep their frames', () => {
  const given = new Given();
  const groups = [1, 1, 2, 3, 1, 4];
  for (const [at, frame] of ['a', 'bb', 'ccc', 'd', 'ee', 'f'].entries())
    given.add(groups[at], 10 + at, Buffer.from(frame), 0, frame.length);
  assert.equal(given.remove([1, 3]), 4);
  assert.deepEqual(given.groups.flat(), [2, 1, 4, 1]);
  assert.deepEqual([given.sequences, Buffer.from(given.frames).toString()], [[12, 15], 'cccf']);
});
