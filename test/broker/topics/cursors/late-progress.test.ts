import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Session } from '../../../../src/broker/topics/clients/session.js';
import { LateProgress } from '../../../../src/broker/topics/cursors/late-progress.js';

const HOMES = 64;

function sessionsOf(count: number): Session[] {
  return Array.from({ length: count }, (_, at) => ({ holding: { home: at % HOMES }, durable: { isProgressDirty: true } }) as Session);
}

function tick(late: LateProgress): Session[] {
  const saved: Session[] = [];
  late.onTick({ noteChanged: (session) => void saved.push(session) });
  return saved;
}

test('late progress: a hundred sessions are saved in the next tick, except one that was saved meanwhile', () => {
  const late = new LateProgress();
  const sessions = sessionsOf(101);
  for (const session of [...sessions, ...sessions]) late.add(session);
  late.delete(sessions[0], 0);
  assert.deepEqual(new Set(tick(late)), new Set(sessions.slice(1)));
  assert.deepEqual(tick(late), []);
});

test('late progress: busy sessions are saved a few homes at a time, and each within thirty ticks', () => {
  const late = new LateProgress();
  const sessions = sessionsOf(3000);
  const savedAt = new Map(sessions.map((session) => [session, 0]));
  let saves = 0;
  for (let now = 1; now <= 300; now += 1) {
    for (const session of sessions) late.add(session);
    const saved = tick(late);
    saves += saved.length;
    assert.ok(new Set(saved.map(({ holding }) => holding?.home)).size <= 5, 'a tick writes to few homes');
    for (const session of saved) savedAt.set(session, now);
    for (const at of savedAt.values()) assert.ok(now - at <= 30, `a session has waited since tick ${at} at tick ${now}`);
  }
  assert.ok(saves <= 11 * sessions.length, `${saves} saves in ten rounds`);
});
