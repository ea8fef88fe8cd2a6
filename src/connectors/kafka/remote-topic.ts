import { type KafkaCluster, NO_TOPIC_ID, type TopicLayout } from '../../clients/kafka/kafka-cluster.js';
import { KafkaError } from '../../clients/kafka/kafka-error.js';
import { OFFSET_COMMIT } from '../../protocols/kafka/messages/offsets.js';
import { FETCH, LIST_OFFSETS } from '../../protocols/kafka/messages/records.js';
import type { Message } from '../../protocols/kafka/wire/fields.js';

const READ_COMMITTED = 1;
/** For all leaders together. Kafka still sends a single batch that is larger. */
const FETCH_BYTES_MAX = 4 * 2 ** 20;
const PARTITION_BYTES_MAX = 2 ** 20;
/** Later versions name a topic by its id. */
const FETCH_BY_NAME_VERSION = 12;
const LIST_MS_MAX = 15_000;
const TIMESTAMP_OF = { earliest: -2, latest: -1 } as const;

export type FetchedPartition = Message<typeof FETCH.definition.response>['responses'][number]['partitions'][number];

/** The requests of a consumer, for a topic and its leaders as they were at one moment. */
export class RemoteTopic {
  readonly name: string;
  readonly layout: TopicLayout;
  readonly #cluster: KafkaCluster;

  static async describe(cluster: KafkaCluster, name: string): Promise<RemoteTopic> {
    const [layout] = await cluster.describe([name], false);
    if (layout.errorCode !== 0) throw new KafkaError(layout.errorCode, `the topic ${name}`);
    return new RemoteTopic(cluster, name, layout);
  }

  private constructor(cluster: KafkaCluster, name: string, layout: TopicLayout) {
    this.#cluster = cluster;
    this.name = name;
    this.layout = layout;
  }

  async offsetAt(partitionIndex: number, end: keyof typeof TIMESTAMP_OF): Promise<number> {
    const { leaderId, leaderEpoch: currentLeaderEpoch } = this.layout.partitions[partitionIndex];
    const calls = await this.#cluster.broker(leaderId);
    const { topics } = await calls.call(LIST_OFFSETS, {
      replicaId: -1,
      isolationLevel: READ_COMMITTED,
      timeoutMs: LIST_MS_MAX,
      topics: [{ name: this.name, partitions: [{ partitionIndex, currentLeaderEpoch, timestamp: TIMESTAMP_OF[end] }] }],
    });
    const [{ errorCode, offset }] = topics[0].partitions;
    if (errorCode !== 0) throw new KafkaError(errorCode, `partition ${partitionIndex} of ${this.name}`);
    return offset;
  }

  /** Asks all leaders at once. @param round rotates the partitions, because a broker fills its answer from the first one on. */
  fetch(offsets: readonly number[], maxWaitMs: number, round: number): Promise<PromiseSettledResult<FetchedPartition[]>[]> {
    const { topicId, partitions: all } = this.layout;
    const first = round % all.length;
    const byLeader = Map.groupBy([...all.slice(first), ...all.slice(0, first)], ({ leaderId }) => leaderId);
    const limits = { maxWaitMs, minBytes: 1, maxBytes: Math.ceil(FETCH_BYTES_MAX / byLeader.size), isolationLevel: READ_COMMITTED };
    this.#cluster.beginRound();
    const fetches = [...byLeader].map(async ([leader, own]) => {
      const partitions = own.map(({ partitionIndex, leaderEpoch }) => ({
        partition: partitionIndex,
        currentLeaderEpoch: leaderEpoch,
        fetchOffset: offsets[partitionIndex],
        partitionMaxBytes: PARTITION_BYTES_MAX,
      }));
      const request = { ...limits, forgottenTopicsData: [], topics: [{ topic: this.name, topicId, partitions }] };
      const calls = await this.#cluster.broker(leader);
      const { errorCode, responses } = await calls.call(FETCH, request, topicId === NO_TOPIC_ID ? FETCH_BY_NAME_VERSION : undefined);
      if (errorCode !== 0) throw new KafkaError(errorCode, `the topic ${this.name}`);
      return responses.flatMap((topic) => topic.partitions).filter(({ partitionIndex }) => all[partitionIndex]?.leaderId === leader);
    });
    return Promise.allSettled(fetches);
  }

  /** Commits without joining the group, which Kafka allows while the group has no members. */
  async commit(groupId: string, offsets: readonly number[]): Promise<void> {
    const partitions = offsets.map((committedOffset, partitionIndex) => ({ partitionIndex, committedOffset }));
    const calls = await this.#cluster.coordinatorOf(groupId);
    const { topics } = await calls.call(OFFSET_COMMIT, {
      groupId,
      memberId: '',
      topics: [{ name: this.name, topicId: NO_TOPIC_ID, partitions }],
    });
    const failed = topics.flatMap((topic) => topic.partitions).find(({ errorCode }) => errorCode !== 0);
    if (failed !== undefined) throw new KafkaError(failed.errorCode, `the group ${groupId}`);
  }
}
