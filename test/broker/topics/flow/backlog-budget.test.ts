import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BacklogBudget, NEVER_ACKNOWLEDGED } from '../../../../src/broker/topics/flow/backlog-budget.js';
import { MessageQueue } from '../../../../src/broker/topics/messages/message-queue.js';
import type { Delivery } from '../../../../src/broker/topics/messages/stored-run.js';
import { AWAITS_PUBACK, AWAITS_PUBCOMP, Outbound } from '../../../../src/broker/topics/sessions/outbound.js';
import { frame, u16 } from '../../../transport/mqtt-bytes.js';

const FRAME = frame(0x32, u16(1), Buffer.from('t'), u16(1), Buffer.alloc(10_000));

function deliveryOf(count: number): Delivery {
  const bytes = Buffer.concat(new Array<Buffer>(count).fill(FRAME));
  const run = { bytes, count, version: 4, receivedAtMs: 0, expiresAtMs: 0, expiryOffset: -1 } as const;
  return { run, qos: 1, retain: 0, identifiers: null, log: { group: 0, sequences: new Float64Array(count) } };
}

test('backlog budget: a run that many queues hold counts once, and every way out of a queue gives its memory back', () => {
  const budget = new BacklogBudget();
  const delivery = deliveryOf(3);
  const queues = Array.from({ length: 4 }, () => new MessageQueue(100, 2 ** 20));
  for (const queue of queues) {
    queue.append(delivery);
    queue.chargeTo(budget);
    queue.admit(delivery);
  }
  assert.ok(budget.usedBytes > 3 * FRAME.length && budget.usedBytes < 4 * FRAME.length);
  for (let i = 0; i < 6; i += 1) queues[0].take(1, FRAME.length);
  queues[1].drop((_delivery, _offset, index) => index === 1);
  queues[1].drop(() => true);
  queues[2].dropLogged(
    () => true,
    () => {},
  );
  assert.ok(budget.usedBytes > 3 * FRAME.length);
  queues[3].chargeTo(null);
  assert.equal(budget.usedBytes, 0);
});

test('backlog budget: messages in flight count until they are acknowledged, taken back, or their session leaves', () => {
  const budget = new BacklogBudget();
  const outbound = new Outbound(100, true);
  outbound.chargeTo(budget);
  const send = (qos: 1 | 2): number => {
    const first = outbound.open(outbound.room(1), qos);
    outbound.keepRun(first, deliveryOf(1), 0, 1);
    assert.ok(budget.usedBytes > FRAME.length);
    return first;
  };
  outbound.finish(send(1), 1, AWAITS_PUBACK);
  const packetId = send(2);
  outbound.receive(packetId);
  outbound.finish(packetId, 1, AWAITS_PUBCOMP);
  send(1);
  outbound.takeBack(
    () => true,
    () => {},
  );
  assert.equal(budget.usedBytes, 0);
  send(1);
  outbound.chargeTo(null);
  assert.equal(budget.usedBytes, 0);
});

test('backlog budget: when memory is short a silent client has a small window, and gets its whole one by acknowledging', () => {
  const budget = new BacklogBudget();
  budget.bytesMax = 1_000_000;
  const outbound = new Outbound(1000, false);
  outbound.chargeTo(budget);
  assert.equal(outbound.windowLeft, 1000);
  budget.usedBytes += 800_000;
  assert.equal(outbound.windowLeft, 16);
  outbound.finish(outbound.open(outbound.room(1), 1), 1, AWAITS_PUBACK);
  assert.equal(outbound.windowLeft, 1000);
  assert.deepEqual([budget.drops(outbound.memory.acknowledgedAtTick), budget.drops(NEVER_ACKNOWLEDGED)], [false, true]);
  budget.tick += 100;
  assert.equal(outbound.windowLeft, 16);
});
