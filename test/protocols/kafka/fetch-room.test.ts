import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FetchRoom } from '../../../src/protocols/kafka/fetch-room.js';

test('fetch room: Fetches that are read at the same time get less, and those that were answered or wait for records do not count', () => {
  const room = new FetchRoom();
  assert.equal(room.bytesMax(120), 30);
  const [answerFirst, answerSecond] = [room.enter(), room.enter()];
  assert.equal(room.bytesMax(120), 20);
  room.onTick();
  answerFirst();
  assert.equal(room.bytesMax(120), 24);
  room.onTick();
  assert.equal(room.bytesMax(120), 30);
  answerSecond();
  assert.equal(room.bytesMax(120), 30);
});
