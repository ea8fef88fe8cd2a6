import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../../src/base/random.js';
import type { Streams } from '../../../../src/broker/topics/streams/ports.js';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { encodeAssignment, readAssignment } from '../../../../src/protocols/kafka/groups/classic-forms.js';
import type { Coordinator } from '../../../../src/protocols/kafka/groups/coordinator.js';
import { Coordinators } from '../../../../src/protocols/kafka/groups/coordinators.js';
import { byTopic, topicPartition } from '../../../../src/protocols/kafka/groups/topic-partitions.js';
import { ShardRig } from '../shard-rig.js';

/* Clients of both protocols come and go in one group. No partition may ever have two owners, and in the end each has one. */

const PARTITIONS = 12;
const TOPIC = { name: 't', topicId: 'id', partitionCount: PARTITIONS };
const TOPICS = {
  all: () => [TOPIC],
  find: (_: string, name: string) => (name === 't' ? TOPIC : null),
  findById: () => TOPIC,
} as unknown as Streams;

class Rig extends ShardRig {
  readonly coordinators: Coordinators = new Coordinators(this.context, TOPICS);

  get coordinator(): Coordinator {
    return this.coordinators.of('g');
  }
}

interface Client {
  owned: readonly number[];
  step(): void;
  leave(): void;
}

/** A subscription of version 1 to the topic, which names the partitions that the member still has. */
function subscription(owned: readonly number[]): Uint8Array {
  const partitions = encodeAssignment([{ topic: 't', partitions: owned }]).subarray(2, -4);
  return Buffer.concat([Buffer.from([0, 1, 0, 0, 0, 1, 0, 1, 0x74, 0, 0, 0, 0]), partitions]);
}

/** An eager client gives up all partitions before it joins. A cooperative one keeps them until an assignment lacks them. */
class ClassicClient implements Client {
  owned: readonly number[] = [];
  #memberId = '';
  #generation = -1;
  #phase: 'join' | 'waiting' | 'stable' = 'join';
  readonly #rig: Rig;
  readonly #isEager: boolean;

  constructor(rig: Rig, isEager: boolean) {
    this.#rig = rig;
    this.#isEager = isEager;
  }

  step(): void {
    if (this.#phase === 'join') this.#join();
    else if (this.#phase === 'stable') {
      const errorCode = this.#rig.coordinator.heartbeat('g', { memberId: this.#memberId, instanceId: null, generation: this.#generation });
      if (errorCode !== ERROR.none) this.#fail(errorCode);
    }
  }

  leave(): void {
    const { groups, consumers } = this.#rig.coordinator;
    groups.get('g')?.leave(this.#memberId, null, this.#rig.journal.clock.monotonicMs());
    consumers.leave('g', [{ memberId: this.#memberId, groupInstanceId: null }]);
  }

  #join(): void {
    if (this.#isEager) this.owned = [];
    this.#phase = 'waiting';
    const request = {
      clientId: 'c',
      clientHost: '',
      sessionTimeoutMs: 45_000,
      rebalanceTimeoutMs: 300_000,
      memberId: this.#memberId,
      instanceId: null,
      protocolType: 'consumer',
      protocols: [{ name: 'any', metadata: subscription(this.owned) }],
      takesIdFirst: true,
      knowsSkipping: true,
    };
    this.#rig.coordinator.join('g', request, Boolean, ({ errorCode, memberId, generation, members }) => {
      this.#memberId = memberId;
      if (errorCode !== ERROR.none) return this.#fail(errorCode);
      this.#generation = generation;
      queueMicrotask(() => this.#sync(members));
    });
  }

  /** The leader gives each partition to a member in turn, but to nobody while another member still has it. */
  #sync(members: readonly { readonly memberId: string; readonly metadata: Uint8Array }[]): void {
    const owned = members.map(({ metadata }) => readAssignment(metadata.subarray(11))?.partitions[0].partitions ?? []);
    const assignments = members.map(({ memberId }, at) => {
      const isGiven = (partition: number): boolean =>
        partition % members.length === at && owned.every((others, other) => other === at || !others.includes(partition));
      return { memberId, assignment: encodeAssignment([{ topic: 't', partitions: [...Array(PARTITIONS).keys()].filter(isGiven) }]) };
    });
    const place = { memberId: this.#memberId, instanceId: null, generation: this.#generation };
    this.#rig.coordinator.sync('g', place, assignments, ({ errorCode, assignment }) => {
      if (errorCode !== ERROR.none) return this.#fail(errorCode);
      const now = readAssignment(assignment)?.partitions[0]?.partitions ?? [];
      this.#phase = this.owned.every((partition) => now.includes(partition)) ? 'stable' : 'join';
      this.owned = now;
    });
  }

  #fail(errorCode: number): void {
    if (errorCode === ERROR.unknownMemberId) this.#memberId = '';
    if (errorCode === ERROR.unknownMemberId || errorCode === ERROR.illegalGeneration) this.owned = [];
    this.#phase = 'join';
  }
}

class ModernClient implements Client {
  owned: readonly number[] = [];
  #epoch = 0;
  readonly #rig: Rig;
  readonly #memberId: string;

