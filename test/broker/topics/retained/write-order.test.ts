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
