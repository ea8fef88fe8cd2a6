import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SystemClock } from '../../../../src/base/clock.js';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { ThreadCells } from '../../../../src/runtime/core/threads/thread-cells.js';
import { NodeEvacuation } from '../../../../src/runtime/operations/operators/node-evacuation.js';

test('evacuation permits: a second has exactly the rate, and those that a held-up shard has missed do not pile up', () => {
  const cells = ThreadCells.create(1);
  const evacuation = new NodeEvacuation({ name: 'n1', cells, connections: () => 1000, clock: new SystemClock(), log: SILENT_LOGGER });
  const permitsAfter = (ticks: number): number => {
    for (let tick = 0; tick < ticks; tick += 1) evacuation.tick(100);
    let count = 0;
    while (cells.takeEvacuationPermit()) count += 1;
    return count;
  };
  evacuation.begin({ rate: 25, willDelaySeconds: 30 });
  assert.deepEqual(
    Array.from({ length: 10 }, () => permitsAfter(1)),
    [2, 3, 2, 3, 2, 3, 2, 3, 2, 3],
  );
  assert.equal(permitsAfter(100), 3);
  evacuation.tick(100);
  evacuation.cancel();
  assert.equal(permitsAfter(1), 0);
});