  constructor(rig: Rig, memberId: string) {
    this.#rig = rig;
    this.#memberId = memberId;
  }

  step(memberEpoch: number = this.#epoch): void {
    const { coordinator, journal } = this.#rig;
    const classic = coordinator.groups.get('g');
    if (classic?.members.size === 0) coordinator.groups.forget('g');
    const group = classic !== undefined && classic.members.size > 0 ? coordinator.upgrade(classic) : coordinator.consumers.open('g');
    if (typeof group === 'string') assert.fail(group);
    const said = {
      memberId: this.#memberId,
      memberEpoch,
      instanceId: null,
      rackId: null,
      clientId: 'c',
      clientHost: '',
      rebalanceTimeoutMs: 300_000,
      assignor: null,
      topicNames: ['t'],
      pattern: null,
      matched: null,
      owned: new Set(this.owned.map((partition) => topicPartition('id', partition))),
    };
    const answer = group.heartbeat(said, journal.clock.monotonicMs());
    coordinator.consumers.save(group);
    assert.equal(answer.errorCode, ERROR.none);
    this.#epoch = answer.memberEpoch;
    if (answer.assignment !== null) this.owned = byTopic(answer.assignment)[0]?.partitions ?? [];
  }

  leave(): void {
    if (this.#epoch > 0) this.step(-1);
  }
}

async function play(seed: number): Promise<Set<string>> {
  const random = new SeededRandom(seed);
  const rig = new Rig();
  const clients: Client[] = [];
  const kinds = new Set<string>();
  const turn = async (client: Client | undefined): Promise<void> => {
    client?.step();
    rig.pass(100);
    rig.coordinators.onTick();
    await rig.journal.settle();
    const owned = clients.flatMap((each) => each.owned);
    assert.equal(new Set(owned).size, owned.length, `seed ${seed}: a partition has two owners`);
  };
  for (let change = 0; change < 10; change += 1) {
    const kind = change < 2 ? 0 : random.below(4);
    if (kind === 0) clients.push(new ClassicClient(rig, seed % 2 === 0));
    else if (kind === 1) clients.push(new ModernClient(rig, `m${change}`));
    else clients.splice(random.below(Math.max(1, clients.length)), 1)[0]?.leave();
    for (let steps = random.below(12); steps > 0; steps -= 1) await turn(clients[random.below(Math.max(1, clients.length))]);
    if (change % 3 !== 0 || clients.length === 0) continue;
    for (let steps = 0; steps < 80; steps += 1) await turn(clients[steps % clients.length]);
    const counts = clients.map(({ owned }) => owned.length);
    assert.equal(clients.flatMap(({ owned }) => owned).length, PARTITIONS, `seed ${seed}: ${counts}`);
    assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, `seed ${seed}: ${counts}`);
    const { type } = rig.coordinator.view('g');
    assert.equal(type, clients.some((client) => client instanceof ModernClient) ? 'consumer' : 'classic');
    kinds.add(`${type} with ${new Set(clients.map(({ constructor: { name } }) => name)).size} protocols`);
  }
  return kinds;
}

test('kafka group: eager and cooperative members share partitions with members of KIP-848 while the group changes its protocol', async () => {
  const kinds = new Set<string>();
  for (let seed = 1; seed <= 60; seed += 1) for (const kind of await play(seed)) kinds.add(kind);
  assert.deepEqual([...kinds].sort(), ['classic with 1 protocols', 'consumer with 1 protocols', 'consumer with 2 protocols']);
});
