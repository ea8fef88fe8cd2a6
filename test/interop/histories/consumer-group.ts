import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { CONSUMER_GROUP_DESCRIBE, CONSUMER_GROUP_HEARTBEAT } from '../../../src/protocols/kafka/messages/consumer-groups.js';
import { LEAVE_GROUP } from '../../../src/protocols/kafka/messages/groups.js';
import type { RequestOf } from '../../../src/protocols/kafka/wire/api.js';
import type { Membership, Speaker } from './groups.js';
import type { History } from './history.js';
import type { Side } from './side.js';

const [JOINS, LEAVES, IS_AWAY] = [0, -1, -2];
/** A partition changes its owner in three heartbeats. */
const ROUNDS = 4;
const KEEP_ALIVE_MS = 5000;

type Heartbeat = RequestOf<typeof CONSUMER_GROUP_HEARTBEAT>;
type Owned = NonNullable<Heartbeat['topicPartitions']>;

interface Member {
  readonly memberId: string;
  readonly instanceId: string | null;
  epoch: number;
  /** Which member gets which partition is the assignor's choice, so each broker has its own. */
  readonly owned: Map<Side, Owned>;
  /** They differ between the brokers only while the group is not stable. */
  readonly epochs: Map<Side, number>;
}

const NO_CHANGE = {
  instanceId: null,
  rackId: null,
  rebalanceTimeoutMs: -1,
  subscribedTopicNames: null,
  subscribedTopicRegex: null,
  serverAssignor: null,
  topicPartitions: null,
};

/** A group of the consumer protocol (KIP-848). After each change, all members send heartbeats until the group is stable. */
export class ConsumerGroup implements Membership {
  readonly groupId: string;
  readonly #history: History;
  #members: Member[] = [];
  #joins = 0;
  #keptAliveMs = Date.now();

  constructor(history: History) {
    this.#history = history;
    this.groupId = `${history.prefix}consumers`;
  }

