import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cursors } from '../../../../src/broker/topics/cursors/cursors.js';

const stateOf = (cursors: Cursors) => cursors.views().map(({ group, next, isLive }) => [group, next, isLive]);

test('cursors: a resting group keeps its position and its state until it gets a cursor', () => {
  const cursors = new Cursors();
  cursors.begin(1, 0, false);
  cursors.begin(2, 2 ** 40, true);
  cursors.begin(2, 7, false);
  const expected = [
    [1, 0, false],
    [2, 2 ** 40, true],
  ];
  assert.deepEqual([stateOf(cursors), cursors.floorOf(1), cursors.floorOf(3), cursors.open.size], [expected, 0, undefined, 0]);
  cursors.get(1);
  cursors.get(2);
  assert.deepEqual([stateOf(cursors), cursors.restingPositions()], [expected, []]);
});

test('cursors: the groups that are behind are listed with their positions, and those that rest go on resting', () => {
  const cursors = new Cursors();
  for (const group of [1, 2, 3, 4]) cursors.begin(group, 10 * group, group % 2 === 0);
  cursors.get(1);
  cursors.get(2);
  assert.deepEqual(cursors.behind(), [
    [1, 10],
    [3, 30],
  ]);
  assert.equal(cursors.open.size, 2);
});

test('cursors: pulls and merges see every group that is not live', () => {
  const cursors = new Cursors();
  for (const group of [1, 2, 3]) cursors.begin(group, 5, true);
  assert.deepEqual([...cursors.active()], []);
  cursors.goBehind();
  cursors.get(1);
  cursors.noteEmpty(1);
  cursors.noteEmpty(2);
  cursors.noteEmpty(2);
  assert.deepEqual(
    Array.from(cursors.active(), ({ group, isLive }) => [group, isLive]),
    [
      [1, false],
      [3, false],
    ],
  );
  cursors.delete(2);
  assert.deepEqual(cursors.groups(), [1, 3]);
});
