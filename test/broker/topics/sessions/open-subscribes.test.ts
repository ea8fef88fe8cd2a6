import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpenSubscribes } from '../../../../src/broker/topics/sessions/open-subscribes.js';

/** @returns for each answer to the SUBSCRIBEs of one filter, whether the filter is given up. */
function answer(isNew: boolean, ...areGranted: boolean[]): boolean[] {
  const open = new OpenSubscribes();
  for (const _ of areGranted) open.begin('a/+');
  if (isNew) open.noteNew('a/+');
  const givenUp = areGranted.map((isGranted) => open.end('a/+', isGranted));
  assert.ok(open.isEmpty);
  return givenUp;
}

test('open subscribes: a refused SUBSCRIBE does not take away a filter that another one is granted', () => {
  assert.deepEqual(answer(true, false, true), [false, false]);
  assert.deepEqual(answer(true, true, false), [false, false]);
});

test('open subscribes: a new filter goes with the last refusal, and one that the session had before stays', () => {
  assert.deepEqual(answer(true, false), [true]);
  assert.deepEqual(answer(true, false, false), [false, true]);
  assert.deepEqual(answer(false, false), [false]);
});
