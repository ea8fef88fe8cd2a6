import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Connection } from '../../../../src/broker/topics/clients/connection.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { pause, resume } from '../../../../src/broker/topics/flow/throttle.js';

class PlainConnection extends Connection {
  readonly version = 0;

  end(): void {}

  override get protocol(): string {
    return 'test';
  }
}

test('paused time: a connection adds up all its pauses, and counts overlapping ones once', () => {
  let nowMs = 0;
  const commands = { pauseReading: () => {}, resumeReading: () => {} };
  const context = { clock: { monotonicMs: () => nowMs }, commands } as unknown as ShardContext;
  const connection = new PlainConnection(0, 0);
  const steps = [pause, resume, pause, pause, resume, resume, pause];
  const seen = steps.map((step) => {
    step(context, connection);
    nowMs += 1000;
    return connection.pausedMs(nowMs) / 1000;
  });
  assert.deepEqual(seen, [1, 1, 2, 3, 4, 4, 5]);
});
