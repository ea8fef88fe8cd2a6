import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Given } from '../../../../src/broker/topics/shared/given.js';
import { IdlePart } from '../../../../src/broker/topics/shared/idle-part.js';
import type { SharedQueueHost } from '../../../../src/broker/topics/shared/ports.js';
import { QueueMember } from '../../../../src/broker/topics/shared/queue-member.js';
import { SharedQueue } from '../../../../src/broker/topics/shared/shared-queue.js';
import type { RecordBatch } from '../../../../src/journal/ports.js';
import { FakeGroupLog } from './fake-group-log.js';

const FILTER = 'jobs/#';

/** A queue with ten records of 100 bytes, a limit of 400 bytes, and one member that has room for all of them. */
function openQueue() {
  const log = new FakeGroupLog(0, FILTER);
  log.sampleRecords = (sequences, from, to, _bytesMax, visit) => {
    for (let at = from; at < to; at += 1) visit(sequences[at], 0, { keyLength: 0, valueLength: 100 } as RecordBatch);
  };
  const dropped: [count: number, why: string][] = [];
  const host: Partial<SharedQueueHost> = {
    nowMs: () => 1000,
    makeFrame: () => 1,
    frame: new Uint8Array(4),
    frameOffset: 0,
    frameLength: 4,
    onDropped: (count, why) => dropped.push([count, why]),
  };
  const policy = {
    strategy: 'round-robin',
    isDurable: true,
    keepMs: 1e9,
    messagesMax: 1e9,
    bytesMax: 400,
    activeMessagesMax: 1e9,
    activeBytesMax: 400,
  } as const;
  const desk = { host: host as SharedQueueHost, takeGiven: () => new Given(), give: () => {}, noteDirty: () => {} };
  const queue = new SharedQueue(`$share/workers/${FILTER}`, FILTER, policy, 1, desk);
  queue.parts.set(IdlePart.create(log, 1, queue.key, FILTER));
  const member = new QueueMember(2, 0, 1, null, 1, 0, 100);
  queue.members.all.push(member);
  for (let record = 0; record < 10; record += 1) log.append(record);
  return { queue, member, dropped, sequences: log.commit() };
}

test('shared queue: records that a member takes at once do not count against the byte limit', () => {
  const { queue, member, dropped } = openQueue();
  queue.onTick(1000);
  queue.give();
  assert.deepEqual(dropped, []);
  assert.equal(member.inHand, 10);
});

test('shared queue: records that the free member has refused count against the byte limit', () => {
  const { queue, member, dropped, sequences } = openQueue();
  // This member is away, so the refused records wait for it.
  queue.members.all.push(new QueueMember(3, 0, 2, null, 1, 0, 0));
  queue.give();
  for (const sequence of sequences) queue.refuse(member, 0, sequence);
  member.inHand = 0;
  queue.onTick(1000);
  assert.deepEqual(dropped, [[6, 'full']]);
  assert.equal(queue.view().waiting, 4);
});
