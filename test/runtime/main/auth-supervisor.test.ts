import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../src/base/clock.js';
import { RecordingLogger } from '../../../src/base/logger.js';
import { ThreadCells } from '../../../src/runtime/core/threads/thread-cells.js';
import type { ThreadEvents } from '../../../src/runtime/core/threads/worker.js';
import { AUTH_SILENCE_MS_MAX, AuthSupervisor } from '../../../src/runtime/main/auth-supervisor.js';
import type { AuthNotice } from '../../../src/runtime/serving/auth/orders.js';
import { SETTINGS_SCHEMA } from '../../../src/settings/schema.js';

test('authentication: a thread that hangs is ended and another one started; one that only opens its sources is not', () => {
  const threads: { events: ThreadEvents<AuthNotice>; isTerminated: boolean }[] = [];
  const clock = new ManualClock();
  const log = new RecordingLogger();
  const supervisor = new AuthSupervisor({
    handOver: { settings: SETTINGS_SCHEMA.parse({ auth: { anonymous: false } }), cells: ThreadCells.create(1).memory },
    spawn: (_handOver, events) => {
      const thread = {
        ...{ events, isTerminated: false, post: () => {}, loopTime: () => ({ idle: 0, active: 0 }) },
        terminate: () => {
          thread.isTerminated = true;
        },
      };
      threads.push(thread);
      return thread;
    },
    clock,
    log,
    ...{ hasHadCredentials: () => false, wantFull: () => {}, isServing: () => false, postToShard: () => {} },
  });
  const pass = (ms: number): void => {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      clock.advance(100);
      supervisor.tick();
    }
  };
  pass(AUTH_SILENCE_MS_MAX * 2);
  assert.equal(threads[0].isTerminated, false, 'it is still opening');
  threads[0].events.onNotice({ kind: 'ready' });
  pass(AUTH_SILENCE_MS_MAX);
  assert.equal(threads[0].isTerminated, false);
  pass(200);
  assert.equal(threads[0].isTerminated, true);
  threads[0].events.onExit(1);
  pass(200);
  assert.equal(threads.length, 2);
  assert.deepEqual(
    log.records.map(({ event }) => event),
    ['auth.hung', 'auth.died'],
  );
});
