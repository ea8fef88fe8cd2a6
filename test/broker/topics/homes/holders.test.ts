import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishNow, type Task } from '../../../../src/base/task.js';
import type { Front, FrontRequests } from '../../../../src/broker/core/peers/ports.js';
import { Holders } from '../../../../src/broker/topics/homes/holders.js';
import { REFUSED } from '../../../../src/broker/topics/homes/ports.js';
import type { Grant, Hold, Revocation, Surrender, Surrendered } from '../../../../src/broker/topics/homes/requests.js';

const KEY = 'sensor';
const STATE = Uint8Array.of(1, 2, 3);

interface Claimant {
  readonly from: Front;
  isOpen: boolean;
  outcome: Grant | typeof REFUSED | null;
  answer(outcome: Grant | typeof REFUSED): void;
}

/** One home on front 0. The test answers for the other fronts. */
class HomeRig {
  readonly holders: Holders;
  /** The holder row of each stored session. */
  readonly rows = new Map<string, readonly [Front, number, number] | null>();
  readonly surrenders: { front: Front; surrender: Surrender; answer: (outcome: Surrendered | null) => void }[] = [];
  readonly revoked: (readonly [Front, number])[] = [];
  /** For each revocation, whether its front may claim again. */
  readonly mayClaimAgain: boolean[] = [];
  readonly restored: Hold[] = [];
  readonly linked: Front[] = [0, 20_000];
  /** Set while a will is on its way. */
  behindWill: (() => void)[] | null = null;
  /** Set while the queue of restores is busy. */
  queuedRestores: Task[] | null = null;
  areRowsReadable = true;
  nowMs = 1_000_000;
  readonly #later: (() => void)[] = [];

  constructor() {
    const askFront = ({ name }: { name: string }, front: Front, request: Surrender & Revocation, done: (answer: unknown) => void): void => {
      if (name === 'surrender-session') this.surrenders.push({ front, surrender: request, answer: done });
      else if (name === 'revoke-session') {
        this.revoked.push([front, request.epoch]);
        this.mayClaimAgain.push(request.mayClaimAgain === true);
      } else {
        this.restored.push({ key: request.key, epoch: request.epoch });
        done(this.areRowsReadable);
      }
    };
    this.holders = new Holders({
      rows: {
        has: (key) => this.rows.has(key),
        read: (key) => (this.rows.has(key) ? { session: STATE, progress: null } : null),
      },
      fronts: { self: 0, fronts: this.linked, askFront } as unknown as FrontRequests,
      sleep: { has: () => false, resume: () => null, wake: () => assert.fail('no session sleeps') },
      restores: { add: (steps) => void (this.queuedRestores?.push(steps) ?? finishNow(steps)) },
      nowMs: () => this.nowMs,
      later: (run) => void this.#later.push(run),
      whenWillsArrived: (_key, done) => void (this.behindWill?.push(done) ?? done()),
    });
  }

  start(awake: Iterable<readonly [string, readonly [Front, number, number] | null]>, mayBeAlive: (front: Front) => boolean): void {
    for (const [key, holder] of awake) this.holders.inherit(key, holder);
    this.holders.start(mayBeAlive);
  }

  claim(from: Front): Claimant {
    const call: Claimant = {
      from,
      isOpen: true,
      outcome: null,
      answer: (outcome) => {
        call.outcome = outcome;
      },
    };
    this.holders.claim({ key: KEY, owner: '', discard: false }, call);
    return call;
  }

