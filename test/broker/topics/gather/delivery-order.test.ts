import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../../src/base/random.js';
import { DeliveryOrder } from '../../../../src/broker/topics/gather/delivery-order.js';
import {
  PUSH_FRONT,
  RUN_OFFSET,
  RUN_ORDER,
  RUN_PUBLISHER,
  RUN_WORDS,
  RunRows,
  setLong,
} from '../../../../src/broker/topics/messages/run-rows.js';

interface Run {
  readonly connection: number;
  readonly topic: number;
  readonly stamp: number;
}

/** Returns the runs as they are delivered. Each has a frame of QoS 0 whose topic is one byte. */
function order(runs: readonly Run[], isReady = (_run: Run) => true): Run[] {
  const rows = new RunRows(runs.length);
  rows.bytes = Uint8Array.from(runs.flatMap(({ topic }) => [0x30, 3, 0, 1, 65 + topic]));
  for (const [row, { connection, stamp }] of runs.entries()) {
    const at = row * RUN_WORDS;
    rows.words[at + RUN_OFFSET] = 5 * row;
    rows.words[at + RUN_PUBLISHER] = connection >> 1;
    rows.words[at + PUSH_FRONT] = connection & 1;
    setLong(rows.words, at + RUN_ORDER, stamp);
  }
  const ordering = new DeliveryOrder();
  const count = ordering.choose({ ...rows, frameWords: new DataView(rows.bytes.buffer), size: runs.length }, (at) =>
    isReady(runs[at / RUN_WORDS]),
  );
  return Array.from(ordering.chosen.subarray(0, count), (row) => runs[row]);
}

const run = (connection: number, topic: number, stamp: number): Run => ({ connection, topic, stamp });
const stampsOf = (runs: readonly Run[]): number[] => runs.map(({ stamp }) => stamp);

test('a run pulls the earlier runs of its connection forward, and other runs keep their places', () => {
  assert.deepEqual(stampsOf(order([run(0, 0, 9), run(1, 1, 3), run(2, 2, 1), run(1, 3, 2)])), [9, 2, 3, 1]);
});

test('a run that is pulled forward stays behind the runs that its log has before it', () => {
  assert.deepEqual(stampsOf(order([run(0, 0, 2), run(1, 1, 7), run(0, 1, 1)])), [7, 1, 2]);
});

test('where two logs took two connections in opposite orders, each connection keeps its own', () => {
  assert.deepEqual(stampsOf(order([run(0, 1, 2), run(1, 0, 4), run(0, 0, 1), run(1, 1, 3)])), [3, 4, 1, 2]);
});

test('a run without a stamp follows all that came from its connection before it', () => {
  assert.deepEqual(stampsOf(order([run(0, 0, 2), run(0, 1, 1), run(0, 2, 0), run(0, 3, 3)])), [1, 2, 0, 3]);
});

test('a run that is not ready holds up all that came after it', () => {
  const runs = [run(0, 0, 1), run(1, 1, 5), run(2, 2, 2), run(1, 3, 4)];
  assert.deepEqual(stampsOf(order(runs, ({ stamp }) => stamp !== 5)), [1, 4]);
});

test('random commits of three lanes reach a subscriber once, in the order of each connection', () => {
  const seed = Number(process.env.SEED ?? Date.now() % 1_000_000);
  const random = new SeededRandom(seed);
  for (let round = 0; round < 200; round += 1) {
    const published = Array.from({ length: 1 + random.below(600) }, (_, at) => run(random.below(7), random.below(12), at + 1));
    // A lane takes the runs of each front in their order, and the fronts in any.
    const lines = [...Map.groupBy(published, ({ connection, topic }) => (topic % 3) * 2 + (connection & 1)).values()];
    const pushed: Run[] = [];
    while (pushed.length < published.length) pushed.push(...lines[random.below(lines.length)].splice(0, 1 + random.below(20)));
    const byConnection = (runs: readonly Run[]) => Map.groupBy(runs, ({ connection }) => connection);
    assert.deepEqual(byConnection(order(pushed)), byConnection(published), `SEED=${seed}`);
  }
});
