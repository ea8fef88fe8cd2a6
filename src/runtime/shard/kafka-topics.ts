import { createHash } from 'node:crypto';
import type { LogTarget } from '../../broker/model.js';
import { RETAINED, type StreamDefinition } from '../../broker/streams/definition.js';
import { type HeldTopics, heldTopics, ownTopicOf, topicsOfName } from '../../broker/streams/held-topics.js';
import type { StreamResolver } from '../../broker/streams/stream-resolver.js';
import type { KafkaTopic, KafkaTopics, TopicAllowance, TopicChanges, TopicFault } from '../../protocols/kafka/ports.js';
import type { StreamLimits } from '../../settings/journal-schema.js';
import { StreamAllowance } from '../threads/stream-allowance.js';
import type { ThreadCatalogue } from '../threads/thread-catalogue.js';
import type { StreamRequests } from './stream-requests.js';

/** Hexadecimal digits of a topic's id that say whose cluster it is; the others are the number of its stream, which is never used again. */
const CLUSTER_DIGITS = 24;

export function streamIdOf(topicId: string): number {
  return Number.parseInt(topicId.slice(CLUSTER_DIGITS), 16);
}

/** Data derived from the streams of one tenant, computed at first use. */
interface TenantIndex {
  topics?: readonly KafkaTopic[];
  /** Streams with `.` or `_` in their names, by the name with `_` for both. */
  byPlainName?: ReadonlyMap<string, StreamDefinition>;
}

/** Streams as topics of Kafka. */
export class StreamTopics implements KafkaTopics {
  readonly #resolver: StreamResolver;
  readonly #requests: StreamRequests;
  readonly #catalogue: ThreadCatalogue;
  readonly #limits: () => StreamLimits;
  #cluster = '';
  /** Made once for each definition. */
  readonly #topics = new WeakMap<StreamDefinition, KafkaTopic>();
  /** Valid while the resolver has the streams `#indexed`. */
  #indexes = new Map<string, TenantIndex>();
  #indexed: Iterable<StreamDefinition> = [];

  constructor(resolver: StreamResolver, requests: StreamRequests, catalogue: ThreadCatalogue, limits: () => StreamLimits) {
    this.#resolver = resolver;
    this.#requests = requests;
    this.#catalogue = catalogue;
    this.#limits = limits;
  }

  all(tenant: string): readonly KafkaTopic[] {
    const index = this.#indexOf(tenant);
    index.topics ??= this.#streamsOf(tenant)
      .map((stream) => this.#topicOf(stream))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    return index.topics;
  }

  find(tenant: string, name: string): KafkaTopic | null {
    const stream = this.#resolver.find(tenant, name);
    return stream === undefined ? null : this.#topicOf(stream);
  }

  findById(tenant: string, topicId: string): KafkaTopic | null {
    const stream = this.#catalogue.reader.streamOfId(streamIdOf(topicId));
    const topic = stream === null ? null : this.find(tenant, stream.name);
    return topic?.topicId === topicId ? topic : null;
  }

  findColliding(tenant: string, name: string): KafkaTopic | null {
    if (!/[._]/.test(name)) return null;
    const index = this.#indexOf(tenant);
    if (index.byPlainName === undefined) {
      const streams = new Map<string, StreamDefinition>();
      for (const stream of this.#streamsOf(tenant)) if (/[._]/.test(stream.name)) streams.set(plainNameOf(stream.name), stream);
      index.byPlainName = streams;
    }
    const other = index.byPlainName.get(plainNameOf(name));
    return other === undefined || other.name === name ? null : this.#topicOf(other);
  }

  logOf(tenant: string, { name }: KafkaTopic, partition: number): LogTarget | null {
    const stream = this.#resolver.find(tenant, name);
    return stream === undefined ? null : this.#resolver.partitionOf(stream, partition);
  }

  filtersOf(name: string): readonly string[] {
    return topicsOfName(name);
  }

  allowanceOf(tenant: string): TopicAllowance {
    const allowance = new StreamAllowance(this.#catalogue, this.#limits());
    return { take: (before, after) => allowance.take(tenant, before, after) };
  }

  change(changes: TopicChanges, done: (faults: readonly (TopicFault | null)[]) => void): void {
    this.#requests.ask(changes, done);
  }

  #streamsOf(tenant: string): StreamDefinition[] {
    return [...this.#resolver.streams].filter((stream) => stream.tenant === tenant);
  }

  #indexOf(tenant: string): TenantIndex {
    const { streams } = this.#resolver;
    if (streams !== this.#indexed) {
      this.#indexed = streams;
      this.#indexes = new Map();
    }
    const index = this.#indexes.get(tenant) ?? {};
    this.#indexes.set(tenant, index);
    return index;
  }

  #topicOf(stream: StreamDefinition): KafkaTopic {
    const known = this.#topics.get(stream);
    if (known !== undefined) return known;
    const topic = new StreamTopic(stream, this.#prefix() + stream.id.toString(16).padStart(32 - CLUSTER_DIGITS, '0'));
    this.#topics.set(stream, topic);
    return topic;
  }

  #prefix(): string {
    if (this.#cluster === '') {
      const clusterId = this.#catalogue.reader.get('cluster', {})?.id ?? '';
      this.#cluster = createHash('sha256').update(clusterId).digest('hex').slice(0, CLUSTER_DIGITS);
    }
    return this.#cluster;
  }
}

/** The MQTT topics of a stream are costly to derive from its name, and a list of all topics is made in one turn, so they are lazy. */
export class StreamTopic implements KafkaTopic {
  readonly name: string;
  readonly topicId: string;
  readonly partitionCount: number;
  readonly settings: KafkaTopic['settings'];
  readonly topicConfigs: KafkaTopic['topicConfigs'];
  readonly #boundFilters: readonly string[];
  #held: HeldTopics | null = null;
  #records: KafkaTopic['records'] | null = null;

  constructor({ name, partitions, filters, settings, topicConfigs }: StreamDefinition, topicId: string) {
    this.name = name;
    this.topicId = topicId;
    this.partitionCount = partitions;
    this.settings = settings;
    this.topicConfigs = topicConfigs;
    this.#boundFilters = filters;
  }

  get isInternal(): boolean {
    return this.name === RETAINED;
  }

  get filters(): readonly string[] {
    this.#held ??= heldTopics(this.name, this.#boundFilters);
    return this.#held.filters;
  }

  get records(): KafkaTopic['records'] {
    if (this.#records === null) {
      const own = ownTopicOf(this.name);
      this.#records = { own, hasOthers: this.#boundFilters.length > 0 || own !== this.name };
    }
    return this.#records;
  }
}

function plainNameOf(name: string): string {
  return name.replaceAll('.', '_');
}
