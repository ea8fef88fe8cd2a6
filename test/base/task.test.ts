import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachClientIn, finishNow, PASS_STEP, siftInSteps } from '../../src/base/task.js';

test('task: a pass over clients skips those that have left, and those that came after it began', () => {
  const clients = new Map(Array.from({ length: PASS_STEP + 3 }, (_, id) => [id, `first ${id}`]));
  const visited: string[] = [];
  const pass = eachClientIn(clients, (client) => visited.push(client));
  pass.next();
  assert.equal(visited.length, PASS_STEP);
  clients.delete(PASS_STEP);
  clients.set(PASS_STEP + 1, 'a new client with a reused id').set(PASS_STEP + 3, 'a new client');
  finishNow(pass);
  assert.deepEqual(visited.slice(PASS_STEP), [`first ${PASS_STEP + 2}`]);
});

test('task: a sifting pass pauses often only where its items need work', () => {
  const pausesOf = (needsWork: boolean): number => [...siftInSteps(new Array(8192).keys(), 16, () => needsWork)].length;
  assert.deepEqual([pausesOf(true), pausesOf(false)], [512, 2]);
});
