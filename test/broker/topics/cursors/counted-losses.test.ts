import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Gap } from '../../../../src/broker/topics/cursors/counted-losses.js';
import { GroupCursor } from '../../../../src/broker/topics/cursors/group-cursor.js';

/** Reads up to `next` as a pull does, and takes the found records. @returns the losses that are counted. */
function read(cursor: GroupCursor, gaps: readonly Gap[], found: readonly number[], next: number): number {
  const lost = cursor.countLosses(gaps, Float64Array.from(found));
  for (const sequence of found) if (!cursor.has(sequence)) cursor.take(sequence);
  cursor.passTo(next);
  return lost;
}

/** Makes the cursor anew from what its row has. */
function wake(cursor: GroupCursor): GroupCursor {
  const woken = new GroupCursor(cursor.group, cursor.floor);
  cursor.forEach((sequence, isSettled) => {
    woken.takeAhead(sequence, isSettled);
  });
  woken.restoreStretches(cursor.stretches);
  return woken;
}

test('counted losses: reading again counts only the records that were lost since', () => {
  const cursor = new GroupCursor(0, 1);
  assert.equal(read(cursor, [[10, 4]], [10, 11, 12], 13), 4);
  assert.equal(read(cursor, [[20, 3]], [], 20), 3);
  for (const sequence of [12, 11, 10]) cursor.giveBack(sequence);
  assert.equal(cursor.countedAhead, 3);
  // The messages that were given back have left the log too.
  assert.equal(read(cursor, [[14, 3]], [], 15) + read(cursor, [[20, 3]], [], 25), 3);
  assert.equal(read(cursor, [[30, 2]], [], 30), 2);
  assert.deepEqual([cursor.floor, cursor.stretches], [30, []]);
});

test('counted losses: records that the session has had before are no loss', () => {
  // The log has lost 3 to 6 and 9. The session has had 3 and 4 of those, and also 2 and 8, which are still there.
  const cursor = new GroupCursor(0, 2);
  for (const sequence of [2, 3, 4, 8]) cursor.takeAhead(sequence, false);
  const gaps: Gap[] = [
    [10, 1],
    [7, 4],
  ];
  assert.equal(cursor.countLosses(gaps, Float64Array.of(2, 7, 8)), 3);
  assert.deepEqual(
    [5, 6, 7, 9].map((sequence) => cursor.has(sequence)),
    [true, true, false, true],
  );
});

test('counted losses: a session that sleeps with an unacknowledged message before a gap does not count the gap again', () => {
  const cursor = new GroupCursor(0, 1);
  const missing = [4, 8, 9].map((sequence): Gap => [sequence + 1, 1]);
  assert.equal(read(cursor, missing, [1, 12], 13), 3);
  // The segment has gone meanwhile, so the log reports one gap, which includes the message in flight.
  assert.equal(read(wake(cursor), [[12, 4]], [12], 13), 0);
});

test('counted losses: a record that is counted by several filters never hides its neighbour', () => {
  const cursor = new GroupCursor(0, 1);
  assert.equal(cursor.countLosses([[4, 6]], Float64Array.of(2, 4)), 6);
  assert.deepEqual(cursor.stretches, [[3, 3, 0]]);
});

test('counted losses: a gap that grows between two readings counts only its growth', () => {
  let cursor = new GroupCursor(0, 1);
  const counts = [8, 10, 15].map((lost, round) => {
    const end = 100 * (round + 1);
    const count = read(cursor, [[end, lost]], [1], end);
    cursor = wake(cursor);
    return count;
  });
  assert.deepEqual([counts, cursor.countedAhead], [[8, 2, 5], 15]);
});

test('counted losses: their marks keep their number when thousands of settled records are joined', () => {
  const cursor = new GroupCursor(0, 1);
  read(cursor, [[10, 2]], [1], 10);
  read(cursor, [[500, 3]], [], 500);
  for (let sequence = 500; sequence < 3000; sequence += 1) {
    cursor.take(sequence);
    cursor.settle(sequence);
  }
  assert.ok(cursor.length < 1100, 'records were joined');
  assert.equal(wake(cursor).countedAhead, 5);
});
