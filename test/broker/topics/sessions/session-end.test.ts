import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeadlineHeap } from '../../../../src/base/deadline-heap.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { endSession, scheduleExpiry } from '../../../../src/broker/topics/sessions/session-end.js';
import { BareSession } from './bare-session.js';

test('session end: a session has one deadline however often its client leaves, and none when it has moved away', () => {
  const broker = { forget: () => {}, subscriptionsOf: () => [] };
  const holder = { giveUp: () => {}, deadlines: new DeadlineHeap() };
  const throttle = { releasePublishersOf: () => {} };
  const context = { nowMs: 1000, sessions: new Map(), broker, holder, flow: { throttle } } as unknown as ShardContext;
  const session = new BareSession('device').hold();
  session.changeExpiry(86_400);
  for (let i = 0; i < 100; i += 1) scheduleExpiry(context, session);
  assert.equal(context.holder.deadlines.length, 1);
  session.loseHolding();
  endSession(context, session);
  assert.equal(context.holder.deadlines.length, 0);
});