  /**
   * An earlier epoch counts for the partitions that the member has had since then (KIP-1251). Which those are depends on the assignor, so only a
   * member that is alone uses one.
   */
  speaker(): Speaker | null {
    const { dice } = this.#history;
    if (this.#members.length === 0) return null;
    const { memberId, instanceId, epoch } = dice.pick(this.#members);
    const earlier = this.#joins === 1 && dice.chance(30) ? dice.between(1, epoch) : epoch;
    return {
      groupId: this.groupId,
      memberId: dice.mostly(memberId, 'nobody', ''),
      groupInstanceId: instanceId,
      generationIdOrMemberEpoch: dice.mostly(earlier, epoch + 1, -1),
    };
  }

  async join(): Promise<void> {
    const { dice } = this.#history;
    const instanceId = dice.chance(35) ? `instance-${dice.between(1, 2)}` : null;
    await this.#join(instanceId, this.#subscription());
    await this.settle();
  }

  async subscribe(): Promise<void> {
    if (this.#members.length === 0) return await this.join();
    const member = this.#history.dice.pick(this.#members);
    await this.#beat(member, { subscribedTopicNames: this.#subscription() });
    await this.settle();
  }

  /** A member leaves or is removed. A static member may restart instead. */
  async leave(): Promise<void> {
    const { dice } = this.#history;
    if (this.#members.length === 0) return await this.join();
    const member = dice.pick(this.#members);
    const { memberId, instanceId } = member;
    this.#members = this.#members.filter((each) => each !== member);
    if (instanceId !== null && dice.chance(70)) {
      await this.#beat(member, { memberEpoch: IS_AWAY, instanceId });
      await this.#join(instanceId, this.#subscription());
    } else if (dice.chance(25)) {
      const members = [{ memberId: instanceId === null ? memberId : '', groupInstanceId: instanceId }];
      await this.#history.ask(LEAVE_GROUP, dice.version(LEAVE_GROUP, 3), { groupId: this.groupId, memberId: '', members });
    } else await this.#beat(member, { memberEpoch: LEAVES, instanceId });
    await this.settle();
  }

  /** A heartbeat that is refused. */
  async beatWrongly(): Promise<void> {
    const { dice } = this.#history;
    const member =
      this.#members.length === 0
        ? { memberId: 'nobody', instanceId: null, epoch: 1, owned: new Map(), epochs: new Map() }
        : dice.pick(this.#members);
    const joining = { memberId: 'new', memberEpoch: JOINS, rebalanceTimeoutMs: 1000, subscribedTopicNames: [], topicPartitions: [] };
    const fault = dice.pick<Partial<Heartbeat>>([
      { groupId: '' },
      { groupId: `${this.#history.prefix}other` },
      { memberId: '' },
      { memberId: 'nobody' },
      { memberId: 'nobody', memberEpoch: LEAVES },
      { memberId: 'nobody', instanceId: 'instance-1' },
      { memberEpoch: member.epoch + 1 },
      { memberEpoch: -3 },
      { memberEpoch: IS_AWAY },
      { instanceId: '' },
      { instanceId: 'unknown' },
      { rackId: '' },
      { serverAssignor: 'none' },
      this.#members.length === 0 ? {} : { subscribedTopicRegex: '(' },
      { ...joining, rebalanceTimeoutMs: -1 },
      { ...joining, subscribedTopicNames: null },
      { ...joining, topicPartitions: null },
    ]);
    await this.#beat(member, fault, 1);
  }

  /** Also after a change of topics, which the members hear of with their heartbeats. */
  async settle(): Promise<void> {
    if (this.#joins === 0) return;
    const isAlone = this.#members.length === 1 && this.#joins === 1;
    if (isAlone) for (let round = 0; round < ROUNDS; round += 1) await this.#beat(this.#members[0], {}, 1, true);
    else await this.#history.onBoth((side) => this.#beatUntilStable(side));
    const request = { groupIds: [this.groupId], includeAuthorizedOperations: false };
    const answer = await this.#history.ask(
      CONSUMER_GROUP_DESCRIBE,
      this.#history.dice.version(CONSUMER_GROUP_DESCRIBE),
      request,
      ({ groups }) => {
        const [{ members, ...group }] = groups;
        const assigned = members.flatMap(({ assignment }) =>
          assignment.topicPartitions.flatMap(({ topicName, partitions }) => partitions.map((index) => `${topicName} ${index}`)),
        );
        return { ...group, assigned, members: members.map((member) => ({ ...member, assignment: null, targetAssignment: null })) };
      },
    );
    for (const member of this.#members)
      member.epoch = answer?.groups[0].members.find(({ memberId }) => memberId === member.memberId)?.memberEpoch ?? member.epoch;
  }

  /** On a busy machine, a history may take longer than the session of a member. */
  async keepAlive(): Promise<void> {
    if (Date.now() - this.#keptAliveMs < KEEP_ALIVE_MS) return;
    this.#keptAliveMs = Date.now();
    await this.#history.onBoth((side) => this.#beatUntilStable(side));
  }

  async tearDown(): Promise<void> {
    const members = this.#members.map(({ memberId }) => ({ memberId }));
    await this.#history.onBoth((side) => side.ask(LEAVE_GROUP, 3, { groupId: this.groupId, memberId: '', members }, 'last'));
  }

  async #join(instanceId: string | null, subscribedTopicNames: readonly string[]): Promise<void> {
    const { dice } = this.#history;
    this.#joins += 1;
    const member = { memberId: `consumer-${this.#joins}`, instanceId, epoch: JOINS, owned: new Map(), epochs: new Map() };
    const joining = {
      instanceId,
      rebalanceTimeoutMs: 300_000,
      subscribedTopicNames,
      topicPartitions: [],
      rackId: dice.mostly(null, 'rack'),
    };
    if ((await this.#beat(member, joining)) === ERROR.none) this.#members.push(member);
  }

  /** @param acknowledges the member reports the partitions that it has. @returns the error code. */
  async #beat(
    member: Member,
    fields: Partial<Heartbeat>,
    version = this.#history.dice.between(0, 1),
    acknowledges = false,
  ): Promise<number> {
    const request = { ...NO_CHANGE, groupId: this.groupId, memberId: member.memberId, memberEpoch: member.epoch, ...fields };
    const answers = await this.#history.onBoth(async (side) => {
      const owned = acknowledges ? { topicPartitions: member.owned.get(side) ?? [] } : {};
      const answer = await side.ask(CONSUMER_GROUP_HEARTBEAT, version, { ...request, ...owned });
      if (answer?.assignment) member.owned.set(side, answer.assignment.topicPartitions);
      if (answer?.errorCode === ERROR.none) member.epochs.set(side, answer.memberEpoch);
      // With several members, the assignor's choice decides what a member gets, and whether it must give something up before its epoch rises.
      return this.#joins > 1 && answer?.errorCode === ERROR.none
        ? { ...answer, assignment: null, memberEpoch: Math.min(1, answer.memberEpoch) }
        : answer;
    });
    this.#history.check('ConsumerGroupHeartbeat', version, request, ...answers);
    member.epoch = member.epochs.get(this.#history.sides[1]) ?? member.epoch;
    return answers[1]?.errorCode ?? -1;
  }

  async #beatUntilStable(side: Side): Promise<void> {
    for (let round = 0; round < ROUNDS; round += 1)
      for (const member of this.#members) {
        const place = { groupId: this.groupId, memberId: member.memberId, memberEpoch: member.epochs.get(side) ?? member.epoch };
        const answer = await side.ask(CONSUMER_GROUP_HEARTBEAT, 1, {
          ...NO_CHANGE,
          ...place,
          topicPartitions: member.owned.get(side) ?? [],
        });
        if (answer?.errorCode === ERROR.none) member.epochs.set(side, answer.memberEpoch);
        if (answer?.assignment) member.owned.set(side, answer.assignment.topicPartitions);
      }
  }

  #subscription(): string[] {
    const { dice, prefix } = this.#history;
    return dice.mostly(dice.some(['a', 'b']), ['missing'], ['a', 'missing']).map((name) => prefix + name);
  }
}
