import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { MEMBERS_MAX } from '../../../../src/protocols/kafka/groups/consumer-group.js';
import { SESSION_MS } from '../../../../src/protocols/kafka/groups/consumer-member.js';
import { GROUP_PARTITIONS_MAX } from '../../../../src/protocols/kafka/groups/subscriptions.js';
import { ConsumerRig, numbersIn, partitions } from './consumer-rig.js';

/** Two members, each with half of the partitions. */
function pair(): ConsumerRig {
  const rig = new ConsumerRig();
  rig.join('a');
  rig.join('b');
  rig.heartbeat('a', rig.epochOf('a'));
  rig.heartbeat('a', rig.epochOf('a'), { owned: partitions(0, 1) });
  rig.heartbeat('b', rig.epochOf('b'));
  assert.equal(rig.group.state, 'Stable');
  return rig;
}

test('kafka consumer group: a partition goes to a new member when the old one has confirmed that it gave it up', () => {
  const rig = new ConsumerRig();
  const first = rig.join('a');
  assert.deepEqual([first.memberEpoch, numbersIn(first)], [1, [0, 1, 2, 3]]);
  const second = rig.join('b');
  assert.deepEqual([second.memberEpoch, numbersIn(second)], [2, []]);
  const told = rig.heartbeat('a', 1);
  assert.deepEqual([told.memberEpoch, numbersIn(told)], [1, [0, 1]]);
  assert.equal(rig.group.state, 'Reconciling');
  assert.equal(numbersIn(rig.heartbeat('b', 2)), null);
  assert.equal(rig.heartbeat('a', 1, { owned: partitions(0, 1, 2, 3) }).memberEpoch, 1, 'it still has them');
  assert.equal(numbersIn(rig.heartbeat('b', 2)), null);
  const done = rig.heartbeat('a', 1, { owned: partitions(0, 1) });
  assert.deepEqual([done.memberEpoch, numbersIn(done)], [2, null]);
  assert.deepEqual(numbersIn(rig.heartbeat('b', 2)), [2, 3]);
  assert.equal(rig.group.state, 'Stable');
  assert.equal(numbersIn(rig.heartbeat('b', 2)), null, 'it knows');
});

test('kafka consumer group: what a member had goes to the others when it leaves, and when nothing is heard of it', () => {
  const rig = pair();
  assert.equal(rig.heartbeat('b', -1).memberEpoch, -1);
  assert.deepEqual(numbersIn(rig.heartbeat('a', rig.epochOf('a'))), [0, 1, 2, 3]);
  assert.equal(rig.heartbeat('b', 2).errorCode, 25);
  const silent = pair();
  silent.pass(SESSION_MS - 1);
  silent.heartbeat('a', silent.epochOf('a'));
  silent.pass(1);
  assert.deepEqual([...silent.group.members.keys()], ['a']);
  assert.deepEqual(numbersIn(silent.heartbeat('a', silent.epochOf('a'))), [0, 1, 2, 3]);
  silent.pass(SESSION_MS);
  assert.equal(silent.group.state, 'Empty');
});

test('kafka consumer group: who does not give up in time what it was told to is out', () => {
  const rig = new ConsumerRig();
  rig.join('a', { rebalanceTimeoutMs: 10_000 });
  rig.join('b');
  for (let ms = 0; ms < 10_000; ms += 2000) {
    assert.equal(rig.heartbeat('a', 1).errorCode, 0);
    rig.pass(2000);
  }
  assert.equal(rig.heartbeat('a', 1).errorCode, 25);
  assert.deepEqual(numbersIn(rig.heartbeat('b', 2)), [0, 1, 2, 3]);
});

