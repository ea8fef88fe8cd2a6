import { BrokerError } from '../../../base/errors.js';
import { INVALID_PREFIX } from '../../../base/stream-intake.js';
import { checkFilter } from '../../../broker/topics/names/topic-syntax.js';
import type { StreamDefinition } from '../../../broker/topics/streams/definition.js';
import { RETAINED } from '../../../broker/topics/streams/definition.js';
import { faultOfTemplate } from '../../../broker/topics/streams/key-template.js';
import { isStreamName } from '../../../broker/topics/streams/topic-name.js';
import type { Command, Expected } from '../../../metadata/catalogue/commands.js';
import { type StreamWish, TENANT_DEFAULT } from '../../../metadata/catalogue/resources.js';
import { compressionOf, withCompression } from '../../../metadata/catalogue/stream-compression.js';
import { bindingOf, intakeOptionsOf, mayDivert, withIntake } from '../../../metadata/catalogue/stream-intake.js';
import { priorityOf, withPriority } from '../../../metadata/catalogue/stream-priority.js';
import { type TierChange, tierOf, withModeOf, withTier } from '../../../metadata/catalogue/stream-tier.js';
import { type NamedLimits, withCatchAllSize } from '../../../metadata/catch-all-size.js';
import { liveNodes, unionOf } from '../../../metadata/cluster-records.js';
import type { StreamDefaults } from '../../../metadata/grpc/ports.js';
import { faultOfIntake } from '../../../metadata/intake-rules.js';
import { faultOfRetainedPartitions } from '../../../metadata/retained-partitions.js';
import { faultOfTier } from '../../../metadata/tier-rules.js';
import { payloadCheckersOf } from '../../../schemas/payload-checkers.js';
import {
  faultsOfStream,
  STREAM_LIMITS_DEFAULT,
  STREAM_SCHEMA,
  type StreamChanges,
  type StreamLimits,
  type StreamSettings,
} from '../../../settings/journal-schema.js';
import type { Propose } from '../../cluster/formation/ports.js';
import { StreamAllowance } from '../../core/threads/stream-allowance.js';
import { overlapOfCommands } from '../../core/threads/stream-overlaps.js';
import { definitionOf, type ThreadCatalogue } from '../../core/threads/thread-catalogue.js';

const LEVELS_MAX = 65_535;

/** Streams as settings and operators want them, made commands of the catalogue. On the main thread. */
export class StreamCatalogue {
  readonly #catalogue: Pick<ThreadCatalogue, 'reader' | 'streams'>;
  readonly #propose: Propose;
  readonly #limits: () => StreamLimits;
  readonly #remoteUrl: () => string;
  #lastChange: Promise<unknown> = Promise.resolve();

  constructor(
    catalogue: Pick<ThreadCatalogue, 'reader' | 'streams'>,
    propose: Propose,
    limits: () => StreamLimits = () => STREAM_LIMITS_DEFAULT,
    remoteUrl: () => string = () => '',
  ) {
    this.#remoteUrl = remoteUrl;
    this.#limits = limits;
    this.#catalogue = catalogue;
    this.#propose = propose;
  }

  /** Streams of the default tenant. */
  get streams(): readonly StreamDefinition[] {
    return this.#catalogue.streams.filter(({ tenant }) => tenant === TENANT_DEFAULT);
  }

  /** Streams of all tenants. */
  get all(): readonly StreamDefinition[] {
    return this.#catalogue.streams;
  }

  /** Whether this node is alone, and not the last member of a cluster. */
  get isOnSingleNode(): boolean {
    const { reader } = this.#catalogue;
    return unionOf(reader) === null && liveNodes(reader).length < 2;
  }

  find(name: string, tenant: string = TENANT_DEFAULT): StreamDefinition | undefined {
    const stream = this.#catalogue.reader.get('stream', { tenant, name });
    return stream === null ? undefined : definitionOf(stream);
  }

