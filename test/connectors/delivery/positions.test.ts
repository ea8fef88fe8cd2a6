import assert from 'node:assert/strict';
import { test } from 'node:test';
import { takeTargetPosition } from '../../../src/connectors/delivery/batch-delivery.js';
import type { ConnectorSite } from '../../../src/connectors/delivery/ports.js';
import { Progress, parseState } from '../../../src/connectors/delivery/progress.js';

/** The sink has written version 5 up to offset 50, and the batch `six` up to offset 60 is pending. */
function after(target: { version: number; batch: string; offset: number; resets?: number } | null): unknown[] {
  const pending = { name: 'six', ends: { '1.0': 60 }, records: 10, rows: 10, memory: [] };
  const text = JSON.stringify({ ...parseState(null), resets: 1, version: 5, firsts: { '1.0': 0 }, offsets: { '1.0': 50 }, pending });
  const owner = { id: 'id', tenant: 'default', name: 'sink', revision: 1 };
  const progress = new Progress({} as ConnectorSite, owner, owner, { epoch: 1, text, pushed: 0, memory: [] });
  takeTargetPosition(
    progress,
    target && { version: target.version, text: JSON.stringify({ resets: 1, ...target, offsets: { '1.0': target.offset } }) },
  );
  return [progress.state.offsets['1.0'], progress.state.pending?.name, progress.state.version];
}

test('positions: a sink goes on by what its target has', () => {
  assert.deepEqual(after({ version: 6, batch: 'six', offset: 60 }), [60, undefined, 6], 'the answer was lost');
  assert.deepEqual(after({ version: 5, batch: 'five', offset: 50 }), [50, 'six', 5], 'the batch did not arrive');
  assert.deepEqual(after({ version: 3, batch: 'three', offset: 30 }), [30, undefined, 3], 'the target was restored');
  assert.deepEqual(after({ version: 3, batch: 'three', offset: 30, resets: 0 }), [50, 'six', 3], 'its position is from before a reset');
  assert.deepEqual(after({ version: 9, batch: 'nine', offset: 90 }), [50, 'six', 9], 'the broker was restored');
  assert.deepEqual(after(null), [50, 'six', 0], 'the target has no position');
});