test('kafka consumer group: an answer that was lost is given again, any other epoch is refused', () => {
  const rig = pair();
  const epoch = rig.epochOf('a');
  assert.equal(rig.heartbeat('a', epoch + 1).errorCode, 110);
  assert.equal(rig.heartbeat('a', epoch - 1).errorCode, 110, 'it does not say what it has');
  assert.equal(rig.heartbeat('a', epoch - 1, { owned: partitions(0, 3) }).errorCode, 110, 'it has what is not its own');
  const again = rig.heartbeat('a', epoch - 1, { owned: partitions(0) });
  assert.deepEqual([again.errorCode, again.memberEpoch, numbersIn(again)], [0, epoch, [0, 1]]);
  assert.deepEqual(numbersIn(rig.join('a')), [0, 1], 'who gave up everything may join again');
  assert.deepEqual([rig.group.faultOf('a', epoch), rig.group.faultOf('a', epoch - 1), rig.group.faultOf('c', epoch)], [0, 113, 25]);
});

test('kafka consumer group: topics may appear, grow and vanish, and members may subscribe to others', () => {
  const rig = new ConsumerRig();
  assert.deepEqual(numbersIn(rig.join('a', { topicNames: ['later'] })), []);
  rig.topics.set('later', 2);
  assert.deepEqual(numbersIn(rig.heartbeat('a', 1)), [0, 1]);
  rig.topics.set('later', 3);
  rig.pass(100);
  assert.deepEqual(numbersIn(rig.heartbeat('a', rig.epochOf('a'))), [0, 1, 2]);
  rig.topics.set('unwanted', 1);
  assert.equal(numbersIn(rig.heartbeat('a', rig.epochOf('a'))), null);
  rig.topics.set('later', 0);
  assert.deepEqual(numbersIn(rig.heartbeat('a', rig.epochOf('a'))), []);
  const other = rig.heartbeat('a', rig.epochOf('a'), { topicNames: [], matched: ['t'], owned: new Set() });
  assert.deepEqual(numbersIn(other), [0, 1, 2, 3], 'by a pattern');
});

test('kafka consumer group: a static member may be away for a session without losing anything', () => {
  const rig = new ConsumerRig();
  const joined = rig.join('a', { instanceId: 'i' });
  assert.deepEqual(numbersIn(joined), [0, 1, 2, 3]);
  assert.equal(rig.join('b', { instanceId: 'i' }).errorCode, 111, 'it is in use');
  assert.equal(rig.heartbeat('b', 1, { instanceId: 'i' }).errorCode, 82);
  assert.equal(rig.heartbeat('a', 1, { instanceId: 'j' }).errorCode, 25);
  assert.equal(rig.heartbeat('a', -2, { instanceId: 'i' }).memberEpoch, -2);
  rig.pass(SESSION_MS - 1);
  const back = rig.join('b', { instanceId: 'i' });
  assert.deepEqual([back.memberEpoch, numbersIn(back)], [1, [0, 1, 2, 3]]);
  rig.heartbeat('b', -2, { instanceId: 'i' });
  rig.pass(SESSION_MS);
  assert.equal(rig.group.state, 'Empty');
});

test('kafka consumer group: it is full at some point, and members of before may stay', () => {
  const rig = new ConsumerRig();
  for (let member = 0; member < MEMBERS_MAX; member += 1) rig.join(`m${member}`);
  assert.equal(rig.join('one more').errorCode, 81);
  assert.equal(rig.join('m0').errorCode, 0);
});

test('kafka consumer group: a member whose topics take the group above its limit of partitions is refused, and the others go on', () => {
  const rig = new ConsumerRig();
  rig.topics.set('wide', GROUP_PARTITIONS_MAX - 3);
  rig.topics.set('growing', 1);
  rig.join('a');
  assert.equal(rig.join('b', { topicNames: ['wide'] }).errorCode, ERROR.groupMaxSizeReached);
  assert.equal(rig.join('c', { topicNames: ['growing'] }).errorCode, ERROR.none);
  rig.topics.set('growing', GROUP_PARTITIONS_MAX);
  assert.equal(rig.heartbeat('c', rig.epochOf('c')).errorCode, ERROR.groupMaxSizeReached);
  assert.deepEqual([...rig.group.members.keys()], ['a']);
  assert.deepEqual(rig.group.members.get('a')?.assigned, partitions(0, 1, 2, 3));
  rig.heartbeat('a', -1);
  assert.equal(rig.join('b', { topicNames: ['wide'] }).assignment?.size, GROUP_PARTITIONS_MAX - 3);
});
