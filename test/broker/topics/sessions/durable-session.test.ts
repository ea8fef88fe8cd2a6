import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type PushGap, startOfGaps } from '../../../../src/broker/topics/cursors/push-gap.js';
import type { Delivery } from '../../../../src/broker/topics/messages/stored-run.js';
import { DurableSession } from '../../../../src/broker/topics/sessions/durable-session.js';

function sessionWithCursor(): DurableSession {
  const durable = new DurableSession(1);
  durable.restoreFilter('a/#', []);
  durable.cursors.at(3, 10);
  return durable;
}

test('sessions that share their empty parts do not see the changes of each other', () => {
  const [busy, idle] = [sessionWithCursor(), sessionWithCursor()];
  busy.setSince('a/#', 3, 20);
  busy.beginPull(3, { ticket: 1 });
  busy.noteReceived(7, 3, false);
  busy.cursors.at(3, 10).take(10);
  busy.cursors.at(4, 10).restoreStretches([[12, 14, 2]]);
  busy.cursors
    .at(3, 10)
    .openArrivals()
    .push({ run: { count: 2 } } as Delivery, Float64Array.of(1));

  const factsOf = (durable: DurableSession): unknown[] => {
    const { length, arrivals } = durable.cursors.at(3, 10);
    return [
      durable.latestSince(3),
      durable.pulls.size,
      durable.receivedGroups.size,
      length,
      arrivals.length,
      durable.cursors.at(4, 10).has(13),
    ];
  };
  assert.deepEqual(factsOf(busy), [20, 1, 1, 1, 2, true]);
  assert.deepEqual(factsOf(idle), [0, 0, 0, 0, 0, false]);
});

test('the answer to an earlier pull does not end a later pull of the same group', () => {
  const durable = sessionWithCursor();
  const [earlier, later] = [{ ticket: 1 }, { ticket: 2 }];
  durable.beginPull(3, earlier);
  durable.endAllPulls();
  durable.beginPull(3, later);
  durable.beginPull(4, later);
  assert.deepEqual([durable.endPull(3, earlier), [...durable.pulls.keys()]], [false, [3, 4]]);
  assert.deepEqual([durable.endPull(3, later), durable.endPull(4, later), durable.pulls.size], [true, true, 0]);
});

test('a filter keeps its empty map while a request for its positions is open', () => {
  const durable = sessionWithCursor();
  const since = new Map<number, number>();
  durable.addFilter('b/#', since);
  durable.following = 1;
  durable.forgetSince();
  since.set(3, 20);
  assert.deepEqual([durable.isSince('b/#', 3, 19), durable.isSince('b/#', 3, 20)], [false, true]);
});

function liveSession(lastGap: PushGap): DurableSession {
  const durable = sessionWithCursor();
  durable.followGaps(lastGap);
  durable.cursors.at(3, 10).isLive = true;
  durable.cursors.at(4, 10).isLive = true;
  durable.setSince('a/#', 4, 20);
  durable.becomeLive();
  return durable;
}

test('a session is behind in the groups of a push gap as soon as it is used', () => {
  const start = startOfGaps();
  const [first, second] = [liveSession(start), liveSession(start)];
  start.next = { groups: [3, 9], restarted: [], next: null };
  assert.equal(first.isLive, false);
  assert.equal(second.cursors.get(3)?.isLive, false);
  assert.equal(second.cursors.get(4)?.isLive, true);
  second.becomeLive();
  assert.equal(second.isLive, true, 'a gap is applied once');
  assert.equal(liveSession(start.next).isLive, true, 'a later session has missed nothing');
});

test('a session forgets its positions in a restarted group before it takes new ones', () => {
  const start = startOfGaps();
  const durable = liveSession(start);
  start.next = { groups: [9], restarted: [], next: { groups: [4], restarted: [4], next: null } };
  assert.deepEqual(durable.positions(), [['a/#', []]]);
  assert.equal(durable.cursors.at(4, 1).next, 1);
  assert.equal(durable.cursors.get(4)?.next, 1);
});
