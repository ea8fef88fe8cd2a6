import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InitOrder } from '../../../src/protocols/kafka/transactions/init-order.js';

test('init order: a request that its retry has overtaken is refused, and other ids and later requests are not', () => {
  const order = new InitOrder();
  assert.ok(order.admit('a', 4000, 5000));
  assert.ok(!order.admit('a', 3500, 5010));
  assert.ok(order.admit('b', 3500, 5010));
  assert.ok(order.admit('a', 4000, 5020));
});

test('init order: a node whose clock is an hour ahead holds up the next producer for half a minute only', () => {
  const order = new InitOrder();
  assert.ok(order.admit('a', 3_600_000, 0));
  assert.ok(!order.admit('a', 29_000, 29_000));
  assert.ok(order.admit('a', 30_000, 30_000));
});