  /** @throws BrokerError RMQ-1022, RMQ-1029. */
  create(wanted: StreamSettings, tenant: string = TENANT_DEFAULT): Promise<StreamDefinition> {
    return this.inOrder(() => this.#create(wanted, tenant));
  }

  async #create(wanted: StreamSettings, tenant: string): Promise<StreamDefinition> {
    const [fault] = faultsOfStream(wanted);
    if (fault !== undefined) throw refusal(wanted.name, fault);
    checkBindings(wanted);
    if (this.find(wanted.name, tenant) !== undefined) throw refusal(wanted.name, 'a stream with this name already exists');
    if (wanted.name === RETAINED) throw refusal(wanted.name, 'the name is reserved');
    const exceeded = this.allowance().take(tenant, 0, wanted.partitions);
    if (exceeded !== null) throw refusal(wanted.name, exceeded);
    const wish = this.#withOptions(wishOf(wanted, 'command', tenant), wanted);
    const command: Command = { kind: 'create-stream', stream: wish };
    this.#checkOverlaps([command]);
    this.#checkSubject(wish);
    await this.#createInvalidStream(wish);
    await this.#change(command, wanted.name);
    const stream = this.find(wanted.name, tenant);
    if (stream === undefined) throw new BrokerError('RMQ-1023', `(stream "${wanted.name}", which was deleted at the same time)`);
    return stream;
  }

  /** The shards forget its records. @throws BrokerError RMQ-1022, RMQ-1023, RMQ-1029. */
  async delete(name: string, tenant: string = TENANT_DEFAULT): Promise<StreamDefinition> {
    const stream = this.find(name, tenant);
    if (stream === undefined) throw new BrokerError('RMQ-1023', `(stream "${name}")`);
    await this.#change({ kind: 'delete-stream', key: { tenant, name }, expected: null }, name);
    return stream;
  }

