import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REPLICA_LIMITS } from '../../../src/journal/replication/limits.js';
import { VoteGuard } from '../../../src/journal/replication/vote-guard.js';
import { makeMessage } from '../../../src/raft/make-message.js';

const [SELF, LAGGING, COMPLETE] = [1, 2, 3];

/** A restarted voter whose log has 10 entries of term 1. */
class Restarted {
  nowMs = 0;
  readonly guard = new VoteGuard(
    { self: SELF, limits: REPLICA_LIMITS, clock: { nowMs: () => this.nowMs, monotonicMs: () => this.nowMs }, network: { send: () => {} } },
    { isEmpty: false, lastIndex: 10, termAt: (index) => (index <= 10 ? 1 : null) },
    () => [SELF, LAGGING, COMPLETE],
  );

  supports(candidate: number, index: number): boolean {
    return this.guard.admits(makeMessage({ type: 'pre-vote', to: SELF, logTerm: 1, index }, candidate, 2), 1);
  }
}

test('vote guard: a restarted copy supports only the longest log of all voters', () => {
  const copy = new Restarted();
  assert.equal(copy.supports(LAGGING, 10), false);
  assert.equal(copy.supports(COMPLETE, 15), true);
  assert.equal(copy.supports(LAGGING, 10), false);
  assert.equal(copy.guard.mayCampaign, false);
});

test('vote guard: a failed voter delays the election by three seconds, and time without an election does not count', () => {
  const copy = new Restarted();
  const answers = [0, 60_000, 62_999, 63_000].map((nowMs) => {
    copy.nowMs = nowMs;
    return copy.supports(LAGGING, 10);
  });
  assert.deepEqual(answers, [false, false, false, true]);
  assert.equal(copy.guard.mayCampaign, true);
});

test('vote guard: a copy votes at once when it has the commit index of a leader, in the term of that leader', () => {
  const votesAfter = (term: number, commit: number): boolean => {
    const copy = new Restarted();
    copy.guard.admits(makeMessage({ type: 'heartbeat', to: SELF, commit }, COMPLETE, term), 1);
    return copy.supports(LAGGING, 10);
  };
  assert.deepEqual([votesAfter(1, 10), votesAfter(1, 15), votesAfter(2, 10)], [true, false, false]);
});
