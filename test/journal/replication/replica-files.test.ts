import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countAfter } from '../../../src/journal/replication/inventory.js';
import { REPLICA_LIMITS } from '../../../src/journal/replication/limits.js';
import { readReplicaFiles } from '../../../src/journal/replication/replica-files.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';

test('replica files: the entries of an unsealed segment are counted in steps, and each of them once', async () => {
  const store = openMemoryStore();
  const segment = store.create(1);
  // The first group ends exactly with a step, and compaction has left gaps in the second.
  const indexes = [1024, 3000].map((length, group) => Array.from({ length }, (_, at) => (group + 1) * (at + 1)));
  const entries = indexes.flatMap((ofGroup, group) => ofGroup.map((index) => ({ group, index, bytes: new Uint8Array(1) })));
  assert.equal(await new Promise((resolve) => segment.append(entries, resolve)), null);

  const steps = readReplicaFiles(store, openMemoryStore(), null, REPLICA_LIMITS);
  let stepCount = 0;
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) stepCount += 1;
  assert.equal(stepCount, 3);
  assert.deepEqual(
    [...step.value.copy.extentsOf(1).values()],
    [
      { last: 1024, count: 1024 },
      { last: 6000, count: 3000 },
    ],
  );
  assert.deepEqual([countAfter(segment, 0, 1000), countAfter(segment, 1, 5995), countAfter(segment, 1, 6000)], [24, 3, 0]);
});
