import assert from 'node:assert/strict';
import { test } from 'node:test';
import { QueueMember } from '../../../../src/broker/topics/shared/queue-member.js';

function memberWith(window: number): QueueMember {
  return new QueueMember(2, 0, 1, null, 1, 0, window);
}

test('the limit of a member grows with its acknowledgements up to its window, and falls back when they stop', () => {
  const member = memberWith(1000);
  assert.equal(member.limit, 256);
  member.onAcknowledged(200, 1000);
  assert.equal(member.limit, 456);
  member.onAcknowledged(600, 1250);
  assert.equal(member.limit, 1000);
  member.age(1500);
  assert.equal(member.limit, 856);
  member.age(1750);
  assert.equal(member.limit, 256);
});

test('a fast member holds 2 MiB of large messages beyond the base window, and gets its whole window for small ones again', () => {
  const member = memberWith(8192);
  member.onAcknowledged(100_000, 1000);
  while (member.inHand < member.limit) member.onDelivered(512 * 1024);
  assert.equal(member.inHand, 260);
  member.inHand = 0;
  while (member.inHand < member.limit) member.onDelivered(100);
  assert.equal(member.inHand, 8192);
});
