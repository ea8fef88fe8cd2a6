import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countKeptFrom, countLost, lastOf, mergeKept, Remains } from '../../../src/journal/index/remains.js';

function rowOf(kept: readonly number[], lost: readonly number[], before?: Uint8Array, floor = 0): Uint8Array {
  const remains = new Remains();
  for (const sequence of [...kept, ...lost].sort((a, b) => a - b)) remains.add(sequence, kept.includes(sequence));
  if (before !== undefined) remains.addRow(before, floor, () => true);
  const row = remains.encode();
  assert.ok(row !== null);
  return row;
}

test('remains: losses are counted exactly from any position, and kept sequences merge with those of the log', () => {
  const lost = [3, 4, 5, 9, 2 ** 40];
  const row = rowOf([6, 20, 30], lost);
  for (let from = 0; from < 12; from += 1) assert.equal(countLost(row, from, 2 ** 41), lost.filter((one) => one >= from).length);
  assert.equal(countLost(row, 4, 9), 2);
  assert.equal(countKeptFrom(row, 7), 2);
  const into = Float64Array.of(10, 20, 25, 40);
  assert.equal(mergeKept(row, 7, into, 4), 4);
  assert.deepEqual([...into], [10, 20, 25, 30]);
});

test('remains: a segment that is retired twice counts once, and what all readers have passed goes', () => {
  const once = rowOf([6, 20], [3, 4, 9]);
  assert.deepEqual(rowOf([6, 20], [3, 4, 9], once), once);
  assert.deepEqual(rowOf([], [], once, 7), rowOf([20], [9]));
  const remains = new Remains();
  remains.addRow(once, 7, () => false);
  assert.deepEqual(remains.encode(), rowOf([], [9, 20]));
});

test('remains: many separate losses take little room, and keep their total', () => {
  const remains = new Remains();
  for (let at = 0; at < 100_000; at += 1) remains.add(10 + at * 3, false);
  const row = remains.encode();
  assert.ok(row !== null && row.length < 5000);
  assert.equal(countLost(row, 0, 1e9), 100_000);
  assert.ok(Math.abs(countLost(row, 150_010, 1e9) - 50_000) < 10);
  assert.equal(countLost(row, 300_008, 1e9), 0);
});

test('remains: the last sequence is that of a merged loss which encloses a later one', () => {
  const first = new Remains();
  for (let at = 0; at < 2000; at += 1) first.add(10 + at * 3, false);
  const end = 10 + 1999 * 3;
  const stored = first.encode() ?? assert.fail();
  const second = new Remains();
  second.addRow(rowOf([end - 1], [], stored), 0, () => false);
  assert.equal(lastOf(second.encode() ?? assert.fail()), end);
});
