import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SYSTEM_LOOP } from '../../../src/base/event-loop.js';
import { Applier } from '../../../src/journal/replication/applier.js';
import { LaneCopy } from '../../../src/journal/replication/lane-copy.js';
import { REPLICA_LIMITS } from '../../../src/journal/replication/limits.js';
import { NO_MARK } from '../../../src/journal/replication/log-record.js';
import type { Operation } from '../../../src/journal/replication/operation.js';
import { splitOperation } from '../../../src/journal/replication/split-row.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { eventually } from '../../resilience/deadline.js';
import { applyTo, entryOf } from './stores.js';

const append = (segment: number, index: number): Operation => ({ kind: 'append', segment, entries: [entryOf(0, index, 6000)] });

/** Queues the operations for a store that has room for one append, and has one in segment 1. */
async function applyOnFullDisk(operations: readonly Operation[]) {
  const copy = new LaneCopy(openMemoryStore(new MemoryDisk(10_000)));
  for (const operation of [{ kind: 'create', segment: 1 }, append(1, 1), { kind: 'create', segment: 2 }] as const)
    await applyTo(copy, operation);
  const applier = new Applier({ apply: (operation, _members, done) => copy.apply(operation, done) }, REPLICA_LIMITS, SYSTEM_LOOP, {
    check: () => {},
    onApplied: () => {},
    onFault: assert.fail,
  });
  for (const [at, operation] of operations.entries()) applier.add({ ...NO_MARK, index: at + 1 }, operation, 1);
  applier.resume();
  return { copy, applier };
}

test('applier: a removal does not wait behind appends that have no room', async () => {
  const { copy, applier } = await applyOnFullDisk([append(1, 2), append(2, 3), { kind: 'remove', segment: 1 }]);
  await eventually('everything is applied', () => applier.isIdle);
  assert.deepEqual([copy.list().map(({ id }) => id), copy.lastIndexOf(2, 0)], [[2], 3]);
});

test('applier: a removal does not pass a split, whose new lanes need the segment', async () => {
  const { copy, applier } = await applyOnFullDisk([append(2, 2), splitOperation({ from: 1, to: 2 }), { kind: 'remove', segment: 1 }]);
  await eventually('the disk has refused the append', () => applier.isStalled);
  applier.close();
  assert.equal(copy.has(1), true);
});
