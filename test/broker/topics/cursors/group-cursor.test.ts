import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../../src/base/random.js';
import { GroupCursor } from '../../../../src/broker/topics/cursors/group-cursor.js';
import { TEST_SEED } from '../../../seed.js';

function settledOf(cursor: GroupCursor): number[] {
  const settled: number[] = [];
  cursor.forEach((sequence, isSettled) => {
    if (isSettled) settled.push(sequence);
  });
  return settled;
}

test('group cursor: what is settled in another order than it was taken raises the floor when the gap closes', () => {
  const cursor = new GroupCursor(0, 10);
  for (const sequence of [10, 12, 15]) cursor.take(sequence);
  cursor.settle(12);
  assert.equal(cursor.floor, 10);
  assert.deepEqual(settledOf(cursor), [12]);
  cursor.settle(10);
  assert.equal(cursor.floor, 15);
  cursor.settle(15);
  assert.equal(cursor.floor, 16);
  assert.equal(cursor.length, 0);
});

test('group cursor: what an earlier process settled ahead of the floor is remembered until the session has passed it', () => {
  const cursor = new GroupCursor(0, 10);
  cursor.takeAhead(12, true);
  assert.equal(cursor.next, 10);
  assert.equal(cursor.floor, 10);
  cursor.take(10);
  cursor.settle(10);
  assert.ok(cursor.has(12), 'it would be delivered twice');
  cursor.take(11);
  cursor.settle(11);
  assert.equal(cursor.floor, 12);
  cursor.passTo(20);
  assert.equal(cursor.floor, 20);
  assert.equal(cursor.length, 0);
});

test('group cursor: a delivery of an earlier process that is completed before the session has pulled is not taken again', () => {
  const cursor = new GroupCursor(0, 10);
  cursor.takeAhead(10, false);
  cursor.takeAhead(11, false);
  cursor.settle(10);
  cursor.settle(11);
  assert.ok(cursor.has(10) && cursor.has(11));
  cursor.take(12);
  assert.equal(cursor.floor, 12);
});

test('group cursor: what was given back is next again, and what was settled beyond it stays settled', () => {
  const cursor = new GroupCursor(0, 1);
  cursor.isLive = true;
  for (const sequence of [1, 2, 3, 4]) cursor.take(sequence);
  cursor.settle(3);
  for (const sequence of [4, 3, 2]) cursor.giveBack(sequence);
  assert.equal(cursor.next, 2);
  assert.equal(cursor.isLive, false);
  assert.deepEqual(
    [2, 3, 4].map((sequence) => cursor.has(sequence)),
    [false, true, false],
  );
  assert.equal(cursor.floor, 1);
  cursor.settle(1);
  assert.equal(cursor.floor, 2);
});

test('group cursor: behind one message that is not settled any number is, and is remembered in little', () => {
  const cursor = new GroupCursor(0, 0);
  cursor.take(0);
  for (let sequence = 2; sequence < 100_000; sequence += 2) {
    cursor.take(sequence);
    if (sequence !== 50_000) cursor.settle(sequence);
  }
  assert.equal(cursor.floor, 0);
  assert.ok(cursor.length < 2048 && cursor.stretches.length <= 2);
  assert.ok(cursor.has(0) && cursor.has(50_000) && cursor.has(99_998));
  assert.equal(settledOf(cursor).length + cursor.stretches.reduce((sum, [, , count]) => sum + count, 0), 49_998);

  // As it is restored: from the floor, with the two that are not settled to be taken again.
  const restored = new GroupCursor(0, cursor.floor);
  for (const sequence of settledOf(cursor)) restored.takeAhead(sequence, true);
  restored.restoreStretches(cursor.stretches);
  restored.take(0);
  restored.passTo(2);
  assert.ok(restored.next > 49_000 && restored.next <= 50_000, 'what is settled is not read again');
  restored.passTo(50_000);
  restored.take(50_000);
  restored.settle(50_000);
  restored.settle(0);
  restored.passTo(100_000);
  assert.equal(restored.floor, 100_000);
  assert.equal(restored.stretches.length, 0);
});

test('group cursor: behaves as a plain list of what is taken, given back and settled, whatever the order (TEST_SEED)', () => {
  const seed = TEST_SEED;
  const random = new SeededRandom(seed);
  for (let life = 0; life < 20; life += 1) {
    const cursor = new GroupCursor(0, 0);
    const open = new Set<number>();
    const settled = new Set<number>();
    const back = new Set<number>();
    for (let step = 0; step < 6000; step += 1) {
      const at = [...open][random.below(open.size + 1)];
      if (random.below(2) === 0 || at === undefined) {
        // The next one that concerns the session, as the log has it: it may have been given back.
        const sequence = Math.min(...back, cursor.next + random.below(3));
        if (cursor.has(sequence)) cursor.passTo(sequence + 1);
        else {
          cursor.take(sequence);
          back.delete(sequence);
          open.add(sequence);
        }
      } else if (at % 97 !== 0) {
        open.delete(at);
        if (random.below(50) === 0) {
          cursor.giveBack(at);
          back.add(at);
        } else {
          cursor.settle(at);
          settled.add(at);
        }
      }
      if (step % 100 > 0) continue;
      const floor = Math.min(...open, ...back, cursor.next);
      assert.equal(cursor.floor, floor, `seed ${seed}`);
      for (const sequence of [...open, ...[...settled].filter((each) => each >= floor)])
        assert.ok(cursor.has(sequence), `seed ${seed}: ${sequence} would be sent twice`);
      for (const sequence of back) assert.ok(!cursor.has(sequence), `seed ${seed}: ${sequence} would be lost`);
    }
  }
});
