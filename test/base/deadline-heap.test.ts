import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { DeadlineHeap } from '../../src/base/deadline-heap.js';
import { randomRuns } from '../seed.js';

/** A value, and its deadline from now on; null: none. */
const CHANGES = fc.array(fc.tuple(fc.nat(60), fc.option(fc.nat(1000))), { maxLength: 300, size: 'max' });

test('deadline heap: everything comes up once, at the last time that it was given, in order and not before', async () => {
  await fc.assert(
    fc.property(CHANGES, fc.nat(1000), (changes, now) => {
      const heap = new DeadlineHeap<number>();
      const model = new Map<number, number>();
      for (const [value, dueMs] of changes)
        for (const each of [heap, model]) {
          if (dueMs === null) each.delete(value);
          else each.set(value, dueMs);
        }
      assert.equal(heap.length, model.size);
      const seen: [number, number][] = [];
      const sorted = [...model.values()].sort((a, b) => a - b);
      for (const until of [now, 1000]) {
        heap.advance(until, (value, dueMs) => seen.push([value, dueMs]));
        assert.deepEqual(
          seen.map(([, dueMs]) => dueMs),
          sorted.filter((dueMs) => dueMs <= until),
        );
      }
      assert.deepEqual(new Map(seen), model);
      assert.equal(heap.length, 0);
    }),
    randomRuns(),
  );
});
