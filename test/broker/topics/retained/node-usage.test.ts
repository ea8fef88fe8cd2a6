import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_ROW } from '../../../../src/broker/topics/quotas/ports.js';
import { QuotaTable } from '../../../../src/broker/topics/quotas/quota-table.js';
import { NodeUsage } from '../../../../src/broker/topics/retained/node-usage.js';

const ROWS = 16;

function openNode() {
  const memory = QuotaTable.memoryFor(ROWS, 2);
  const [table, other, main] = [0, 1, -1].map((shard) => new QuotaTable(memory, 2, shard, 7));
  const rowsInUse = (): number => [main.retire(), main.retire(), main.retire()][2];
  return { first: new NodeUsage(table), second: new NodeUsage(other), table, main, rowsInUse };
}

test('node usage: a shard sees the messages and bytes of the others, but not those of a shard that has died', () => {
  const { first, second, main } = openNode();
  first.report(null, { messages: 3, bytes: 4096 });
  second.report(null, { messages: 5, bytes: 2048 });
  assert.deepEqual([first.messagesOf(null), first.bytesOf(null), second.messagesOf(null)], [5, 2048, 3]);
  main.forgetShard(1);
  assert.deepEqual([first.messagesOf(null), first.bytesOf(null)], [0, 0]);
});

test('node usage: a tenant is counted once the table has room, and gives back its row with its last message', () => {
  const { first, second, table, rowsInUse } = openNode();
  const held = Array.from({ length: ROWS }, (_, at) => table.hold(`address ${at}`, [0, 0, 0, 0, 0], 0)).filter((row) => row !== NO_ROW);
  first.report('acme', { messages: 1, bytes: 10 });
  assert.equal(second.messagesOf('acme'), 0);
  for (const row of held) table.release(row);
  assert.equal(rowsInUse(), 1);
  first.report('acme', { messages: 2, bytes: 20 });
  assert.equal(second.messagesOf('acme'), 2);
  second.release('acme');
  first.report('acme', { messages: 0, bytes: 0 });
  assert.equal(rowsInUse(), 1);
});

test('node usage: reading the counts of a tenant holds no row', () => {
  const { first, second, rowsInUse } = openNode();
  first.report('acme', { messages: 2, bytes: 2048 });
  assert.deepEqual([second.messagesOf('acme'), second.bytesOf('acme'), second.messagesOf('idle'), second.bytesOf('idle')], [2, 2048, 0, 0]);
  first.report('acme', { messages: 0, bytes: 0 });
  assert.equal(rowsInUse(), 1);
});
