import { assert } from '../../../base/assert.js';
import { partitionOfKey } from '../../../base/murmur2.js';
import { byPriority } from '../../../base/stream-priority.js';
import { DEFAULT_TENANT, plainName, tenantOf } from '../../../base/tenant-names.js';
import type { GroupId, StreamId } from '../../../journal/ports.js';
import type { RuleInput } from '../../../rules/ports.js';
import type { LogTarget } from '../../core/model.js';
import { TopicTrie } from '../routes/topic-trie.js';
import { CATCH_ALL, RETAINED, type StreamDefinition } from './definition.js';
import { KeyBuilder, keyOf, WHOLE_TOPIC } from './key-template.js';
import { SinkTopics } from './sink-topics.js';
import { TopicLogs } from './topic-logs.js';
import { dottedName } from './topic-name.js';

/** Where partitions are; the same on every shard. */
export interface Placement {
  groupOf(stream: StreamId, partition: number): GroupId;
}

/** A filter that is bound: of several that match, the one that was bound first counts. */
interface Binding {
  readonly order: number;
  readonly stream: StreamDefinition;
}

/*
  Which log a topic goes to. The first that applies, among the streams of the topic's tenant:

    a filter of a stream | a stream of the topic's name | a stream of its dotted name | `mqtt`

  QoS 0 is stored there if the stream takes it, or a sink reads the topic.
  Among several streams with a matching filter, the highest priority wins, and then the first name.
  Names are routing names (tenant-names.ts). Retained messages of all tenants are in one stream, whose keys are routing names.
*/
export class StreamResolver {
  readonly #placement: Placement;
  #streams: readonly StreamDefinition[] = [];
  #tenants: ReadonlyMap<string, TenantStreams> = new Map();
  #hasMemoryStreams = false;
  readonly #sinkInputsOf: (tenant: string) => readonly RuleInput[];
  /** The topics of each tenant's sinks, filled on demand. Null for a tenant without sinks. */
  readonly #sinks = new Map<string, SinkTopics | null>();
  /** The tenant that `logOf` was last asked about, with its streams and sinks. */
  #lastTenant: string | null = null;
  #lastStreams: TenantStreams | undefined;
  #lastSinks: SinkTopics | null = null;

  /** @param sinkInputsOf returns what the sinks of a tenant read. The result is kept until `onSinksChanged`. */
  constructor(
    placement: Placement,
    streams: readonly StreamDefinition[],
    sinkInputsOf: (tenant: string) => readonly RuleInput[] = () => [],
  ) {
    this.#sinkInputsOf = sinkInputsOf;
    this.#placement = placement;
    this.update(streams);
  }

