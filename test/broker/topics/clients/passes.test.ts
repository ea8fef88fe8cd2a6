import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PASS_STEP, runTask } from '../../../../src/base/task.js';
import { coalesceRuns } from '../../../../src/broker/core/task-queue.js';
import type { Connection } from '../../../../src/broker/topics/clients/connection.js';
import { eachConnection } from '../../../../src/broker/topics/clients/passes.js';

function openShard() {
  const spare: (() => void)[] = [];
  const connections = Array.from({ length: 3 * PASS_STEP }, (_, id) => ({ id }) as Connection);
  const finish = () => {
    while (spare.length > 0) spare.shift()?.();
  };
  return { connections, later: (run: () => void) => spare.push(run), finish };
}

test('a pass takes several turns, and leaves out connections that were opened meanwhile', () => {
  const shard = openShard();
  const visited: number[] = [];
  runTask(
    shard,
    eachConnection(shard, ({ id }) => visited.push(id)),
  );
  assert.equal(visited.length, PASS_STEP);
  const reused = 2 * PASS_STEP;
  shard.connections[reused] = { id: reused } as Connection;
  shard.connections.push({ id: 3 * PASS_STEP } as Connection);
  shard.finish();
  assert.equal(visited.length, 3 * PASS_STEP - 1);
  assert.ok(!visited.includes(reused));
});

test('all requests during a pass are served by one further pass', () => {
  const shard = openShard();
  let visits = 0;
  const request = coalesceRuns(shard, () =>
    eachConnection(shard, () => {
      visits += 1;
    }),
  );
  for (let count = 0; count < 100; count += 1) request();
  shard.finish();
  assert.equal(visits, 2 * shard.connections.length);
});
