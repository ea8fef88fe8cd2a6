import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shapeOfLanes } from '../../../../src/journal/placement.js';
import {
  evenPartitions,
  fittingBytes,
  imbalanceOf,
  partitionsByWriter,
  type Writers,
} from '../../../../src/runtime/core/data-directory/stream-fit.js';

const MIB = 2 ** 20;

function writersOf(shards: number, groups = 128): Writers {
  return { shape: shapeOfLanes(groups, shards), count: shards };
}

test('stream fit: the default stream gives each of up to 79 shards the same number of partitions', () => {
  const partitionsFor = (shards: number): number => evenPartitions(1, 16, writersOf(shards));
  assert.deepEqual([1, 2, 3, 4, 8, 15, 63].map(partitionsFor), [16, 16, 18, 16, 16, 30, 63]);
  for (let shards = 1; shards <= 79; shards += 1) {
    const partitions = partitionsFor(shards);
    assert.deepEqual(partitionsByWriter(1, partitions, writersOf(shards)), new Array(shards).fill(partitions / shards), String(shards));
  }
});

test('stream fit: where no number is even, the busiest shard has less than 1.6 times the average', () => {
  for (const [stream, writers] of [
    [2, writersOf(63)],
    [1, writersOf(100)],
    [1, writersOf(256)],
    [1, writersOf(3, 4)],
  ] as const) {
    const partitions = evenPartitions(stream, 16, writers);
    assert.ok(imbalanceOf(stream, partitions, writers) < 1.6);
  }
});

test('stream fit: the size limit leaves room for a segment of each lane, and is never 0, which would mean no limit', () => {
  const limitOn = (diskMib: number): number =>
    fittingBytes(18, { diskBytes: diskMib * MIB, lanes: 3, segmentBytes: 128 * MIB, freeBytesMin: 64 * MIB }) / MIB;
  assert.deepEqual([0, 400, 700, 10_240].map(limitOn), [1, 2, 7, 272]);
});
