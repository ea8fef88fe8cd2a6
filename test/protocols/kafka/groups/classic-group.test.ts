import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClassicGroup } from '../../../../src/protocols/kafka/groups/classic-group.js';
import type { JoinAnswer, JoinRequest, SyncAnswer } from '../../../../src/protocols/kafka/groups/member.js';

const SESSION_MS = 10_000;
const REBALANCE_MS = 60_000;
const FIRST_DELAY_MS = 3_000;

/** A group, its clock, and what its members were answered. */
class Rig {
  nowMs = 1_000_000;
  readonly group: ClassicGroup;
  #ids = 0;

  constructor() {
    this.group = new ClassicGroup('g', {
      firstDelayMs: FIRST_DELAY_MS,
      onSettled: () => {},
      newMemberId: (clientId) => {
        this.#ids += 1;
        return `${clientId}-${this.#ids}`;
      },
    });
  }

  join(memberId: string, more: Partial<JoinRequest> = {}): { answer: JoinAnswer | null } {
    const heard: { answer: JoinAnswer | null } = { answer: null };
    const request: JoinRequest = {
      ...{ clientId: 'c', clientHost: '', sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: REBALANCE_MS, memberId, instanceId: null },
      ...{ protocolType: 'consumer', protocols: [{ name: 'range', metadata: Buffer.from('m') }], takesIdFirst: false, knowsSkipping: true },
      ...more,
    };
    this.group.join(request, this.nowMs, (answer) => {
      heard.answer = answer;
    });
    return heard;
  }

  sync(
    memberId: string,
    assignments: Readonly<Record<string, string>> = {},
    generation = this.group.generation,
  ): { answer: SyncAnswer | null } {
    const heard: { answer: SyncAnswer | null } = { answer: null };
    const all = Object.entries(assignments).map(([id, text]) => ({ memberId: id, assignment: Buffer.from(text) }));
    this.group.sync({ memberId, instanceId: null, generation }, all, this.nowMs, (answer) => {
      heard.answer = answer;
    });
    return heard;
  }

  heartbeat(memberId: string, generation = this.group.generation): number {
    return this.group.heartbeat({ memberId, instanceId: null, generation }, this.nowMs);
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.group.onTick(this.nowMs);
  }

  /** Two members, `c-1` leads. */
  static stable(more: Partial<JoinRequest> = {}): Rig {
    const rig = new Rig();
    rig.join('', more);
    rig.join('');
    rig.pass(FIRST_DELAY_MS);
    rig.sync('c-2');
    rig.sync('c-1', { 'c-1': 'one', 'c-2': 'two' });
    assert.equal(rig.group.state, 'Stable');
    return rig;
  }
}

function textOf({ answer }: { readonly answer: SyncAnswer | null }): string {
  return Buffer.from(answer?.assignment ?? []).toString();
}

function isUnanswered({ answer }: { readonly answer: unknown }): boolean {
  return answer === null;
}

test('kafka group: the first generation waits for others; the leader hears who is there, and each gets what the leader gives it', () => {
  const rig = new Rig();
  const first = rig.join('');
  rig.pass(FIRST_DELAY_MS - 100);
  const second = rig.join('');
  rig.pass(200);
  assert.ok(isUnanswered(first), 'who came late has as long as the first');
  rig.pass(FIRST_DELAY_MS);
  assert.deepEqual([first.answer?.generation, first.answer?.leader, first.answer?.protocol], [1, 'c-1', 'range']);
  assert.deepEqual([first.answer?.members.length, second.answer?.members.length], [2, 0]);
  const waiting = rig.sync('c-2');
  assert.ok(isUnanswered(waiting));
  assert.equal(rig.heartbeat('c-2'), 0);
  const leader = rig.sync('c-1', { 'c-2': 'two' });
  assert.deepEqual([textOf(waiting), textOf(leader)], ['two', '']);
  assert.equal(textOf(rig.sync('c-2')), 'two', 'asked again');
});

test('kafka group: a client that can takes an id first, and it is good for a session', () => {
  const rig = new Rig();
  const asked = rig.join('', { takesIdFirst: true });
  assert.deepEqual([asked.answer?.errorCode, asked.answer?.memberId], [79, 'c-1']);
  const late = rig.join('', { takesIdFirst: true });
  rig.pass(SESSION_MS + 1);
  assert.equal(rig.join(late.answer?.memberId ?? '').answer?.errorCode, 25);
  assert.ok(rig.group.isIdle);
});

test('kafka group: a new member brings all together again, and who does not come is out', () => {
  const rig = Rig.stable();
  const third = rig.join('');
  assert.equal(rig.group.state, 'PreparingRebalance');
  assert.deepEqual([rig.heartbeat('c-1'), rig.sync('c-1').answer?.errorCode], [27, 27]);
  const leader = rig.join('c-1');
  assert.ok(isUnanswered(third));
  for (let ms = 0; ms < REBALANCE_MS; ms += 5000) {
    rig.pass(5000);
    rig.heartbeat('c-2');
  }
  assert.deepEqual([leader.answer?.generation, leader.answer?.members.length], [2, 2]);
  assert.equal(rig.heartbeat('c-2'), 25);
});

test('kafka group: a follower that wants what it had disturbs nobody; a leader, or other wishes, begin anew', () => {
  const rig = Rig.stable();
  assert.equal(rig.join('c-2').answer?.generation, 1);
  assert.equal(rig.group.state, 'Stable');
  rig.join('c-2', { protocols: [{ name: 'range', metadata: Buffer.from('other') }] });
  assert.equal(rig.group.state, 'PreparingRebalance');
  const leading = Rig.stable();
  leading.join('c-1');
  assert.equal(leading.group.state, 'PreparingRebalance');
});

