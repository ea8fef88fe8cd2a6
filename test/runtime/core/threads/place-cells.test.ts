import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hashOfText } from '../../../../src/base/fnv.js';
import { PlaceCells } from '../../../../src/runtime/core/threads/place-cells.js';

function threeShards(): PlaceCells[] {
  const memory = PlaceCells.createMemory();
  return [0, 1, 2].map((shard) => new PlaceCells(memory, shard));
}

test('place cells: the other shards find a session, and a shard that has lost it does not erase its new place', () => {
  const shards = threeShards();
  const places = (): number[] => shards.map((cells) => cells.otherShardOf('meter'));
  shards[0].note('meter', 1);
  assert.deepEqual(places(), [-1, 0, 0]);
  shards[2].note('meter', 1);
  shards[0].forget('meter');
  assert.deepEqual(places(), [2, 2, -1]);
  shards[2].forget('meter');
  assert.deepEqual(places(), [-1, -1, -1]);
});

test('place cells: a small session takes the cell of a small one, but not that of a large one', () => {
  const [first, second, asker] = threeShards();
  let number = 0;
  while (((hashOfText(`meter-${number}`) ^ hashOfText('gateway')) & 0xffff) !== 0) number += 1;
  const placesAfter = (subscriptions: number): number[] => {
    first.note('gateway', subscriptions);
    second.note(`meter-${number}`, 1);
    return [asker.otherShardOf('gateway'), asker.otherShardOf(`meter-${number}`)];
  };
  assert.deepEqual(
    [placesAfter(1), placesAfter(1000)],
    [
      [-1, 1],
      [0, -1],
    ],
  );
});
