import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SeededRandom } from '../../../../src/base/random.js';
import type { ConsumerGroup } from '../../../../src/protocols/kafka/groups/consumer-group.js';
import { ConsumerGroups } from '../../../../src/protocols/kafka/groups/consumer-groups.js';
import { SESSION_MS } from '../../../../src/protocols/kafka/groups/consumer-member.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { countOf, seededRandom } from '../../../durability/run-options.js';
import { JournalRig } from '../../../journal/log/rig.js';
import { TestTopics } from './consumer-rig.js';

/*
  Members come, go, die, are away, miss answers and subscribe to other topics, while topics change and the broker starts again. No partition is ever with two
  of them, and when it is quiet all partitions are with somebody. `TEST_SEED` plays a history again, `GROUP_STEPS` makes it longer.
*/

const STEPS = countOf('GROUP_STEPS', 2000);
const CLIENTS = 8;
const TOPICS = ['a', 'b', 'c'];
const ASSIGNORS = ['uniform', 'range', null] as const;

/** What the group's coordinator is to the clients, over all of its lives. */
class Coordinator {
  nowMs = 1_000_000;
  readonly topics: TestTopics = new TestTopics();
  readonly #journal = new JournalRig({ store: openMemoryStore(new MemoryDisk()) }).journal;
  #groups: ConsumerGroups;

  constructor() {
    this.#groups = this.#start();
  }

  get group(): ConsumerGroup {
    return this.#groups.open('g');
  }

  save(): void {
    this.#groups.save(this.group);
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.#groups.onTick(this.nowMs);
  }

  restart(): void {
    const { epoch } = this.group;
    this.#groups = this.#start();
    assert.ok(this.group.epoch >= epoch, 'epochs do not go back');
  }

  #start(): ConsumerGroups {
    const topics = { all: () => this.topics.all(), find: (_: string, name: string) => this.topics.find(name) };
    return new ConsumerGroups(this.#journal.groups[0], topics, this.nowMs);
  }
}

/** Does what Kafka's clients do with the answers. */
class Client {
  owned: ReadonlySet<string> = new Set();
  readonly #coordinator: Coordinator;
  readonly #random: SeededRandom;
  readonly #instanceId: string | null;
  #id: string;
  #epoch = 0;
  /** What it was told to have, until it has it. */
  #told: ReadonlySet<string> | null = null;
  /** It has not said yet what it has now. */
  #isChanged = false;
  /** It has other wishes, or does not know whether it was heard. */
  #saysAll = false;
  #topicNames: readonly string[] = TOPICS;

  constructor(id: string, coordinator: Coordinator, random: SeededRandom) {
    this.#id = id;
    this.#instanceId = random.below(3) === 0 ? `static ${id}` : null;
    this.#coordinator = coordinator;
    this.#random = random;
  }

  heartbeat(mayMissAnswer: boolean): void {
    const answer = this.#say(this.#epoch, this.#epoch === 0 || this.#saysAll);
    // What it says when it has missed an answer is what it has: it does not take over anything at that time.
    this.#saysAll = mayMissAnswer && this.#told === null;
    if (this.#saysAll) return;
    this.#isChanged = false;
    if (answer.errorCode !== 0) this.die();
    else {
      this.#epoch = answer.memberEpoch;
      this.#told = answer.assignment === null ? this.#told : new Set(answer.assignment);
    }
  }

  takeOver(): void {
    if (this.#told === null) return;
    this.owned = this.#told;
    this.#told = null;
    this.#isChanged = true;
  }

  leave(): void {
    if (this.#epoch === 0) return;
    this.#say(this.#instanceId !== null && this.#random.below(2) === 0 ? -2 : -1, false);
    this.crash();
  }

  /** It begins anew, and the broker knows nothing of that. */
  crash(): void {
    this.die();
    this.#id += "'";
  }

  subscribe(topicNames: readonly string[]): void {
    this.#topicNames = topicNames;
    this.#saysAll = true;
  }

  /** It gives up everything, and will join again. */
  die(): void {
    this.owned = new Set();
    this.#told = null;
    this.#epoch = 0;
    this.#isChanged = false;
  }

  #say(memberEpoch: number, isWhole: boolean) {
    const { group, nowMs } = this.#coordinator;
    const said = {
      ...{ memberId: this.#id, memberEpoch, instanceId: this.#instanceId, rackId: null, clientId: 'c', clientHost: '' },
      ...{
        rebalanceTimeoutMs: isWhole ? 10 * SESSION_MS : null,
        topicNames: isWhole ? this.#topicNames : null,
        matched: [],
        pattern: null,
      },
      ...{ assignor: isWhole ? ASSIGNORS[this.#random.below(3)] : null, owned: isWhole || this.#isChanged ? this.owned : null },
    };
    const answer = group.heartbeat(said, nowMs);
    this.#coordinator.save();
    return answer;
  }
}

function assertApart(clients: readonly Client[]): void {
  const all = clients.flatMap(({ owned }) => [...owned]);
  assert.equal(new Set(all).size, all.length, 'no partition is with two members');
}

test('kafka consumer group: whatever happens, no partition is with two members, and in the end each is with one', (context) => {
  const random = seededRandom();
  context.diagnostic(`seed ${random.seed}`);
  const coordinator = new Coordinator();
  for (const name of TOPICS) coordinator.topics.set(name, 1 + random.below(9));
  const clients = Array.from({ length: CLIENTS }, (_, at) => new Client(`m${at}`, coordinator, random));
  for (let step = 0; step < STEPS; step += 1) {
    const client = clients[random.below(CLIENTS)];
    const event = random.below(100);
    if (event < 50) client.heartbeat(random.below(10) === 0);
    else if (event < 85) client.takeOver();
    else if (event < 88) client.leave();
    else if (event < 89) client.die();
    else if (event < 90) client.crash();
    else if (event < 92) client.subscribe(TOPICS.filter(() => random.below(2) === 0));
    else if (event < 94) coordinator.topics.set(TOPICS[random.below(TOPICS.length)], random.below(9));
    else if (event < 95) coordinator.restart();
    else coordinator.pass(random.below(500));
    assertApart(clients);
  }
  for (const name of TOPICS) coordinator.topics.set(name, 5);
  for (const client of clients) client.subscribe(TOPICS);
  for (let round = 0; round < 40; round += 1) {
    for (const client of clients) {
      client.heartbeat(false);
      client.takeOver();
      assertApart(clients);
    }
    coordinator.pass(SESSION_MS / 10);
  }
  assert.equal(coordinator.group.state, 'Stable');
  assert.equal(
    clients.reduce((sum, { owned }) => sum + owned.size, 0),
    5 * TOPICS.length,
  );
});
