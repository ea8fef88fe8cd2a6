import type { Loan } from '../../journal/ports.js';
import type { LogTarget } from '../core/model.js';
import { readLater } from '../core/read-later.js';
import type { Connection } from '../topics/clients/connection.js';
import type { ShardContext } from '../topics/context.js';
import { OutgoingBundles } from '../topics/publish/bundles/outgoing-bundles.js';
import type { BatchRequest, StoredBatch } from '../topics/publish/ports.js';
import { publishBatch } from '../topics/publish/publish-batch.js';
import { DefinedTopic } from '../topics/streams/defined-topic.js';
import type { StreamDefinition } from '../topics/streams/definition.js';
import { topicsOfName } from '../topics/streams/held-topics.js';
import type {
  Partitions,
  StreamRegistry,
  Streams,
  StreamTopic,
  TopicAllowance,
  TopicChanges,
  TopicFault,
} from '../topics/streams/ports.js';
import type { StreamResolver } from '../topics/streams/stream-resolver.js';
import { clusterHashOf, streamIdOf, topicIdOf } from '../topics/streams/topic-id.js';

/** Data derived from the streams of one tenant, computed at first use. */
interface TenantIndex {
  topics?: readonly StreamTopic[];
  /** Streams with `.` or `_` in their names, by the name with `_` for both. */
  byPlainName?: ReadonlyMap<string, StreamDefinition>;
}

/** The streams port of one shard. */
export class ShardStreams implements Streams {
  readonly #context: ShardContext;
  readonly #resolver: StreamResolver;
  readonly #registry: StreamRegistry;
  readonly #bundles: OutgoingBundles;
  #clusterHash = '';
  /** Made once for each definition. */
  readonly #topics = new WeakMap<StreamDefinition, StreamTopic>();
  /** Valid while the resolver has the streams `#indexed`. */
  #indexes = new Map<string, TenantIndex>();
  #indexed: Iterable<StreamDefinition> = [];

  /** @param hasBundles whether all nodes of the cluster know bundles of batches. */
  constructor(context: ShardContext, resolver: StreamResolver, registry: StreamRegistry) {
    this.#context = context;
    this.#resolver = resolver;
    this.#registry = registry;
    this.#bundles = new OutgoingBundles(context);
    context.extensions.push(this.#bundles);
  }

  all(tenant: string): readonly StreamTopic[] {
    const index = this.#indexOf(tenant);
    index.topics ??= this.#streamsOf(tenant)
      .map((stream) => this.#topicOf(stream))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    return index.topics;
  }

  find(tenant: string, name: string): StreamTopic | null {
    const stream = this.#resolver.find(tenant, name);
    return stream === undefined ? null : this.#topicOf(stream);
  }

  findById(tenant: string, topicId: string): StreamTopic | null {
    const name = this.#registry.nameOf(streamIdOf(topicId));
    const topic = name === null ? null : this.find(tenant, name);
    return topic?.topicId === topicId ? topic : null;
  }

  findColliding(tenant: string, name: string): StreamTopic | null {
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

  logOf(tenant: string, { name }: Pick<StreamTopic, 'name'>, partition: number): LogTarget | null {
    const stream = this.#resolver.find(tenant, name);
    return stream === undefined ? null : this.#resolver.partitionOf(stream, partition);
  }

  filtersOf(name: string): readonly string[] {
    return topicsOfName(name);
  }

  allowanceOf(tenant: string): TopicAllowance {
    return this.#registry.allowanceOf(tenant);
  }

  change(changes: TopicChanges, done: (faults: readonly (TopicFault | null)[]) => void): void {
    this.#registry.change(changes, done);
  }

  append(request: BatchRequest, done: (stored: StoredBatch) => void, producer?: Pick<Connection, 'isOpen' | 'phase'>): void {
    if (producer === undefined || !this.#bundles.maybeAdd(request, done, producer)) publishBatch(this.#context, request, done, producer);
  }

  partitionsOf({ group }: LogTarget): Partitions | 'not-leader' {
    return this.#context.led.get(group)?.partitions ?? 'not-leader';
  }

  lend(use: (loan: Loan) => void, mayWait: boolean): void {
    this.#context.journal.lend(use, mayWait);
  }

  readLater(read: () => void): void {
    readLater(this.#context, read);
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

  #topicOf(stream: StreamDefinition): StreamTopic {
    const known = this.#topics.get(stream);
    if (known !== undefined) return known;
    this.#clusterHash ||= clusterHashOf(this.#registry.topicIdSeed());
    const topic = new DefinedTopic(stream, topicIdOf(this.#clusterHash, stream.id));
    this.#topics.set(stream, topic);
    return topic;
  }
}

function plainNameOf(name: string): string {
  return name.replaceAll('.', '_');
}
