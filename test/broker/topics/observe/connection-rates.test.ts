import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConnectionRates } from '../../../../src/broker/topics/observe/connection-rates.js';
import { TRAFFIC, TRAFFIC_CELLS } from '../../../../src/transport/ports.js';

const CONNECTIONS = 3000;
const CELLS = [TRAFFIC.messagesIn, TRAFFIC.messagesOut, TRAFFIC.bytesIn, TRAFFIC.bytesOut];

/** Rates of so many connections, with a clock that ticks every 100 ms. */
function setUp(connections: number) {
  const traffic = new Float64Array(CONNECTIONS * TRAFFIC_CELLS);
  const passedOver: (readonly [connection: number, count: number])[] = [];
  const rates = new ConnectionRates({ traffic });
  rates.onPassedOver = (connection, count) => passedOver.push([connection, count]);
  for (let connection = 0; connection < connections; connection += 1) rates.begin(connection, 0);
  let nowMs = 0;
  return {
    ...{ traffic, passedOver, rates },
    count: (connection: number, cell: number, amount: number) => {
      traffic[connection * TRAFFIC_CELLS + cell] += amount;
    },
    pass: (ms: number) => {
      for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 100) rates.onTick(nowMs + 100);
    },
    now: () => nowMs,
    of: (connection: number) => CELLS.map((cell) => Math.round(rates.of(connection, cell))),
  };
}

test('connection rates: messages and bytes of the last seconds, and nothing once they are over', () => {
  const { count, pass, of } = setUp(CONNECTIONS);
  for (const connection of [0, CONNECTIONS - 1]) {
    for (const [at, cell] of CELLS.entries()) count(connection, cell, 2000 * (at + 1));
  }
  pass(2300);
  for (const connection of [0, CONNECTIONS - 1]) {
    const found = of(connection);
    assert.ok(found[0] > 850 && found[0] <= 1000, `${found[0]}`);
    for (const at of [1, 2, 3]) assert.ok(Math.abs(found[at] - found[0] * (at + 1)) <= at + 1, `${found}`);
  }
  assert.deepEqual(of(1), [0, 0, 0, 0]);
  pass(2300);
  assert.deepEqual(of(0), [0, 0, 0, 0]);
  count(0, TRAFFIC.bytesIn, 4000);
  pass(2300);
  assert.ok(of(0)[2] > 1500);
});

test('connection rates: a number that is given to another connection has nothing of the one before', () => {
  const { count, pass, of, traffic, rates, now } = setUp(1);
  count(0, TRAFFIC.messagesIn, 5000);
  count(0, TRAFFIC.bytesIn, 50_000);
  pass(2500);
  assert.ok(of(0)[0] > 0);
  traffic.fill(0);
  rates.begin(0, now());
  assert.deepEqual(of(0), [0, 0, 0, 0]);
  count(0, TRAFFIC.bytesIn, 2000);
  pass(2500);
  assert.equal(of(0)[0], 0);
  assert.ok(of(0)[2] > 0 && of(0)[2] <= 1000);
});

test('connection rates: what a connection was passed over with is told once, at the next look or when somebody asks', () => {
  const { count, pass, passedOver, rates } = setUp(2);
  count(1, TRAFFIC.dropped, 3);
  pass(5000);
  assert.deepEqual(passedOver, [[1, 3]]);
  count(1, TRAFFIC.dropped, 2);
  rates.settle(1);
  rates.settle(1);
  pass(5000);
  assert.deepEqual(passedOver, [
    [1, 3],
    [1, 2],
  ]);
});
