import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WriteOrder } from '../../../../src/broker/topics/retained/write-order.js';
import { NO_NODE } from '../../../../src/broker/topics/routes/level-tree.js';

test('write order: an earlier write of another way is overtaken, however many messages were stored since', () => {
  const order = new WriteOrder();
  order.noteStored(1, -1, 500);
  order.noteDeleted('gone', -1, 500);
  for (let node = 2; node < 100_000; node += 1) order.noteStored(node, 3, 600);
  for (const [topic, node] of [['kept', 1] as const, ['gone', NO_NODE] as const]) {
    assert.equal(order.isOvertaken(topic, node, 3, 499), true);
    assert.equal(order.isOvertaken(topic, node, 3, 501), false);
    assert.equal(order.isOvertaken(topic, node, -1, 499), false, 'one way keeps its own order');
  }
  assert.equal(order.isOvertaken('new', NO_NODE, 3, 1), false);
});

function remembered(deletions: number, everyUs: number): number {
  const order = new WriteOrder();
  const topics = Array.from({ length: deletions }, (_, number) => `devices/${number}/state`);
  for (const [number, topic] of topics.entries()) order.noteDeleted(topic, -1, 1e15 + number * everyUs);
  return topics.filter((topic) => order.isOvertaken(topic, NO_NODE, 3, 1)).length;
}

test('write order: steady deletions are remembered for five to ten minutes', () => {
  const perMinute = 300;
  for (const minutes of [20, 33, 47, 60]) {
    const keptMinutes = remembered(minutes * perMinute, 60_000_000 / perMinute) / perMinute;
    assert.ok(keptMinutes >= 5 && keptMinutes <= 10.1, `${keptMinutes} minutes are kept after ${minutes}`);
  }
});

test('write order: rare deletions are remembered for longer, and a burst up to a limit', () => {
  assert.equal(remembered(500, 3_600_000_000), 500);
  const ofBurst = remembered(100_000, 1);
  assert.ok(ofBurst > 10_000 && ofBurst < 30_000, `${ofBurst} are kept`);
});
