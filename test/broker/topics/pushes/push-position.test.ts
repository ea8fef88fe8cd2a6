import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PushPosition } from '../../../../src/broker/topics/pushes/push-position.js';

test('push position: of a commit that was pushed in part and out of order, exactly the rest is taken from the log', () => {
  const position = new PushPosition(10, 0);
  position.note(10, 2);
  position.note(20, 3);
  position.note(12, 1);
  position.note(15, 1);
  position.fallBehind();
  assert.equal(position.next, 13);
  const taken = Array.from({ length: 12 }, (_, at) => 13 + at).filter((sequence) => position.take(sequence));
  assert.deepEqual(taken, [13, 14, 16, 17, 18, 19, 23, 24]);
});

test('push position: any number of ranges is kept until a mark, and none beyond it', () => {
  const position = new PushPosition(1, 0);
  for (let sequence = 999; sequence > 1; sequence -= 2) position.note(sequence, 1);
  position.fallBehind();
  for (let sequence = 2; sequence < 500; sequence += 1) assert.equal(position.take(sequence), sequence % 2 === 0, String(sequence));
  position.mark(1, 0);
  assert.equal(position.take(999), true);
});
