import { DELETE_RECORDS, FETCH, LIST_OFFSETS, OFFSET_FOR_LEADER_EPOCH } from '../../../src/protocols/kafka/messages/records.js';
import type { RequestOf } from '../../../src/protocols/kafka/wire/api.js';
import type { Draft, Message } from '../../../src/protocols/kafka/wire/fields.js';
import { isStructure } from './compare.js';
import type { History } from './history.js';
import { FIRST_TIMESTAMP, type Producers } from './producers.js';
import type { Partition, Topics } from './topics.js';

const MIB = 2 ** 20;
const HAS_SESSIONS = 7;
const [LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED] = [-1, -2, -3, -4, -5];

interface Session {
  readonly sessionId: number;
  readonly version: number;
  readonly isolationLevel: number;
  epoch: number;
}

type Fetched = Message<(typeof FETCH)['definition']['response']>;
type FetchedTopic = Pick<RequestOf<typeof FETCH>['topics'][number], 'topic' | 'topicId'> & {
  readonly partitions: readonly { partition: number; fetchOffset: number; partitionMaxBytes: number; currentLeaderEpoch: number }[];
};

/** A broker may list more aborted transactions than the fetched records have, and may leave an empty list out. */
function abortedAmong({ abortedTransactions, records }: Fetched['responses'][number]['partitions'][number]): unknown[] {
  const last: unknown = Array.isArray(records) ? records.at(-1) : undefined; // They have been decoded.
  const lastOffset = isStructure(last) ? Number(last.lastOffset) : -1;
  return (abortedTransactions ?? []).filter(({ firstOffset }) => firstOffset <= lastOffset);
}

/** The steps that read records and offsets, and the one that deletes records. */
export class Readers {
  readonly #history: History;
  readonly #topics: Topics;
  readonly #producers: Producers;
  /** Topics from which records were deleted. */
  readonly #truncated = new Set<string>();
  #session: Session | null = null;

  constructor(history: History, topics: Topics, producers: Producers) {
    this.#history = history;
    this.#topics = topics;
    this.#producers = producers;
  }

