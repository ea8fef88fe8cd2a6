import assert from 'node:assert/strict';
import { test } from 'node:test';
import { QueueMember } from '../../../../src/broker/topics/shared/queue-member.js';
import { QueueMembers } from '../../../../src/broker/topics/shared/queue-members.js';

const KEY = 7;
const FRAME_BYTES = 1024;

/** Gives messages of one key to two clean members until the member of that key is full. */
function fillOne(isDurable: boolean) {
  const members = new QueueMembers('hash-topic', 1);
  members.all.push(new QueueMember(2, 0, 1, null, 1, 11, 10), new QueueMember(3, 1, 1, null, 1, 22, 10));
  members.age(1000, isDurable);
  const member = members.choose(KEY, undefined) ?? assert.fail();
  while (members.room > 0 && members.choose(KEY, undefined) === member) members.take(member, FRAME_BYTES);
  return { members, member };
}

test('hash strategies: the queue waits for a full clean member that acknowledges, and passes over a silent one', () => {
  const { members, member } = fillOne(false);
  assert.deepEqual([member.inHand * FRAME_BYTES, members.room], [8 * 1024 * 1024, 0]);
  member.onAcknowledged(1, 5000);
  members.age(9000, false);
  assert.equal(members.room, 0);
  members.age(10_000, false);
  assert.ok(members.room > 0);
  assert.notEqual(members.choose(KEY, undefined), member);
});

test('hash strategies: in a durable subscription a key moves after four windows', () => {
  const { members, member } = fillOne(true);
  assert.deepEqual([member.inHand, members.room], [40, 40]);
});
