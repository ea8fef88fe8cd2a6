import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ShardContext } from '../../../src/broker/context.js';
import { onRowsCommitted, whenDurable } from '../../../src/broker/cursors/turn.js';

test('turn: of two commits in a row that are lost, each tells who has records in it, and who has rows waits for the next', () => {
  const journal = { openCommit: 1 };
  const context = { journal, afterCommit: [], heldSends: [] } as unknown as ShardContext;
  const told: string[] = [];
  whenDurable(context, () => told.push('rows durable'));
  journal.openCommit = 2;
  whenDurable(
    context,
    () => told.push('marker durable'),
    () => told.push('marker lost'),
  );
  journal.openCommit = 3;
  onRowsCommitted(context, 1, true);
  onRowsCommitted(context, 2, true);
  assert.deepEqual(told, ['marker lost']);
  onRowsCommitted(context, 3, false);
  assert.deepEqual(told, ['marker lost', 'rows durable']);
});