  /** Replaces the streams. */
  update(streams: readonly StreamDefinition[]): void {
    const byTenant = new Map<string, StreamDefinition[]>();
    for (const stream of streams) {
      const known = byTenant.get(stream.tenant);
      if (known === undefined) byTenant.set(stream.tenant, [stream]);
      else known.push(stream);
    }
    this.#streams = streams;
    this.#lastTenant = null;
    this.#tenants = new Map([...byTenant].map(([tenant, its]) => [tenant, new TenantStreams(its.sort(byPriority))]));
    this.#hasMemoryStreams = streams.some(({ storage }) => storage === 'memory');
    for (const tenant of this.#sinks.keys()) if (!byTenant.has(tenant)) this.#sinks.delete(tenant);
  }

  /** @param tenant null for all tenants. */
  onSinksChanged(tenant: string | null): void {
    if (tenant === null) this.#sinks.clear();
    else this.#sinks.delete(tenant);
    this.#lastTenant = null;
  }

  /** The streams as they are now: no update reaches the copy. It only places topics, so it knows no sinks. */
  snapshot(): StreamResolver {
    const copy = new StreamResolver(this.#placement, []);
    copy.#streams = this.#streams;
    copy.#tenants = this.#tenants;
    copy.#hasMemoryStreams = this.#hasMemoryStreams;
    return copy;
  }

  get streams(): Iterable<StreamDefinition> {
    return this.#streams;
  }

  find(tenant: string, name: string): StreamDefinition | undefined {
    return this.#tenants.get(tenant)?.byName.get(name);
  }

  /** A partition, for who chooses it himself. */
  partitionOf(stream: StreamDefinition, partition: number): LogTarget {
    return this.#targetAt(stream, partition, NO_KEY, false, true);
  }

  /** Where there are none, nobody need look into the groups for them. */
  get hasMemoryStreams(): boolean {
    return this.#hasMemoryStreams;
  }

  /** The log of a topic; null while its tenant has none. */
  resolve(routing: string): LogTarget | null {
    const topic = Buffer.from(plainName(routing));
    const shared = this.logOf(tenantOf(routing), topic, 0, topic.length);
    if (shared === null) return null;
    if (shared.keyTemplate === undefined) return { ...shared, key: new Uint8Array(topic) };
    const { keyTemplate, ...target } = shared;
    keys.build(keyTemplate, topic, 0, topic.length);
    return { ...target, key: keys.bytes.slice(0, keys.length) };
  }

  /** Like `resolve`, from the bytes of a topic and without creating anything. The target has no `key`. */
  logOf(tenant: string, topic: Uint8Array, from: number, to: number): LogTarget | null {
    if (tenant !== this.#lastTenant) {
      this.#lastTenant = tenant;
      this.#lastStreams = this.#tenants.get(tenant);
      this.#lastSinks = this.#sinksOf(tenant);
    }
    const streams = this.#lastStreams;
    if (streams === undefined) return null;
    streams.logs ??= this.#openLogs(streams);
    return streams.logs.find(topic, from, to, this.#lastSinks);
  }

  /** The log of a topic in a given partition, where earlier streams put it. Null if the stream no longer exists. */
  resolveIn(routing: string, id: StreamId, partition: number): LogTarget | null {
    const stream = this.#streams.find((one) => one.id === id);
    if (stream === undefined) return null;
    const topic = plainName(routing);
    const template = this.#tenants.get(stream.tenant)?.boundTo(topic) === stream ? stream.key : WHOLE_TOPIC;
    const bytes = Buffer.from(topic);
    const takesQos0 = stream.takesQos0 || this.#sinksOf(stream.tenant)?.has(stream.name, bytes, 0, bytes.length) === true;
    return this.#targetAt(stream, partition, new TextEncoder().encode(keyOf(template, topic)), template === WHOLE_TOPIC, takesQos0);
  }

  /** The stream of the log that `resolve` gives. @param topic as the tenant's clients name it. */
  streamOf(tenant: string, topic: string): StreamDefinition | undefined {
    const streams = this.#tenants.get(tenant);
    return streams?.boundTo(topic) ?? streams?.ofUnbound(topic);
  }

  /** The options of the topic's stream. The topic is not looked up unless a stream of the tenant has some. */
  intakeOf(tenant: string, topic: string): StreamDefinition['intake'] {
    return this.#tenants.get(tenant)?.hasIntake === true ? this.streamOf(tenant, topic)?.intake : undefined;
  }

  storesEvents(tenant: string): boolean {
    return this.#tenants.get(tenant)?.storesEvents === true;
  }

  /** The stream that has a filter for the topic, if any. */
  boundTo(tenant: string, topic: string): StreamDefinition | null {
    return this.#tenants.get(tenant)?.boundTo(topic) ?? null;
  }

  /** The log of the retained message of a topic. */
  retained(routing: string): LogTarget {
    const stream = this.#retainedStream();
    const key = new Uint8Array(Buffer.from(routing));
    return this.#targetAt(stream, partitionOfKey(key, stream.partitions), key, tenantOf(routing) === DEFAULT_TENANT, false);
  }

  /** All logs of retained messages. Their keys are empty. */
  retainedTargets(): readonly LogTarget[] {
    const stream = this.#retainedStream();
    return Array.from({ length: stream.partitions }, (_, partition) => this.#targetAt(stream, partition, NO_KEY, true, false));
  }

  #retainedStream(): StreamDefinition {
    const stream = this.#tenants.get(DEFAULT_TENANT)?.byName.get(RETAINED);
    assert(stream !== undefined, 'the catalogue always has the streams of the system');
    return stream;
  }

  #sinksOf(tenant: string): SinkTopics | null {
    const known = this.#sinks.get(tenant);
    if (known !== undefined) return known;
    const inputs = this.#sinkInputsOf(tenant);
    const sinks = inputs.length === 0 ? null : new SinkTopics(inputs);
    this.#sinks.set(tenant, sinks);
    return sinks;
  }

  #openLogs({ byName }: TenantStreams): TopicLogs {
    return new TopicLogs([...byName.values()], (stream, partition, keyTemplate, takesQos0) => {
      const target = this.#targetAt(stream, partition, NO_KEY, keyTemplate === undefined, takesQos0);
      return keyTemplate === undefined ? target : { ...target, keyTemplate };
    });
  }

  #targetAt(stream: StreamDefinition, partition: number, key: Uint8Array, keyIsTopic: boolean, takesQos0: boolean): LogTarget {
    const group = this.#placement.groupOf(stream.id, partition);
    const target = {
      stream: stream.id,
      partition,
      group,
      settings: stream.settings,
      takesQos0,
      key,
      keyIsTopic,
    };
    return stream.intake === undefined ? target : { ...target, intake: stream.intake };
  }
}

/** The streams of one tenant, and what is bound to them. */
class TenantStreams {
  readonly byName: ReadonlyMap<string, StreamDefinition>;
  readonly hasIntake: boolean;
  readonly storesEvents: boolean;
  /** Built when the first topic is resolved. */
  logs: TopicLogs | null = null;
  readonly #bindings: TopicTrie<Binding> = new TopicTrie(0);

  /** @param streams in the order in which their filters are tried. `byName` keeps that order. */
  constructor(streams: readonly StreamDefinition[]) {
    this.byName = new Map(streams.map((stream) => [stream.name, stream]));
    this.hasIntake = streams.some(({ intake }) => intake !== undefined);
    this.storesEvents = streams.some(({ intake }) => intake?.storesEvents === true);
    let order = 0;
    for (const stream of streams)
      for (const filter of stream.filters) {
        order += 1;
        if (this.#bindings.get(filter) === undefined) this.#bindings.set(filter, { order, stream });
      }
  }

  /** The stream of a topic that no filter binds. */
  ofUnbound(topic: string): StreamDefinition | undefined {
    const named = this.byName.get(topic) ?? this.byName.get(dottedName(topic) ?? '');
    return named !== undefined && named.origin !== 'system' ? named : this.byName.get(CATCH_ALL);
  }

  boundTo(topic: string): StreamDefinition | null {
    let first: Binding | null = null;
    this.#bindings.match(topic, (binding) => {
      if (first === null || binding.order < first.order) first = binding;
    });
    return (first as Binding | null)?.stream ?? null;
  }
}

const NO_KEY = new Uint8Array(0);
const keys = new KeyBuilder();