test('kafka group: silence ends a member, leaving too, and without members it is empty', () => {
  const rig = Rig.stable();
  rig.pass(SESSION_MS - 1);
  rig.heartbeat('c-1');
  rig.pass(2);
  assert.equal(rig.group.state, 'PreparingRebalance');
  assert.equal(rig.join('c-1').answer?.members.length, 1);
  assert.equal(rig.group.leave('nobody', null, rig.nowMs), 25);
  assert.equal(rig.group.leave('c-1', null, rig.nowMs), 0);
  assert.equal(rig.group.state, 'Empty');
  assert.equal(rig.sync('c-1').answer?.errorCode, 25);
});

test('kafka group: who did not fetch his part in time is out', () => {
  const rig = new Rig();
  rig.join('');
  rig.join('');
  rig.pass(FIRST_DELAY_MS);
  const waiting = rig.sync('c-2');
  for (let ms = 0; ms <= REBALANCE_MS; ms += 5000) {
    rig.heartbeat('c-1');
    rig.pass(5000);
  }
  assert.equal(waiting.answer?.errorCode, 27);
  assert.deepEqual([...rig.group.members.keys()], ['c-2']);
});

test('kafka group: wrong generations, protocols and types are refused', () => {
  const rig = Rig.stable();
  assert.deepEqual([rig.heartbeat('c-1', 7), rig.sync('c-1', {}, 7).answer?.errorCode], [22, 22]);
  assert.equal(rig.join('', { protocols: [{ name: 'sticky', metadata: Buffer.from('') }] }).answer?.errorCode, 23);
  assert.equal(rig.join('', { protocolType: 'connect' }).answer?.errorCode, 23);
  assert.equal(rig.join('', { protocols: [] }).answer?.errorCode, 23);
  assert.equal(rig.group.state, 'Stable');
});

test('kafka group: the protocol is one that all have, by vote', () => {
  const rig = new Rig();
  const offer = (...names: readonly string[]) => ({ protocols: names.map((name) => ({ name, metadata: Buffer.from(name) })) });
  const first = rig.join('', offer('sticky', 'range', 'round-robin'));
  rig.join('', offer('round-robin', 'range'));
  rig.join('', offer('round-robin', 'range'));
  rig.pass(FIRST_DELAY_MS);
  assert.equal(first.answer?.protocol, 'round-robin');
  assert.equal(String(first.answer?.members[0].metadata), 'round-robin');
});

test('kafka group: a static member comes back under another id, and nothing is divided anew', () => {
  const rig = Rig.stable({ instanceId: 'i' });
  const back = rig.join('', { instanceId: 'i' });
  assert.deepEqual(
    [back.answer?.memberId, back.answer?.leader, back.answer?.skipsAssignment, back.answer?.generation],
    ['c-3', 'c-3', true, 1],
  );
  assert.equal(textOf(rig.sync('c-3')), 'one');
  assert.equal(rig.join('c-1', { instanceId: 'i' }).answer?.errorCode, 82);
  const old = rig.join('', { instanceId: 'i', knowsSkipping: false });
  assert.deepEqual([old.answer?.leader, old.answer?.members.length], ['c-3', 0], 'it must not take itself for the leader');
  assert.equal(rig.group.leave('', 'i', rig.nowMs), 0);
  assert.equal(rig.group.state, 'PreparingRebalance');
});

test('kafka group: a static member that restarts without its partitions starts no rebalance, unless it wants other topics', () => {
  /** A subscription to one topic of one letter. The last bytes stand for what the member owns. */
  const wanting = (topic: string, owned: string): Partial<JoinRequest> => ({
    instanceId: 'i',
    protocols: [{ name: 'range', metadata: Buffer.concat([Buffer.of(0, 1, 0, 0, 0, 1, 0, 1), Buffer.from(topic + owned)]) }],
  });
  const rig = Rig.stable(wanting('a', 'partitions 0 and 1'));
  assert.equal(rig.join('', wanting('a', '')).answer?.generation, 1);
  assert.deepEqual([textOf(rig.sync('c-3')), rig.heartbeat('c-2')], ['one', 0]);
  assert.ok(isUnanswered(rig.join('', wanting('b', ''))));
  assert.equal(rig.heartbeat('c-2'), 27);
});

test('kafka group: who asks twice for its part has two answers', () => {
  const rig = new Rig();
  rig.join('');
  rig.join('');
  rig.pass(FIRST_DELAY_MS);
  const [first, second] = [rig.sync('c-2'), rig.sync('c-2')];
  assert.deepEqual([first.answer?.errorCode, second.answer], [27, null]);
  rig.sync('c-1', { 'c-2': 'two' });
  assert.equal(textOf(second), 'two');
});

test('classic group: its members, and what each may say, have limits', () => {
  const rig = new Rig();
  const many = Array.from({ length: 33 }, (_, i) => ({ name: `p${i}`, metadata: Buffer.alloc(0) }));
  for (const protocols of [many, [{ name: 'range', metadata: Buffer.alloc(2 ** 20 + 1) }]])
    assert.equal(rig.join('', { protocols }).answer?.errorCode, 42);
  const ids = Array.from({ length: 4096 }, () => rig.join('', { takesIdFirst: true }).answer?.memberId ?? '');
  assert.equal(rig.join('', { takesIdFirst: true }).answer?.errorCode, 81);
  assert.equal(rig.join(ids[0]).answer, null, 'who has an id gets in');
});
