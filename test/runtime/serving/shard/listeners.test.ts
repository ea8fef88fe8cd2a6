import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../../src/base/clock.js';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { ShardListeners } from '../../../../src/runtime/serving/shard/listeners.js';
import type { ShardHandOver } from '../../../../src/runtime/serving/shard/orders.js';
import type { ShardParts } from '../../../../src/runtime/serving/shard/parts.js';

test('shard listeners: at most 10,000 sockets wait for the node to start', () => {
  const refused: number[] = [];
  const transport = { refuse: (descriptor: number) => refused.push(descriptor) };
  const parts = { transport, cells: { holdsAccepted: true }, clock: new ManualClock(), log: SILENT_LOGGER };
  const listeners = new ShardListeners(parts as unknown as ShardParts, {} as ShardHandOver, () => assert.fail('a socket was let in'));
  for (let descriptor = 0; descriptor < 10_002; descriptor += 2) listeners.adopt(1, Int32Array.of(descriptor, descriptor + 1, -1), 2);
  listeners.tick();
  assert.deepEqual(refused, [10_000, 10_001]);
});
