import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeadlineHeap } from '../../../../src/base/deadline-heap.js';
import type { Session } from '../../../../src/broker/topics/clients/session.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { endSession, scheduleExpiry } from '../../../../src/broker/topics/sessions/session-end.js';

test('session end: a session has one deadline however often its client leaves, and none when it has moved away', () => {
  const broker = { forget: () => {}, subscriptionsOf: () => [] };
  const holder = { giveUp: () => {} };
  const context = { nowMs: 1000, deadlines: new DeadlineHeap(), sessions: new Map(), broker, holder } as unknown as ShardContext;
  const nothing = { pendingWill: null, durable: null, shares: null, waiters: null, chargeTo: () => {} };
  const session = { ...nothing, expirySeconds: 86_400, isMoving: true, hasEnded: false } as unknown as Session;
  for (let i = 0; i < 100; i += 1) scheduleExpiry(context, session);
  assert.equal(context.deadlines.length, 1);
  endSession(context, session);
  assert.equal(context.deadlines.length, 0);
});
