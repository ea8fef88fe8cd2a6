import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BLOCK_STREAMS_FROM } from '../../src/base/stream-ids.js';
import { groupOf, MEMORY_STREAMS_FROM, shapeOfLanes } from '../../src/journal/placement.js';

const SHAPE = shapeOfLanes(128, 3);

test('placement: the log groups of partitions are part of the stored format', () => {
  const groupsOf = (stream: number): number[] => [0, 1, 7, 8, 1024].map((partition) => groupOf(stream, partition, SHAPE));
  assert.deepEqual(groupsOf(1), [49, 50, 56, 57, 49]);
  assert.deepEqual(groupsOf(BLOCK_STREAMS_FROM + 1), [49, 49, 49, 50, 49]);
  assert.deepEqual(groupsOf(0x3fff_ffff), [79, 80, 86, 87, 79]);
  assert.deepEqual(
    groupsOf(MEMORY_STREAMS_FROM + 1),
    [49, 50, 56, 57, 49].map((group) => 0x4000 + group),
  );
});
