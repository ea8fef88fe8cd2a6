import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import type { ClassicGroup } from '../../../../src/protocols/kafka/groups/classic-group.js';
import { ClassicGroups } from '../../../../src/protocols/kafka/groups/classic-groups.js';
import type { JoinAnswer } from '../../../../src/protocols/kafka/groups/member.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { ShardRig } from '../shard-rig.js';

const SESSION_MS = 10_000;

/** One life of a shard with the group `g`. */
class Life extends ShardRig {
  readonly groups: ClassicGroups = new ClassicGroups(this.context, this.journal.journal.groups[0]);

  get group(): ClassicGroup {
    return this.groups.open('g');
  }

  get nowMs(): number {
    return this.journal.clock.monotonicMs();
  }

  tick(ms: number): void {
    this.pass(ms);
    this.groups.onTick(this.nowMs);
  }

  join(instanceId: string | null, metadata = Buffer.from('topics')): JoinAnswer[] {
    const answers: JoinAnswer[] = [];
    const request = {
      ...{ clientId: 'c', clientHost: 'there', sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: 60_000, memberId: '', instanceId },
      ...{ protocolType: 'consumer', protocols: [{ name: 'range', metadata }], takesIdFirst: false, knowsSkipping: true },
    };
    this.group.join(request, this.nowMs, (answer) => this.groups.whenStored('g', () => answers.push(answer)));
    return answers;
  }

  /** @returns what it is given, once it is told. */
  sync(memberId: string, assignments: Readonly<Record<string, string>> = {}): string[] {
    const told: string[] = [];
    const all = Object.entries(assignments).map(([id, text]) => ({ memberId: id, assignment: Buffer.from(text) }));
    this.group.sync({ memberId, instanceId: null, generation: 1 }, all, this.nowMs, ({ assignment }) =>
      this.groups.whenStored('g', () => told.push(Buffer.from(assignment).toString())),
    );
    return told;
  }

  heartbeat(memberId: string, instanceId: string | null = null): number {
    return this.group.heartbeat({ memberId, instanceId, generation: 1 }, this.nowMs);
  }

  /** The first leads, the second is static. */
  async agree(): Promise<readonly [string, string]> {
    const joined = [this.join(null), this.join('static')];
    this.tick(3000);
    const [first, second] = joined.map(([{ memberId }]) => memberId);
    const told = this.sync(first, { [first]: 'one', [second]: 'two' });
    const toldLater = this.sync(second);
    assert.deepEqual([told, toldLater], [[], []], 'not before it is stored');
    await this.journal.settle();
    assert.deepEqual([told, toldLater], [['one'], ['two']]);
    return [first, second];
  }
}

test('classic groups: members keep their partitions over a start, and a newcomer gets none while one of them may still read', async () => {
  const disk = new MemoryDisk();
  const [first, second] = await new Life(disk).agree();
  const next = new Life(disk);
  assert.deepEqual([next.group.state, next.group.leader, next.heartbeat(first)], ['Stable', first, ERROR.none]);
  assert.deepEqual([next.sync(first), next.sync(second)], [['one'], ['two']]);
  const newcomer = next.join(null);
  next.tick(SESSION_MS - 1);
  assert.equal(newcomer.length, 0);
  next.tick(1);
  assert.deepEqual([newcomer[0].generation, newcomer[0].members.length], [2, 1]);
});

test('classic groups: a static member is not fenced by its own id of before a start', async () => {
  const disk = new MemoryDisk();
  const life = new Life(disk);
  const [, second] = await life.agree();
  const back = life.join('static');
  await life.journal.settle();
  const next = new Life(disk);
  assert.equal(next.heartbeat('one that was not stored', 'static'), ERROR.unknownMemberId);
  assert.equal(next.heartbeat(back[0].memberId, 'static'), ERROR.none);
  assert.equal(next.heartbeat(second, 'static'), ERROR.fencedInstanceId);
});

test('classic groups: one whose members have left, or have not come back, is empty after the next start, and counts on from its generation', async () => {
  for (const hasLeft of [true, false]) {
    const disk = new MemoryDisk();
    const members = await new Life(disk).agree();
    const next = new Life(disk);
    if (hasLeft) for (const memberId of members) next.group.leave(memberId, null, next.nowMs);
    else next.tick(SESSION_MS);
    await next.journal.settle();
    const { state, members: left, generation } = new Life(disk).group;
    assert.deepEqual([state, left.size, generation], ['Empty', 0, 2]);
  }
});

test('classic groups: one that says too much works, and is not stored', async () => {
  const disk = new MemoryDisk();
  const life = new Life(disk);
  const joined = Array.from({ length: 9 }, () => life.join(null, Buffer.alloc(2 ** 20)));
  life.tick(3000);
  const [[{ memberId }]] = joined;
  assert.deepEqual(life.sync(memberId, { [memberId]: 'all' }), ['all']);
  await life.journal.settle();
  assert.equal(new Life(disk).groups.size, 0);
});

test('classic groups: on a full disk members are answered all the same', () => {
  const life = new Life();
  const joined = life.join(null);
  life.tick(3000);
  const [{ memberId }] = joined;
  life.journal.journal.state = 'full';
  const told = life.sync(memberId, { [memberId]: 'all' });
  life.tick(100);
  assert.deepEqual(told, ['all']);
});
