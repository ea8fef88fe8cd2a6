import { CONSUMER_GROUP_DESCRIBE } from '../../../src/protocols/kafka/messages/consumer-groups.js';
import { DELETE_GROUPS, DESCRIBE_GROUPS, FIND_COORDINATOR, LIST_GROUPS } from '../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT, OFFSET_DELETE, OFFSET_FETCH } from '../../../src/protocols/kafka/messages/offsets.js';
import type { RequestOf, ResponseOf } from '../../../src/protocols/kafka/wire/api.js';
import { NO_ID } from '../../protocols/kafka/requests.js';
import type { History } from './history.js';
import type { Topics } from './topics.js';

type Offsets = RequestOf<typeof OFFSET_COMMIT>['topics'];

/** Who commits offsets: a member of a group, or a client that is none. */
export interface Speaker {
  readonly groupId: string;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly generationIdOrMemberEpoch: number;
}

/** A group with members, of either protocol. */
export interface Membership {
  readonly groupId: string;
  /** A member, now and then with a wrong id or generation; null if there are no members. */
  speaker(): Speaker | null;
}

/** The steps about offsets, and those of admin clients about groups. */
export class Groups {
  readonly #history: History;
  readonly #topics: Topics;
  readonly #memberships: readonly Membership[];
  readonly #ids: readonly string[];

  constructor(history: History, topics: Topics, memberships: readonly Membership[]) {
    this.#history = history;
    this.#topics = topics;
    this.#memberships = memberships;
    this.#ids = [`${history.prefix}offsets`, ...memberships.map(({ groupId }) => groupId)];
  }

  speaker(): Speaker {
    const { dice } = this.#history;
    const member = this.#memberships.length > 0 && dice.chance(70) ? dice.pick(this.#memberships).speaker() : null;
    if (member !== null) return member;
    return {
      groupId: this.#id(),
      memberId: dice.mostly('', 'nobody'),
      groupInstanceId: null,
      generationIdOrMemberEpoch: dice.mostly(-1, 0, 1),
    };
  }

  /** Apache Kafka creates the group of a client that is no member even if all its metadata is too long, so only members send such. */
  offsets({ generationIdOrMemberEpoch: generation }: Pick<Speaker, 'generationIdOrMemberEpoch'>): Offsets {
    const { dice } = this.#history;
    return this.#topics.partitions().map(({ topic, indexes }) => ({
      name: topic.name,
      topicId: NO_ID,
      partitions: indexes.map((partitionIndex) => ({
        partitionIndex,
        committedOffset: dice.mostly(dice.between(0, 99), -1, -5),
        committedLeaderEpoch: dice.pick([-1, 0, 3]),
        committedMetadata: dice.mostly(dice.pick(['', 'note', null]), 'm'.repeat(4096), 'm'.repeat(generation < 0 ? 4096 : 4097)),
      })),
    }));
  }

  async commit(speaker: Speaker = this.speaker()): Promise<void> {
    const topics = this.offsets(speaker);
    const answer = await this.#history.ask(OFFSET_COMMIT, this.#history.dice.version(OFFSET_COMMIT), { ...speaker, topics });
    this.noteCommit(speaker.groupId, topics, answer?.topics ?? []);
  }

  noteCommit(groupId: string, asked: Offsets, answered: ResponseOf<typeof OFFSET_COMMIT>['topics']): void {
    const { latestOffsets } = this.#history.facts;
    for (const { name, partitions } of asked)
      for (const { partitionIndex, committedOffset } of partitions) {
        const results = answered.find((topic) => topic.name === name)?.partitions;
        if (results?.find((result) => result.partitionIndex === partitionIndex)?.errorCode !== 0) continue;
        latestOffsets.set(`${groupId} ${name} ${partitionIndex}`, committedOffset);
      }
  }

  async fetchOffsets(speaker: Speaker = this.speaker()): Promise<void> {
    const { dice } = this.#history;
    const version = dice.version(OFFSET_FETCH);
    const named = this.#topics.partitions().map(({ topic, indexes }) => ({ name: topic.name, topicId: NO_ID, partitionIndexes: indexes }));
    const topics = version >= 2 && dice.chance(50) ? null : named;
    const { groupId, memberId, generationIdOrMemberEpoch: memberEpoch } = speaker;
    const groups = [dice.chance(50) ? { groupId, topics } : { groupId, topics, memberId, memberEpoch }];
    if (dice.chance(20)) groups.push({ groupId: `${this.#history.prefix}other`, topics });
    await this.#history.ask(OFFSET_FETCH, version, { groupId, topics, groups, requireStable: dice.chance(50) });
  }

  /** Reads all offsets of all groups. */
  async fetchAll(): Promise<void> {
    await this.#history.ask(OFFSET_FETCH, 8, { groupId: '', groups: this.#ids.map((groupId) => ({ groupId, topics: null })) });
  }

  async deleteOffsets(): Promise<void> {
    const topics = this.#topics.partitions().map(({ topic, indexes }) => ({
      name: topic.name,
      partitions: indexes.map((partitionIndex) => ({ partitionIndex })),
    }));
    await this.#history.ask(OFFSET_DELETE, 0, { groupId: this.#id(), topics });
  }

  async describe(groupId: string = this.#id()): Promise<void> {
    const { dice } = this.#history;
    const includeAuthorizedOperations = dice.chance(20);
    if (dice.chance(80))
      await this.#history.ask(DESCRIBE_GROUPS, dice.version(DESCRIBE_GROUPS), { groups: [groupId], includeAuthorizedOperations });
    else {
      // The members of a consumer group are compared when it is stable: see consumer-group.ts.
      const request = { groupIds: [groupId], includeAuthorizedOperations };
      await this.#history.ask(CONSUMER_GROUP_DESCRIBE, dice.version(CONSUMER_GROUP_DESCRIBE), request, ({ groups }) =>
        groups.map(({ errorCode, groupState, authorizedOperations }) => ({ errorCode, groupState, authorizedOperations })),
      );
    }
  }

  async list(): Promise<void> {
    const { dice } = this.#history;
    const statesFilter = dice.pick([[], [], ['Stable'], ['empty', 'Dead'], ['none']]);
    const typesFilter = dice.pick([[], [], ['classic'], ['Consumer'], ['none']]);
    await this.#history.ask(LIST_GROUPS, dice.version(LIST_GROUPS), { statesFilter, typesFilter });
  }

  async delete(): Promise<void> {
    const { dice } = this.#history;
    await this.#history.ask(DELETE_GROUPS, dice.version(DELETE_GROUPS), { groupsNames: dice.some(this.#ids) });
  }

  async findCoordinator(): Promise<void> {
    const { dice } = this.#history;
    const request = { key: this.#id(), keyType: dice.between(0, 1), coordinatorKeys: dice.some(this.#ids) };
    await this.#history.ask(FIND_COORDINATOR, dice.version(FIND_COORDINATOR), request);
  }

  async tearDown(): Promise<void> {
    await this.#history.onBoth((side) => side.ask(DELETE_GROUPS, 2, { groupsNames: this.#ids }, 'last'));
  }

  #id(): string {
    return this.#history.dice.pick(this.#ids);
  }
}
