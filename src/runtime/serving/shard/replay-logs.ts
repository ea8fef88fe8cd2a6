import { partitionOfKey } from '../../../base/murmur2.js';
import { routingName } from '../../../base/tenant-names.js';
import { overlap } from '../../../broker/topics/cursors/filter-overlap.js';
import { isOfCopies } from '../../../broker/topics/publish/copies.js';
import type { ReplayLog, ReplayLogs } from '../../../broker/topics/replay/ports.js';
import { CATCH_ALL, RETAINED, type StreamDefinition } from '../../../broker/topics/streams/definition.js';
import { heldTopics, ownTopicOf } from '../../../broker/topics/streams/held-topics.js';
import type { StreamResolver } from '../../../broker/topics/streams/stream-resolver.js';
import { partitionKeyOf, partitionOf, streamOf } from '../../../journal/partition-key.js';
import type { PartitionKey, PartitionLog, StreamId } from '../../../journal/ports.js';
import type { ShardJournal } from '../../../journal/shard-journal.js';

/** The partitions of one stream that producers have written to. They have only the topics that go to the stream now. */
interface ProducedLogs {
  /** Those topics, as the levels of filters. */
  readonly filters: readonly (readonly string[])[];
  readonly ownTopic: string | null;
  readonly sources: ReplayLog[];
}

interface TenantLogs {
  /** They may have any topic, because the filters of streams can change. */
  readonly written: ReplayLog[];
  readonly produced: Map<StreamId, ProducedLogs>;
}

/** The logs of this shard for subscriptions that begin in the past. Its lists are made at their first use after a change. */
export class ShardReplayLogs implements ReplayLogs {
  readonly #journal: ShardJournal;
  readonly #resolver: StreamResolver;
  #version = 0;
  #partitionChanges = 0;
  #streams: Iterable<StreamDefinition> = [];
  #byId: ReadonlyMap<StreamId, StreamDefinition> = new Map();
  #byTenant: Map<string, TenantLogs> | null = null;

  constructor(journal: ShardJournal, resolver: StreamResolver) {
    this.#journal = journal;
    this.#resolver = resolver;
  }

  get version(): number {
    this.#refresh();
    return this.#version;
  }

  matching(tenant: string, filter: string): readonly ReplayLog[] {
    this.#refresh();
    this.#byTenant ??= this.#list();
    const { written = [], produced } = this.#byTenant.get(tenant) ?? {};
    const streams = [...(produced?.values() ?? [])];
    if (/[+#]/.test(filter)) {
      const levels = filter.split('/');
      return written.concat(streams.flatMap(({ filters, sources }) => (filters.some((held) => overlap(held, levels)) ? sources : [])));
    }
    // Producers put records of a stream's own topic into any of its partitions.
    const others = streams.flatMap(({ ownTopic, sources }) => (ownTopic === filter ? sources : []));
    const target = this.#resolver.resolve(routingName(tenant, filter));
    const stream = target === null ? undefined : this.#byId.get(target.stream);
    if (target === null || stream === undefined) return others;
    // Kafka producers, and versions up to format 8, choose the partition of a Sparkplug topic by the whole topic.
    const homes = new Set([partitionOfKey(target.key, stream.partitions), target.partition].map((at) => partitionKeyOf(stream.id, at)));
    return [...[...homes].flatMap((key) => this.find(key) ?? []), ...others.filter(({ log }) => !homes.has(log.key))];
  }

  *each(): Iterable<ReplayLog | null> {
    for (const group of this.#journal.groups) for (const log of group.partitions()) yield this.#sourceOf(log);
  }

  find(key: PartitionKey): ReplayLog | null {
    const log = this.#journal.find(key);
    return log === undefined ? null : this.#sourceOf(log);
  }

  #refresh(): void {
    const { streams } = this.#resolver;
    const { partitionChanges } = this.#journal;
    if (streams === this.#streams && partitionChanges === this.#partitionChanges) return;
    if (streams !== this.#streams) this.#byId = new Map(Array.from(streams, (stream) => [stream.id, stream]));
    this.#streams = streams;
    this.#partitionChanges = partitionChanges;
    this.#byTenant = null;
    this.#version += 1;
  }

  #list(): Map<string, TenantLogs> {
    const byTenant = new Map<string, TenantLogs>();
    for (const source of this.each()) {
      const stream = source === null ? undefined : this.#byId.get(streamOf(source.log.key));
      if (source === null || stream === undefined) continue;
      const { id, name, filters } = stream;
      const { written, produced } = byTenant.getOrInsertComputed(source.tenant, () => ({ written: [], produced: new Map() }));
      const open = (): ProducedLogs => {
        return { filters: heldTopics(name, filters).filters.map((held) => held.split('/')), ownTopic: ownTopicOf(name), sources: [] };
      };
      if (source.log.hasWholeBatches) produced.getOrInsertComputed(id, open).sources.push(source);
      else written.push(source);
    }
    return byTenant;
  }

  /** A topic that the broker wrote holds, wherever it goes by now. One of a producer is judged as for subscribers (broker/topics/publish/hand-out.ts). */
  #sourceOf(log: PartitionLog): ReplayLog | null {
    this.#refresh();
    const stream = this.#byId.get(streamOf(log.key));
    if (stream === undefined || stream.name === RETAINED || isOfCopies(partitionOf(log.key))) return null;
    const { id, tenant, name, filters } = stream;
    const topicOf = (named: string | null): string | null => {
      if (name === CATCH_ALL || !log.hasWholeBatches) return named;
      return named !== null && this.#resolver.resolve(routingName(tenant, named))?.stream === id ? named : ownTopicOf(name);
    };
    return { log, tenant, isForDevices: name === CATCH_ALL || filters.length > 0 || !log.hasWholeBatches, topicOf };
  }
}
