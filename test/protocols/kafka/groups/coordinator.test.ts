import assert from 'node:assert/strict';
import { test } from 'node:test';
import { faultOfCommit } from '../../../../src/protocols/kafka/answers/group-offsets.js';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import type { ClassicGroup } from '../../../../src/protocols/kafka/groups/classic-group.js';
import type { Coordinator } from '../../../../src/protocols/kafka/groups/coordinator.js';
import { Coordinators } from '../../../../src/protocols/kafka/groups/coordinators.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { ShardRig } from '../shard-rig.js';

const DAY_MS = 86_400_000;
const TICK_MS = 600_000;

/** A group whose one member is heard of with each tick. */
class GroupRig extends ShardRig {
  readonly coordinators: Coordinators = new Coordinators(this.context, this.kafka.topics);
  memberId = '';

  get coordinator(): Coordinator {
    return this.coordinators.of('g');
  }

  get group(): ClassicGroup {
    return this.coordinator.open('g') ?? assert.fail('it has no members of another protocol');
  }

  get offset(): number | undefined {
    return this.coordinator.offsets.find('g', 'id', 0)?.offset;
  }

  join(): void {
    const request = {
      ...{ clientId: 'c', clientHost: '', sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 1000, memberId: '', instanceId: null },
      ...{
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata: new Uint8Array(0) }],
        takesIdFirst: false,
        knowsSkipping: false,
      },
    };
    this.group.join(request, this.journal.clock.monotonicMs(), ({ memberId }) => {
      this.memberId = memberId;
    });
    this.tick(5000);
    this.group.sync({ memberId: this.memberId, instanceId: null, generation: 1 }, [], this.journal.clock.monotonicMs(), () => {});
  }

  tick(ms: number): void {
    this.pass(ms);
    if (this.memberId !== '') this.heartbeat();
    this.coordinator.onTick();
  }

  heartbeat(): number {
    return this.group.heartbeat({ memberId: this.memberId, instanceId: null, generation: 1 }, this.journal.clock.monotonicMs());
  }

  days(count: number): void {
    for (let ms = 0; ms < count * DAY_MS; ms += TICK_MS) this.tick(TICK_MS);
  }
}

test('kafka group: offsets that nobody had to commit again are there while the group has members, and for a week after', async () => {
  const disk = new MemoryDisk();
  const rig = new GroupRig(disk);
  rig.join();
  rig.coordinator.offsets.commit('g', 'id', 0, { offset: 42, leaderEpoch: 0, metadata: '' }, rig.context.nowMs);
  rig.days(8);
  assert.equal(rig.heartbeat(), 0);
  rig.group.leave(rig.memberId, null, rig.journal.clock.monotonicMs());
  rig.memberId = '';
  rig.days(6);
  assert.equal(rig.offset, 42);
  await rig.journal.settle();
  const successor = new GroupRig(disk, rig.context.nowMs + 8 * DAY_MS);
  successor.tick(TICK_MS);
  assert.equal(successor.offset, 42, 'its members may come back now');
  rig.days(2);
  assert.equal(rig.offset, undefined);
});

test('kafka group: with a retention of ten minutes, offsets last while the group has members, and for about that time after', () => {
  const rig = new GroupRig();
  rig.limits.offsetsRetentionMs = 600_000;
  const minutes = (count: number): void => {
    for (let tick = 0; tick < count * 12; tick += 1) rig.tick(5000);
  };
  rig.join();
  rig.coordinator.offsets.commit('g', 'id', 0, { offset: 42, leaderEpoch: 0, metadata: '' }, rig.context.nowMs);
  minutes(30);
  rig.group.leave(rig.memberId, null, rig.journal.clock.monotonicMs());
  rig.memberId = '';
  minutes(8);
  assert.equal(rig.offset, 42);
  minutes(3);
  assert.equal(rig.offset, undefined);
});

test('kafka group: groups that have only offsets count towards the limit, and a deleted one makes room', () => {
  const rig = new ShardRig();
  const coordinators = new Coordinators(rig.context, rig.kafka.topics, 3);
  const faultOf = (groupId: string): number =>
    faultOfCommit(
      coordinators.of(groupId),
      groupId,
      { groupId, generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null },
      'classic',
      [],
    );
  for (const id of ['offsets', 'both', 'members']) {
    assert.equal(faultOf(id), ERROR.none);
    if (id !== 'members') coordinators.offsets.commit(id, 'id', 0, { offset: 1, leaderEpoch: 0, metadata: '' }, rig.context.nowMs);
    if (id !== 'offsets') coordinators.of(id).open(id);
  }
  rig.pass(1000);
  assert.equal(faultOf('one more'), ERROR.groupMaxSizeReached);
  assert.equal(faultOf('offsets'), ERROR.none);
  coordinators.forget('offsets');
  rig.pass(1000);
  assert.equal(faultOf('one more'), ERROR.none);
});

test('kafka group: of two transactions that commit an offset of one partition, the one that sent it later wins, also after a start', async () => {
  for (const restarts of [false, true]) {
    const disk = new MemoryDisk();
    let rig = new GroupRig(disk);
    for (const producerId of [2, 1]) {
      const place = { offset: producerId === 2 ? 10 : 20, leaderEpoch: 0, metadata: '' };
      rig.coordinator.transactions.stage('g', producerId, 0, [{ topicId: 'id', partition: 0, place }], rig.pass(1));
    }
    await rig.journal.settle();
    if (restarts) rig = new GroupRig(disk);
    for (const producerId of [1, 2]) rig.coordinator.transactions.settle('g', producerId, 0, true, rig.context.nowMs);
    assert.equal(rig.offset, 20);
  }
});

test('kafka group: members stay when the clock of the system is set', () => {
  const rig = new GroupRig();
  rig.join();
  rig.journal.clock.setEpoch(rig.context.nowMs + DAY_MS);
  rig.context.nowMs = rig.journal.clock.nowMs();
  rig.coordinator.onTick();
  assert.equal(rig.heartbeat(), 0);
});

test('kafka group: when the lead of its home ends, uncommitted offsets are gone, members stay, and waiting requests are answered', async () => {
  const rig = new GroupRig();
  const commit = (offset: number): void => rig.coordinator.offsets.commit('g', 'id', 0, { offset, leaderEpoch: 0, metadata: '' }, 0);
  rig.join();
  commit(1);
  await rig.journal.settle();
  commit(2);
  const outcomes: boolean[] = [];
  rig.coordinator.whenCommitted((isCommitted) => outcomes.push(isCommitted));
  const { journal } = rig.journal;
  for (const group of journal.groups) assert.ok(journal.endLead(group));
  assert.deepEqual(outcomes, [false]);
  assert.equal(rig.offset, 1);
  assert.equal(rig.heartbeat(), ERROR.none);
});
