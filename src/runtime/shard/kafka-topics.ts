import { createHash } from 'node:crypto';
import { DEFAULT_TENANT } from '../../base/tenant-names.js';
import type { LogTarget } from '../../broker/model.js';
import type { StreamDefinition } from '../../broker/streams/definition.js';
import { heldTopics, ownTopicOf, topicsOfName } from '../../broker/streams/held-topics.js';
import type { StreamResolver } from '../../broker/streams/stream-resolver.js';
import type { KafkaTopic, KafkaTopics, TopicWish } from '../../protocols/kafka/ports.js';
import type { StreamChange, StreamRequests } from './stream-requests.js';

/** Hexadecimal digits of a topic's id that say whose cluster it is; the others are the number of its stream, which is never used again. */
const CLUSTER_DIGITS = 24;

/** Streams as topics of Kafka. */
export class StreamTopics implements KafkaTopics {
  readonly #resolver: StreamResolver;
  readonly #requests: StreamRequests;
  readonly #clusterId: () => string;
  #cluster = '';
  /** Made once for each definition. */
  readonly #topics = new WeakMap<StreamDefinition, KafkaTopic>();
  /** By tenant, made once for all streams as they are. */
  #lists = new Map<string, readonly KafkaTopic[]>();
  #listed: Iterable<StreamDefinition> = [];

  constructor(resolver: StreamResolver, requests: StreamRequests, clusterId: () => string) {
    this.#resolver = resolver;
    this.#requests = requests;
    this.#clusterId = clusterId;
  }

  all(tenant: string): readonly KafkaTopic[] {
    const { streams } = this.#resolver;
    if (streams !== this.#listed) {
      this.#listed = streams;
      this.#lists = new Map();
    }
    const known = this.#lists.get(tenant);
    if (known !== undefined) return known;
    const own = [...streams].filter((stream) => stream.tenant === tenant);
    const list = own.map((stream) => this.#topicOf(stream)).sort((a, b) => (a.name < b.name ? -1 : 1));
    this.#lists.set(tenant, list);
    return list;
  }

  find(tenant: string, name: string): KafkaTopic | null {
    const stream = this.#resolver.find(tenant, name);
    return stream === undefined ? null : this.#topicOf(stream);
  }

  findById(tenant: string, topicId: string): KafkaTopic | null {
    if (!topicId.startsWith(this.#prefix())) return null;
    const id = Number.parseInt(topicId.slice(CLUSTER_DIGITS), 16);
    for (const stream of this.#resolver.streams) if (stream.id === id && stream.tenant === tenant) return this.#topicOf(stream);
    return null;
  }

  logOf(tenant: string, { name }: KafkaTopic, partition: number): LogTarget | null {
    const stream = this.#resolver.find(tenant, name);
    return stream === undefined ? null : this.#resolver.partitionOf(stream, partition);
  }

  filtersOf(name: string): readonly string[] {
    return topicsOfName(name);
  }

  create(tenant: string, wish: TopicWish, done: (fault: string | null) => void): void {
    this.#change(tenant, { kind: 'create', ...saidOf(wish) }, done);
  }

  alter(tenant: string, wish: TopicWish, done: (fault: string | null) => void): void {
    const topic = this.find(tenant, wish.name);
    if (topic === null) done(`there is no topic "${wish.name}"`);
    else this.#change(tenant, changeOf(topic, wish), done);
  }

  delete(tenant: string, name: string, done: (fault: string | null) => void): void {
    this.#change(tenant, { kind: 'delete', name }, done);
  }

  #change(tenant: string, change: StreamChange, done: (fault: string | null) => void): void {
    if (tenant === DEFAULT_TENANT) this.#requests.ask(change, done);
    else done('topics of this tenant are made by operators');
  }

  #topicOf(stream: StreamDefinition): KafkaTopic {
    const known = this.#topics.get(stream);
    if (known !== undefined) return known;
    const { id, name, partitions, filters, settings, topicConfigs } = stream;
    const topicId = this.#prefix() + id.toString(16).padStart(32 - CLUSTER_DIGITS, '0');
    const own = ownTopicOf(name);
    const topic: KafkaTopic = {
      ...{ topicId, partitionCount: partitions, settings, topicConfigs },
      ...heldTopics(name, filters),
      records: { own, hasOthers: filters.length > 0 || own !== name },
    };
    this.#topics.set(stream, topic);
    return topic;
  }

  #prefix(): string {
    if (this.#cluster === '') this.#cluster = createHash('sha256').update(this.#clusterId()).digest('hex').slice(0, CLUSTER_DIGITS);
    return this.#cluster;
  }
}

/** As settings of streams have it. */
function saidOf({ name, partitionCount, retentionMs, retentionBytes, isCompacted, tombstoneMs, topicConfigs }: TopicWish) {
  const limits = { retention_time: retentionMs, retention_bytes: retentionBytes };
  return { name, partitions: partitionCount, ...limits, compact: isCompacted, tombstone_time: tombstoneMs, topicConfigs };
}

/** What the wish has that the topic has not, as this shard knows it. */
function changeOf({ settings, topicConfigs: before }: KafkaTopic, wish: TopicWish): StreamChange {
  const other = <Value>(wanted: Value | undefined, now: Value): Value | undefined => (wanted === now ? undefined : wanted);
  const { topicConfigs: after = before } = wish;
  const isIn = (configs: typeof before, name: string, value?: string): boolean =>
    configs.some((config) => config.name === name && (value === undefined || config.value === value));
  return {
    ...{ kind: 'alter', name: wish.name, partitions: wish.partitionCount },
    ...{
      retention_time: other(wish.retentionMs, settings.retention.timeMs),
      retention_bytes: other(wish.retentionBytes, settings.retention.bytes),
    },
    ...{ compact: other(wish.isCompacted, settings.isCompacted), tombstone_time: other(wish.tombstoneMs, settings.tombstoneMs) },
    topicConfigs: [
      ...after.filter(({ name, value }) => !isIn(before, name, value)),
      ...before.filter(({ name }) => !isIn(after, name)).map(({ name }) => ({ name, value: null })),
    ],
  };
}
