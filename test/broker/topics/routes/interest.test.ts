import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Interest } from '../../../../src/broker/topics/routes/interest.js';

test('interest: shards of all matching filters come ascending and once', () => {
  const interest = new Interest(5);
  assert.ok(interest.add(30_001, 'a/#'));
  assert.ok(interest.add(2, 'a/b'));
  assert.ok(interest.add(30_001, 'a/b'));
  assert.ok(interest.add(1, '+/b'));
  assert.ok(!interest.add(2, 'a/b'));
  assert.deepEqual(interest.shardsOf('a/b'), [1, 2, 30_001]);
  assert.deepEqual(interest.shardsOf('a/c'), [30_001]);
  assert.deepEqual(interest.shardsOf('b/c'), []);
});

test('interest: what a shard takes back or leaves behind is gone, and only that', () => {
  const interest = new Interest(5);
  for (const shard of [1, 2, 3]) interest.add(shard, 'a');
  interest.add(2, 'b');
  assert.ok(interest.remove(1, 'a'));
  assert.ok(!interest.remove(1, 'a'));
  assert.ok(!interest.remove(1, 'never'));
  assert.deepEqual(interest.shardsOf('a'), [2, 3]);
  interest.forget(2);
  assert.deepEqual(interest.shardsOf('a'), [3]);
  assert.deepEqual(interest.shardsOf('b'), []);
  assert.equal(interest.filterCount, 1);
});

test('interest: is complete when every shard has told what it has from before, and again after one was replaced', () => {
  const interest = new Interest(5, [0, 1, 2]);
  assert.deepEqual(
    [0, 2, 2, 1].map((shard) => interest.onAllTold(shard)),
    [false, false, false, true],
  );
  assert.ok(interest.isComplete);
  interest.forget(2);
  assert.ok(!interest.isComplete);
  assert.ok(interest.onAllTold(2));
  assert.ok(new Interest(5).isComplete, 'where nobody has anything from before');
});