  async fetch(): Promise<void> {
    const { dice } = this.#history;
    await this.#fetch(dice.version(FETCH), {
      maxWaitMs: dice.mostly(0, 20),
      minBytes: dice.pick([0, 1, 1, MIB]),
      maxBytes: dice.mostly(50 * MIB, 1, 0),
      isolationLevel: dice.between(0, 1),
      topics: this.#wanted(true),
      forgottenTopicsData: [],
    });
  }

  /** Reads every partition from its start, at both isolation levels. */
  async fetchAll(): Promise<void> {
    const all = this.#topics.live.map((topic) => ({ topic, indexes: Array.from({ length: topic.partitionCount }, (_, index) => index) }));
    const starts = await this.#history.ask(LIST_OFFSETS, 7, {
      replicaId: -1,
      isolationLevel: 0,
      timeoutMs: 30_000,
      topics: all.map(({ topic, indexes }) => ({
        name: topic.name,
        partitions: indexes.map((partitionIndex) => ({ partitionIndex, timestamp: EARLIEST })),
      })),
    });
    const topics = all.map(({ topic: { name, topicId }, indexes }) => {
      const offsets = starts?.topics.find((each) => each.name === name)?.partitions ?? [];
      const startOf = (index: number): number => offsets.find(({ partitionIndex }) => partitionIndex === index)?.offset ?? 0;
      const partitions = indexes.map((partition) => ({ partition, fetchOffset: startOf(partition), partitionMaxBytes: MIB }));
      return { topic: name, topicId, partitions };
    });
    for (const isolationLevel of [0, 1])
      await this.#fetch(12, { maxWaitMs: 0, minBytes: 0, isolationLevel, topics, forgottenTopicsData: [] });
  }

  /** Opens a fetch session, or goes on with it. */
  async fetchInSession(): Promise<void> {
    const { dice } = this.#history;
    const session = this.#session;
    const version = session?.version ?? dice.version(FETCH, HAS_SESSIONS);
    const isolationLevel = session?.isolationLevel ?? dice.between(0, 1);
    const topics = session === null || dice.chance(50) ? this.#wanted(false) : [];
    const { topic, index } = this.#topics.partition();
    const forgets = session !== null && topics.length === 0 && dice.chance(30);
    const sessionEpoch = session === null ? 0 : dice.mostly(session.epoch, session.epoch + 1, 0, -1);
    const answer = await this.#fetch(version, {
      maxWaitMs: 0,
      minBytes: 1,
      isolationLevel,
      sessionId: session === null ? 0 : dice.chance(4) ? 2_000_000_001 : session.sessionId,
      sessionEpoch,
      topics,
      forgottenTopicsData: forgets ? [{ topic: topic.name, topicId: topic.topicId, partitions: [index] }] : [],
    });
    if (answer?.errorCode !== 0) return;
    this.#session = answer.sessionId === 0 ? null : { sessionId: answer.sessionId, version, isolationLevel, epoch: sessionEpoch + 1 };
  }

  async listOffsets(): Promise<void> {
    const { dice } = this.#history;
    // Apache Kafka also finds the latest timestamp among deleted records.
    const latestOf = (name: string): number =>
      this.#topics.withAppendTime.has(name) || this.#truncated.has(name) ? LATEST : MAX_TIMESTAMP;
    const timestamp = (name: string): number =>
      dice.chance(40)
        ? FIRST_TIMESTAMP + dice.between(-1, 21) * 1000
        : dice.mostly(dice.pick([LATEST, LATEST, EARLIEST, latestOf(name)]), EARLIEST_LOCAL, LATEST_TIERED, 0, -9);
    const topics = this.#topics.partitions().map(({ topic, indexes }) => ({
      name: topic.name,
      partitions: dice
        .mostly(indexes, [...indexes, indexes[0]])
        .map((partitionIndex) => ({ partitionIndex, timestamp: timestamp(topic.name), currentLeaderEpoch: this.#leaderEpoch() })),
    }));
    const request = { replicaId: -1, isolationLevel: dice.between(0, 1), topics, timeoutMs: 30_000 };
    await this.#history.ask(LIST_OFFSETS, dice.version(LIST_OFFSETS), request);
  }

  async endOfEpoch(): Promise<void> {
    const { dice } = this.#history;
    const { topic, index } = this.#topics.partition();
    const partitions = [{ partition: index, currentLeaderEpoch: this.#leaderEpoch(), leaderEpoch: dice.pick([0, 0, 0, 1, -1]) }];
    await this.#history.ask(OFFSET_FOR_LEADER_EPOCH, dice.version(OFFSET_FOR_LEADER_EPOCH), {
      topics: [{ topic: topic.name, partitions }],
    });
  }

  async deleteRecords(): Promise<void> {
    const { dice } = this.#history;
    const partition = this.#topics.partition();
    const offset = dice.chance(15) ? dice.pick([-1, -1, -2]) : this.#offsetIn(partition);
    const topics = [{ name: partition.topic.name, partitions: [{ partitionIndex: partition.index, offset }] }];
    this.#truncated.add(partition.topic.name);
    this.#history.facts.deletedBefore.add(offset);
    await this.#history.ask(DELETE_RECORDS, dice.version(DELETE_RECORDS), { topics, timeoutMs: 30_000 });
  }

  /** A topic may come in several parts. */
  #fetch(version: number, request: Draft<(typeof FETCH)['definition']['request']>): Promise<Fetched | null> {
    return this.#history.ask(FETCH, version, request, ({ responses, ...rest }) => ({
      ...rest,
      partitions: responses.flatMap(({ topic, topicId, partitions }) =>
        partitions.map((partition) => ({ topic, topicId, ...partition, abortedTransactions: abortedAmong(partition) })),
      ),
    }));
  }

  #wanted(hasLimits: boolean): FetchedTopic[] {
    const { dice } = this.#history;
    return this.#topics.partitions().map(({ topic, indexes }) => {
      const limits = this.#topics.recompressed.has(topic.name) ? [1, 0] : [1, 0, 150, 300, 500];
      const partitions = indexes.map((index) => ({
        partition: index,
        fetchOffset: this.#offsetIn({ topic, index }),
        partitionMaxBytes: hasLimits && dice.chance(25) ? dice.pick(limits) : MIB,
        currentLeaderEpoch: this.#leaderEpoch(),
      }));
      return { topic: topic.name, topicId: topic.topicId, partitions };
    });
  }

  #offsetIn(partition: Partition): number {
    const { dice } = this.#history;
    const end = this.#producers.endOf(partition);
    return dice.mostly(dice.pick([0, end, dice.between(0, end), dice.between(0, end)]), end + 1, end + 1000, -1);
  }

  #leaderEpoch(): number {
    const { dice } = this.#history;
    return dice.chance(3) ? 1 : dice.pick([-1, 0]);
  }
}
