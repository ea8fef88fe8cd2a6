import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { BY_TURNS } from '../../../../src/broker/topics/routes/shared-groups.js';
import { SharedQueues } from '../../../../src/broker/topics/shared/shared-queues.js';
import { FakeGroupLog } from './fake-group-log.js';

const KEY = '$share/workers/jobs/#';
const FRONT = 1;
const JOIN = { kind: 'shared-join', member: 1, key: KEY, session: null, qos: 1, window: 0, hash: 0 } as const;

/** A queue with three waiting jobs, whose only member has a clean session. */
function openQueue() {
  const ignore = (): void => {};
  const filters = {
    indexed: { onWanted: ignore, onUnwanted: ignore },
    interest: { add: ignore, remove: ignore },
    versions: { groupsOf: () => [0], isEverywhere: () => true },
  };
  const queues = new SharedQueues({ policies: BY_TURNS, seed: 1, filters, log: SILENT_LOGGER });
  const dropped: [count: number, why: string][] = [];
  queues.host = { ...queues.host, onDropped: (count, why) => dropped.push([count, why]) };
  const log = new FakeGroupLog(0, 'jobs/#');
  queues.beginLead(log);
  queues.onOrder(FRONT, JOIN);
  for (let job = 0; job < 3; job += 1) log.append(job);
  log.commit();
  return { queues, dropped };
}

test('queue of clean sessions: it ends when its last member leaves, and counts what waited', () => {
  const { queues, dropped } = openQueue();
  queues.onOrder(FRONT, { kind: 'shared-leave', member: 1 });
  assert.deepEqual([queues.view(KEY), dropped], [null, [[3, 'ended']]]);
});

test('queue of clean sessions: it outlasts a broken link to its members', () => {
  const { queues, dropped } = openQueue();
  queues.onFrontLost(FRONT);
  queues.onOrder(FRONT, JOIN);
  assert.deepEqual([queues.view(KEY)?.waiting, dropped], [3, []]);
});

test('queue of clean sessions: a member that has left can give back QoS 2 jobs, also after finishing those of an earlier leader', () => {
  const { queues, dropped } = openQueue();
  const given: number[] = [];
  const catchingUp: (() => void)[] = [];
  queues.host = {
    ...queues.host,
    makeFrame: () => 2,
    give: (_front, { sequences }) => given.push(...sequences),
    whenFrontsCaughtUp: (_fronts, done) => catchingUp.push(done),
  };
  const report = (finished: number, released: number[]): void =>
    queues.onOrder(FRONT, {
      kind: 'shared-done',
      members: [{ member: 2, settled: [], settledRanges: [], finished, released, refused: [] }],
    });
  queues.onOrder(FRONT, { ...JOIN, member: 2, qos: 2, window: 3 });
  queues.turn();
  assert.deepEqual(given, [1, 2, 3]);
  report(3, []);
  queues.onOrder(FRONT, { kind: 'shared-leave', member: 2 });
  report(0, [0, 1, 0, 2, 0, 3]);
  for (const done of catchingUp) done();
  assert.deepEqual([queues.view(KEY)?.waiting, queues.view(KEY)?.members.length, dropped], [3, 1, []]);
});
