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
