import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../../src/base/clock.js';
import { BrokerError } from '../../../../src/base/errors.js';
import { RecordingLogger } from '../../../../src/base/logger.js';
import { SupervisedThread, type ThreadExit } from '../../../../src/runtime/core/threads/supervised-thread.js';
import type { ThreadEvents } from '../../../../src/runtime/core/threads/worker.js';

type Notice = { readonly kind: 'ready' };

interface Fake {
  readonly events: ThreadEvents<Notice>;
  readonly orders: string[];
  isTerminated: boolean;
}

const RULES = { servingSilenceMsMax: 1000, startingSilenceMsMax: Number.POSITIVE_INFINITY, restartMs: [0, 300], stableMs: 10_000 };

function setUp() {
  const clock = new ManualClock();
  const log = new RecordingLogger();
  const fakes: Fake[] = [];
  const exits: ThreadExit[] = [];
  const unstoppable: number[] = [];
  const thread = new SupervisedThread<string, Notice>({
    ...{ name: 'test', what: 'a thread', rules: RULES, clock, log },
    spawn: (events) => {
      const fake: Fake = { events, orders: [], isTerminated: false };
      fakes.push(fake);
      return {
        post: (order) => void fake.orders.push(order),
        loopTime: () => ({ idle: 0, active: 0 }),
        terminate: () => {
          fake.isTerminated = true;
        },
      };
    },
    onNotice: () => void thread.becomeServing(),
    onUnstoppable: () => void unstoppable.push(fakes.length),
    onExit: (exit) => {
      exits.push(exit);
      return exit.isExpected ? null : new BrokerError('RMQ-1013', '', { cause: exit.lastWords });
    },
  });
  const pass = (ms: number): void => {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      clock.advance(100);
      thread.tick();
    }
  };
  return { thread, fakes, exits, log, pass, unstoppable };
}

test('supervised thread: the first death is followed at once, the next ones later, each with its last words', () => {
  const { thread, fakes, exits, log, pass } = setUp();
  thread.start();
  fakes[0].events.onNotice({ kind: 'ready' });
  const error = new Error('a bug');
  fakes[0].events.onNotice({ kind: 'failed', error });
  fakes[0].events.onExit(1);
  assert.deepEqual([fakes.length, exits[0].lastWords, exits[0].failedStarts], [2, error, 0]);
  fakes[1].events.onExit(1);
  assert.deepEqual([fakes.length, thread.phase, exits[1].lastWords, exits[1].failedStarts], [2, 'waiting', null, 1]);
  pass(200);
  assert.equal(fakes.length, 2);
  pass(100);
  assert.deepEqual([fakes.length, thread.phase, thread.restarts], [3, 'starting', 2]);
  assert.deepEqual(
    log.records.map(({ event }) => event),
    ['test.died', 'test.died'],
  );
});

test('supervised thread: one that serves and falls silent is ended once; notices are a sign of life', () => {
  const { thread, fakes, log, pass } = setUp();
  thread.start();
  pass(5000);
  assert.equal(fakes[0].isTerminated, false, 'it is still starting');
  fakes[0].events.onNotice({ kind: 'ready' });
  pass(900);
  fakes[0].events.onNotice({ kind: 'ready' });
  pass(900);
  assert.equal(fakes[0].isTerminated, false);
  pass(5000);
  assert.equal(fakes[0].isTerminated, true);
  assert.equal(log.records.filter(({ event }) => event === 'test.hung').length, 1);
});

test('supervised thread: a hung thread that does not exit within a minute is reported once, and one that exits is not', () => {
  const { thread, fakes, pass, unstoppable } = setUp();
  thread.start();
  fakes[0].events.onNotice({ kind: 'ready' });
  pass(30_000);
  fakes[0].events.onExit(1);
  pass(100_000);
  assert.deepEqual(unstoppable, []);
  fakes[1].events.onNotice({ kind: 'ready' });
  pass(200_000);
  assert.deepEqual(unstoppable, [2]);
});

test('supervised thread: one that was given up has no successor, and its late end does not touch the next one', () => {
  const { thread, fakes, exits, pass } = setUp();
  thread.start();
  thread.end(null);
  pass(1000);
  assert.deepEqual([fakes.length, fakes[0].orders, thread.phase], [1, [], 'stopping']);
  thread.start();
  fakes[0].events.onExit(1);
  assert.deepEqual([exits.length, thread.isRunning, thread.phase], [0, true, 'starting']);
});

test('supervised thread: stop waits for its last word, and ends one that says none', async (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const { thread, fakes } = setUp();
  thread.start();
  const stopped = thread.stop('stop', 500);
  assert.deepEqual([fakes[0].orders, thread.phase], [['stop'], 'stopping']);
  fakes[0].events.onNotice({ kind: 'stopped' });
  await stopped;
  fakes[0].events.onExit(0);
  assert.equal(thread.phase, 'ended');

  thread.start();
  const late = thread.stop('stop', 500);
  context.mock.timers.tick(500);
  await late;
  assert.deepEqual([fakes[0].isTerminated, fakes[1].isTerminated], [false, true]);
});