  /** Changes only the settings that are given. @throws BrokerError RMQ-1022, RMQ-1023, RMQ-1029, RMQ-1030. */
  alter(name: string, changes: StreamChanges, tenant: string = TENANT_DEFAULT, expected: Expected = null): Promise<StreamDefinition> {
    return this.inOrder(() => this.#alter(name, changes, tenant, expected));
  }

  /** Runs a change after those before it, so that it starts from their results and counts their partitions. */
  inOrder<Result>(change: () => Promise<Result>): Promise<Result> {
    const result = this.#lastChange.then(change);
    this.#lastChange = result.catch(() => {});
    return result;
  }

  allowance(): StreamAllowance {
    return new StreamAllowance(this.#catalogue, this.#limits());
  }

  /** Why this node refuses the tier of a new or changed stream, or null. */
  faultOfTier(stream: StreamWish): string | null {
    return faultOfTier(this.#catalogue.reader, stream, this.#remoteUrl());
  }

  /** Keeps or ends the default size limit of the stream `mqtt` in a change. */
  withCatchAllSize(before: StreamWish, after: StreamWish, named: NamedLimits): StreamWish {
    return withCatchAllSize(this.#catalogue.reader, before, after, named);
  }

  /** @throws BrokerError RMQ-1022. */
  #withOptions(stream: StreamWish, wanted: StreamSettings, changes: StreamChanges = wanted): StreamWish {
    const { reader } = this.#catalogue;
    const stored = withCompression(withTier(stream, tierChangeOf(changes)), changes.compression);
    const wish = withPriority(withIntake(stored, wanted), wanted.priority);
    const fault = faultOfRetainedPartitions(reader, wish) ?? this.faultOfTier(wish) ?? faultOfIntake(reader, wish);
    if (fault !== null) throw refusal(stream.name, fault);
    return wish;
  }

  /** @throws BrokerError RMQ-1022. */
  #checkOverlaps(commands: readonly Command[]): void {
    const overlap = overlapOfCommands(this.#catalogue.reader, commands);
    if (overlap !== null) throw refusal(overlap.stream, overlap.text);
  }

  /** The settings file is exempt, because subjects can be registered only after the first start. @throws BrokerError RMQ-1022. */
  #checkSubject(stream: StreamWish): void {
    const binding = bindingOf(stream);
    if (binding === null) return;
    const fault = payloadCheckersOf(this.#catalogue.reader).checkerOf(stream.tenant, binding.subject, binding.message).fault();
    if (fault !== null) throw refusal(stream.name, fault);
  }

  /** It is created before the binding, so every shard that diverts a message knows it. */
  async #createInvalidStream(stream: StreamWish): Promise<void> {
    const name = INVALID_PREFIX + stream.name;
    if (!mayDivert(stream) || this.find(name, stream.tenant) !== undefined) return;
    try {
      await this.#create(STREAM_SCHEMA.parse({ name, partitions: 1 }), stream.tenant);
    } catch (error) {
      if (this.find(name, stream.tenant) === undefined) throw error; // Otherwise another node has just created it.
    }
  }

  async #alter(name: string, changes: StreamChanges, tenant: string, expected: Expected): Promise<StreamDefinition> {
    const stream = this.find(name, tenant);
    if (stream === undefined) throw new BrokerError('RMQ-1023', `(stream "${name}")`);
    if (stream.origin === 'settings') throw refusal(name, 'the stream is defined in the settings file; change it there');
    const said = Object.fromEntries(Object.entries(changes).filter(([, value]) => value !== undefined));
    const wanted: StreamSettings = { ...settingsOf(stream), ...said };
    const fault = faultsOfStream(wanted).at(0) ?? this.allowance().take(tenant, stream.partitions, wanted.partitions);
    if (fault !== null) throw refusal(name, fault);
    checkBindings(wanted);
    const wish = this.#withOptions({ ...wishOf(wanted, stream.origin, tenant), topicConfigs: stream.topicConfigs }, wanted, changes);
    this.#checkOverlaps([{ kind: 'change-stream', stream: wish, expected: null }]);
    if (changes.schema_subject !== undefined || changes.schema_message !== undefined) this.#checkSubject(wish);
    await this.#createInvalidStream(wish);
    const named = { hasTime: changes.retention_time !== undefined, hasSize: changes.retention_bytes !== undefined };
    await this.#change({ kind: 'change-stream', stream: this.withCatchAllSize(stream, wish, named), expected }, name);
    return this.find(name, tenant) ?? stream;
  }

  /**
   * Streams of the settings become as they say; those that they named once stay, with no topics bound to them.
   * @param isUndo the settings were in force a moment ago, so their overlaps are not new. @throws BrokerError RMQ-1022, RMQ-1029.
   */
  async takeSettings(wanted: readonly StreamSettings[], isUndo = false): Promise<void> {
    const names = new Set(wanted.map(({ name }) => name));
    const commands: Command[] = [];
    for (const stream of this.streams) {
      if (stream.origin !== 'settings' || names.has(stream.name)) continue;
      const { id: _, ...wish } = stream;
      commands.push({ kind: 'change-stream', stream: { ...wish, filters: [], origin: 'command' }, expected: null });
    }
    const defined = wanted.flatMap((stream) => this.#commandOf(stream) ?? []);
    commands.push(...defined);
    if (!isUndo) this.#checkOverlaps(commands);
    for (const command of defined)
      if ('stream' in command && !names.has(INVALID_PREFIX + command.stream.name)) await this.#createInvalidStream(command.stream);
    if (commands.length === 0) return;
    const outcomes = await this.#propose(commands);
    for (const [at, outcome] of outcomes.entries()) {
      const command = commands[at];
      if (!outcome.isOk && 'stream' in command) throw refusal(command.stream.name, outcome.detail);
    }
  }

  /** @returns null if the stream is as the settings want it. */
  #commandOf(wanted: StreamSettings): Command | null {
    checkBindings(wanted);
    const known = this.find(wanted.name);
    const plain = wishOf(wanted, known?.origin === 'system' ? 'system' : 'settings');
    if (known === undefined) return { kind: 'create-stream', stream: this.#withOptions(plain, wanted) };
    if (known.name === RETAINED && !wanted.compact) throw refusal(wanted.name, 'the stream is compacted; set compact = true');
    // A built-in stream got its partitions from the machine, so one settings file must suit any number of them.
    const partitions = known.origin === 'system' ? Math.max(known.partitions, plain.partitions) : plain.partitions;
    const wish = this.#withOptions({ ...plain, partitions, topicConfigs: withModeOf(known, []) }, wanted);
    const { id: _, ...current } = known;
    // A Kafka client may have set the compression of a built-in stream.
    const keepsCompression =
      (known.origin === 'system' && wanted.compression === undefined) || compressionOf(known) === compressionOf(wish);
    if (isSame(current, wish) && keepsCompression) return null;
    return { kind: 'change-stream', stream: wish, expected: null };
  }

  async #change(command: Command, name: string): Promise<void> {
    const [outcome] = await this.#propose([command]);
    if (outcome.isOk) return;
    if (outcome.code === 'not-found') throw new BrokerError('RMQ-1023', `(stream "${name}")`);
    if (outcome.code === 'conflict') throw new BrokerError('RMQ-1030', `(stream "${name}": ${outcome.detail})`);
    throw refusal(name, outcome.detail);
  }
}

/** Defaults of the settings, for threads that do not know the schema. */
export function streamDefaults(): StreamDefaults {
  const { tenant: _tenant, name: _name, origin: _origin, ...defaults } = wishOf(STREAM_SCHEMA.parse({ name: 'any' }), 'command');
  return defaults;
}

function wishOf(wanted: StreamSettings, origin: StreamWish['origin'], tenant: string = TENANT_DEFAULT): StreamWish {
  const { name, partitions, storage, filters, key, flush, compact } = wanted;
  const retention = { timeMs: wanted.retention_time, bytes: wanted.retention_bytes, records: wanted.retention_records };
  return {
    tenant,
    name,
    partitions,
    storage,
    settings: { flush, retention, isCompacted: compact, tombstoneMs: wanted.tombstone_time },
    filters,
    key,
    takesQos0: wanted.qos0,
    origin,
    topicConfigs: [],
  };
}

function tierChangeOf(changes: StreamChanges): TierChange {
  return { mode: changes.tier, localTimeMs: changes.local_retention_time, localBytes: changes.local_retention_bytes };
}

/** As somebody would have written it. */
export function settingsOf(stream: StreamDefinition): StreamSettings {
  const { name, partitions, storage, filters, key, takesQos0, settings } = stream;
  const { mode, localTimeMs, localBytes } = tierOf(stream);
  const { flush, retention, isCompacted, tombstoneMs } = settings;
  const limits = { retention_time: retention.timeMs, retention_bytes: retention.bytes, retention_records: retention.records };
  return {
    name,
    partitions,
    storage,
    filters,
    priority: priorityOf(stream),
    key,
    flush,
    ...limits,
    compact: isCompacted,
    tombstone_time: tombstoneMs,
    qos0: takesQos0,
    tier: mode,
    local_retention_time: localTimeMs,
    local_retention_bytes: localBytes,
    ...intakeOptionsOf(stream),
  };
}

function isSame(a: StreamWish, b: StreamWish): boolean {
  const parts = ({ name, partitions, storage, settings, filters, key, takesQos0, origin, topicConfigs }: StreamWish): string => {
    const { flush, retention, isCompacted, tombstoneMs } = settings;
    const { timeMs, bytes, records } = retention;
    return JSON.stringify([
      name,
      partitions,
      storage,
      flush,
      timeMs,
      bytes,
      records,
      isCompacted,
      tombstoneMs,
      filters,
      key,
      takesQos0,
      origin,
      tierOf({ settings, topicConfigs }),
      intakeOptionsOf({ topicConfigs }),
      priorityOf({ topicConfigs }),
    ]);
  };
  return parts(a) === parts(b);
}

function checkBindings({ name, filters, key }: StreamSettings): void {
  if (!isStreamName(name)) throw refusal(name, 'not a valid stream name');
  const fault = faultOfTemplate(key);
  if (fault !== null) throw refusal(name, `key: ${fault}`);
  for (const filter of filters)
    if (checkFilter(filter, LEVELS_MAX) !== 'ok') throw refusal(name, `filters: ${JSON.stringify(filter)} is not a valid topic filter`);
}

function refusal(name: string, why: string): BrokerError {
  return new BrokerError('RMQ-1022', `"${name}": ${why}`);
}