  /** The front that was asked first answers. @returns that front. */
  surrender(outcome: Surrendered | null): Front {
    const { front, answer } = this.surrenders.shift() ?? assert.fail('a holder was asked');
    answer(outcome);
    for (const run of this.#later.splice(0)) run();
    return front;
  }

  isCurrent({ from, outcome }: Claimant): boolean {
    return outcome !== null && outcome !== REFUSED && this.holders.isCurrent(from, { key: KEY, epoch: outcome.epoch });
  }
}

function grantOf({ outcome }: Claimant): Grant {
  assert.ok(outcome !== null && outcome !== REFUSED, 'the claim was granted');
  return outcome;
}

test('holders: a session moves with its state and a higher epoch, and the earlier epoch is refused from then on', () => {
  const rig = new HomeRig();
  const first = rig.claim(1);
  const second = rig.claim(2);
  assert.deepEqual([rig.isCurrent(first), second.outcome], [true, null]);
  assert.equal(rig.surrender(STATE), 1);
  assert.equal(grantOf(second).state, STATE);
  assert.ok(grantOf(second).epoch > grantOf(first).epoch);
  assert.deepEqual([rig.isCurrent(first), rig.isCurrent(second)], [false, true]);
});

test('holders: a front that claims its own session keeps its epoch, and another user is refused without a change', () => {
  const rig = new HomeRig();
  const first = rig.claim(1);
  const again = rig.claim(1);
  assert.ok(rig.surrenders[0].surrender.isOwn);
  rig.surrender('kept');
  assert.deepEqual(grantOf(again), { epoch: grantOf(first).epoch, isKept: true, state: null });
  const stranger = rig.claim(2);
  rig.surrender(REFUSED);
  assert.deepEqual([stranger.outcome, rig.isCurrent(first)], [REFUSED, true]);
});

test('holders: 20,000 claims of one key are served in order, and leave one holder', () => {
  const rig = new HomeRig();
  const claims = Array.from({ length: 20_000 }, (_, at) => rig.claim(1 + (at % 3)));
  for (const { from } of claims.slice(0, -1)) assert.equal(rig.surrender(STATE), from);
  assert.deepEqual(
    claims.filter((claim) => rig.isCurrent(claim)),
    claims.slice(-1),
  );
});

test('holders: a holder that does not answer for ten seconds is fenced, and the session goes on from its rows', () => {
  const rig = new HomeRig();
  const first = rig.claim(1);
  rig.rows.set(KEY, [1, grantOf(first).epoch, 0]);
  const second = rig.claim(2);
  rig.nowMs += 9_999;
  rig.holders.onTick(rig.nowMs);
  assert.deepEqual(rig.revoked, []);
  rig.nowMs += 1;
  rig.holders.onTick(rig.nowMs);
  assert.deepEqual([rig.revoked, rig.restored.length, rig.isCurrent(first)], [[[1, grantOf(first).epoch]], 1, false]);
  assert.equal(rig.surrender(Uint8Array.of(9)), 1);
  assert.equal(second.outcome, null, 'the late answer is ignored');
  assert.equal(rig.surrender(STATE), 0);
  assert.equal(grantOf(second).state, STATE);
});

test('holders: a session is restored from its rows when its holder or its claimant dies', () => {
  const rig = new HomeRig();
  rig.claim(1);
  rig.rows.set(KEY, null);
  rig.holders.onFrontLost(1);
  assert.deepEqual([rig.restored.length, rig.holders.frontOf(KEY)], [1, 0]);
  const dying = rig.claim(2);
  dying.isOpen = false;
  rig.surrender(STATE);
  assert.deepEqual([dying.outcome, rig.restored.length, rig.holders.frontOf(KEY)], [null, 2, 0]);
});

test('holders: a grant waits for the will of the earlier connection, and notices if the kept session ends meanwhile', () => {
  const rig = new HomeRig();
  const first = rig.claim(1);
  const again = rig.claim(1);
  const waiting: (() => void)[] = [];
  rig.behindWill = waiting;
  rig.surrender('kept');
  assert.equal(again.outcome, null);
  rig.holders.release(1, { key: KEY, epoch: grantOf(first).epoch });
  rig.behindWill = null;
  for (const run of waiting) run();
  assert.deepEqual([grantOf(again).isKept, rig.isCurrent(first), rig.isCurrent(again)], [false, false, true]);
});

test('holders: a new leader waits only for the front that a row names, and restores what that front does not report', () => {
  const rig = new HomeRig();
  rig.rows.set('held', [1, 5, 0]).set('given up', [1, 6, 0]).set('of the dead', [0, 7, 0]).set('old', null);
  rig.start(rig.rows, (front) => front !== 0);
  const restored = (): string[] => rig.restored.map(({ key }) => key);
  assert.deepEqual(restored(), ['of the dead', 'old']);
  assert.ok(rig.isCurrent(rig.claim(2)), 'a new session waits for no report');
  rig.holders.onReport(1, [{ key: 'held', epoch: 5, wasStored: true }]);
  rig.holders.onReport(1, []);
  assert.deepEqual([restored(), rig.holders.frontOf('held'), rig.revoked], [['of the dead', 'old', 'given up'], 1, []]);
});

test('holders: a report is believed for a session without rows, unless a later CONNECT has it; against the rows it never is', () => {
  const rig = new HomeRig();
  rig.rows.set('moved', [1, 5, 0]);
  rig.start([['moved', rig.rows.get('moved') ?? null]], () => true);
  const later = rig.claim(1);
  const reported = ['clean', KEY, 'moved'].map((key, at) => ({ key, epoch: 10 + at, wasStored: false }));
  rig.holders.onReport(2, reported);
  assert.deepEqual(rig.revoked, [
    [2, 11],
    [2, 12],
  ]);
  assert.deepEqual([rig.holders.isCurrent(2, reported[0]), rig.isCurrent(later)], [true, true]);
});

test('holders: after a long break of its link a front keeps only the sessions that had no rows, so no will is sent twice', () => {
  const rig = new HomeRig();
  rig.rows.set('persistent', [10_000, 5, 0]).set('with a will', [10_000, 6, 0]);
  rig.start(rig.rows, () => true);
  rig.holders.onFrontLost(10_000);
  rig.holders.onTick(rig.nowMs + 1999);
  assert.equal(rig.restored.length, 0);
  rig.holders.onTick(rig.nowMs + 2000);
  const ended = rig.restored[1];
  rig.rows.delete(ended.key);
  rig.holders.release(0, ended);
  const clean = { key: 'clean', epoch: 7, wasStored: false };
  rig.holders.onReport(10_000, [
    { key: 'persistent', epoch: 5, wasStored: true },
    { key: 'with a will', epoch: 6, wasStored: true },
    clean,
  ]);
  assert.deepEqual(rig.revoked, [
    [10_000, 5],
    [10_000, 6],
  ]);
  assert.deepEqual([rig.holders.frontOf('persistent'), rig.holders.frontOf('with a will')], [0, undefined]);
  assert.ok(rig.holders.isCurrent(10_000, clean));
});

test('holders: a front that links again in time keeps the sessions that it reports, under the same leader or a new one', () => {
  for (const isNewLeader of [false, true]) {
    const rig = new HomeRig();
    const reported = { key: 'reported', epoch: 5, wasStored: true };
    rig.rows.set('reported', [10_000, 5, 0]).set('dropped', [10_000, 6, 0]);
    rig.start(rig.rows, () => !isNewLeader);
    if (!isNewLeader) rig.holders.onFrontLost(10_000);
    rig.linked.push(10_000);
    rig.holders.onFrontLost(10_000);
    rig.holders.onReport(10_000, [reported]);
    rig.holders.onReport(10_000, []);
    rig.holders.onTick(rig.nowMs + 60_000);
    assert.ok(rig.holders.isCurrent(10_000, reported));
    assert.deepEqual([rig.revoked, rig.restored.map(({ key }) => key)], [[], ['dropped']]);
  }
});

test('holders: epochs rise above the stored ones when the clock was set back', () => {
  const rig = new HomeRig();
  const stored = (rig.nowMs + 60_000) * 1000;
  rig.rows.set('other', [1, stored, 0]);
  rig.start([['other', rig.rows.get('other') ?? null]], () => false);
  assert.ok(grantOf(rig.claim(1)).epoch > stored);
});

test('holders: rows that cannot be read are tried once, and do not keep their client out', () => {
  const rig = new HomeRig();
  rig.areRowsReadable = false;
  rig.rows.set(KEY, null);
  rig.start([[KEY, rig.rows.get(KEY) ?? null]], () => false);
  assert.equal(grantOf(rig.claim(1)).state, null);
  assert.equal(rig.restored.length, 1);
});

test('holders: a front loses all sessions at once, although they are restored in steps', () => {
  const rig = new HomeRig();
  const keys = [KEY, ...Array.from({ length: 100 }, (_, at) => `device-${at}`)];
  for (const key of keys) rig.rows.set(key, [1, 7, 0]);
  rig.start(
    keys.map((key) => [key, [1, 7, 0]]),
    () => true,
  );
  rig.queuedRestores = [];
  rig.holders.onFrontLost(1);
  assert.ok(keys.every((key) => !rig.holders.isCurrent(1, { key, epoch: 7 }) && rig.holders.frontOf(key) === undefined));

  // The successor of the dead front has its number, and keeps what it is granted.
  const successor = rig.claim(1);
  assert.equal(rig.surrender(STATE), 0);
  const [steps] = rig.queuedRestores;
  steps.next();
  assert.ok(rig.restored.length < 20);
  finishNow(steps);
  assert.deepEqual(
    rig.restored.map(({ key }) => key),
    keys,
  );
  assert.ok(rig.isCurrent(successor));
});

test('holders: a grant that a new leader does not know may be claimed again only if no later one can exist', () => {
  const UNSTORED_EPOCH = 2_000_000_000; // The former leader's clock was ahead.
  const mayClaimAgain = (storedEpoch: number, meanwhile: (rig: HomeRig) => void, storedFront = 2): boolean[] => {
    const rig = new HomeRig();
    rig.rows.set(KEY, [storedFront, storedEpoch, 1]);
    rig.start([[KEY, [storedFront, storedEpoch, 1]]], () => true);
    meanwhile(rig);
    rig.holders.onReport(1, [{ key: KEY, epoch: UNSTORED_EPOCH, wasStored: false }]);
    return rig.mayClaimAgain;
  };
  const connect = (rig: HomeRig): Hold => {
    const later = rig.claim(3);
    rig.surrenders[0].answer(STATE);
    assert(later.outcome !== null && later.outcome !== REFUSED);
    return { key: KEY, epoch: later.outcome.epoch };
  };
  const outcomes = {
    alone: mayClaimAgain(5, () => {}),
    afterStoredClient: mayClaimAgain(UNSTORED_EPOCH + 1, () => {}),
    afterLeadersOwnClient: mayClaimAgain(UNSTORED_EPOCH + 1, () => {}, 0),
    besideWaitingClient: mayClaimAgain(5, (rig) => rig.claim(3)),
    besideClient: mayClaimAgain(5, connect),
    afterClientLeft: mayClaimAgain(5, (rig) => rig.holders.release(3, connect(rig))),
    late: mayClaimAgain(5, (rig) => rig.holders.onTick(rig.nowMs + 2000)),
  };
  assert.deepEqual(outcomes, {
    alone: [true],
    afterStoredClient: [false],
    afterLeadersOwnClient: [false],
    besideWaitingClient: [false],
    besideClient: [false],
    afterClientLeft: [false],
    late: [false],
  });
});
