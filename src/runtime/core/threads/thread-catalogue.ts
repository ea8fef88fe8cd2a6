import { CATCH_ALL, type StreamDefinition } from '../../../broker/topics/streams/definition.js';
import type { StreamId } from '../../../journal/ports.js';
import type { ResourceKind, ResourceRecord } from '../../../metadata/catalogue/resources.js';
import { TENANT_DEFAULT } from '../../../metadata/catalogue/resources.js';
import { intakeOf } from '../../../metadata/catalogue/stream-intake.js';
import { priorityOf } from '../../../metadata/catalogue/stream-priority.js';
import { tierOf } from '../../../metadata/catalogue/stream-tier.js';
import { CatalogueView, type ViewListener } from '../../../metadata/catalogue/view.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import { CREDENTIALS_MARK_KEY } from '../../../metadata/ports.js';
import { mergedCompressionOf } from '../../../protocols/kafka/topic-compression.js';
import { paceOf } from '../../../protocols/kafka/topic-pace.js';
import { collectSoon } from './collector.js';

/** There are fewer: metadata/catalogue/limits.ts. */
const STREAMS_MAX = 1_000_000;
const TENANTS_MAX = 1_000_000;
const RULES_MAX = 1_000_000;

/** What a shard hears of the catalogue after each batch of changes. */
export interface CatalogueFollower {
  /** Streams changed: all there are, and whether some were deleted since the last time. */
  onStreams(streams: readonly StreamDefinition[], wereSomeDeleted: boolean): void;
  onTenants(): void;
  /** Users, rules of access, bans, permissions or limits of AMQP changed, after each of them was told to those that follow. */
  onAccess(): void;
  /** Rules of topic rewrite changed, or auto-subscriptions. */
  onMqttRules(): void;
  /** Quotas of users and clients changed. */
  onClientQuotas(): void;
}

/** The catalogue on a thread of its own: a copy that follows by deltas, and what the broker makes of it. */
export class ThreadCatalogue {
  /** A tenant came, changed or went. */
  onTenants: () => void = () => {};
  /** A leader has confirmed the catalogue since this node started. Until then it may have limits that were lifted long ago. */
  isConfirmed = false;
  readonly #followers = new Set<CatalogueFollower>();
  readonly #view = new CatalogueView();
  /** A stream that did not change keeps its definition, and with it everything that was derived from that object. */
  readonly #definitions = new WeakMap<ResourceRecord<'stream'>, StreamDefinition>();
  #streams: readonly StreamDefinition[] = [];
  #streamsRevision = 0;
  #deletionsRevision = 0;
  #wereSomeDeleted = false;
  #hasNewStreams = false;
  #hasNewTenants = false;
  #hasNewAccess = false;
  #hasNewMqttRules = false;
  #hasNewClientQuotas = false;

  constructor() {
    this.#view.onMemoryReleased = collectSoon;
    this.#view.onChange('stream', () => {
      this.#hasNewStreams = true;
    });
    this.#view.onChange('tenant', () => {
      this.#hasNewTenants = true;
    });
    for (const kind of ['acl-rule', 'user', 'ban', 'vhost', 'amqp-user', 'permission'] as const)
      this.#view.onChange(kind, () => {
        this.#hasNewAccess = true;
      });
    this.#view.onChange('setting', (change) => {
      this.#hasNewAccess ||= change === 'reset' || change.key.key === CREDENTIALS_MARK_KEY.key;
    });
    for (const kind of ['topic-rewrite', 'auto-subscription'] as const)
      this.#view.onChange(kind, () => {
        this.#hasNewMqttRules = true;
      });
    this.#view.onChange('client-quota', () => {
      this.#hasNewClientQuotas = true;
    });
    this.#view.onChange('deleted-stream', (change) => {
      const isReset = change === 'reset';
      const records = isReset ? this.reader.list('deleted-stream', { limit: Number.MAX_SAFE_INTEGER }) : [change.record];
      this.#deletionsRevision = records.reduce(laterRevision, isReset ? 0 : this.#deletionsRevision);
      this.#hasNewStreams = true;
      this.#wereSomeDeleted = true;
    });
  }

  get reader(): CatalogueReader {
    return this.#view.reader;
  }

  /** Streams of all tenants. */
  get streams(): readonly StreamDefinition[] {
    return this.#streams;
  }

  /** The revision in which a stream was last created, changed or deleted. It is the same on every thread, and after a restart. */
  get streamsRevision(): number {
    return this.#streamsRevision;
  }

  /** Names. */
  get tenants(): readonly string[] {
    return this.reader.list('tenant', { limit: TENANTS_MAX }).map(({ name }) => name);
  }

  /** The number of each tenant's catch-all stream, by tenant. A tenant without one takes no clients yet. */
  get tenantNumbers(): ReadonlyMap<string, StreamId> {
    return new Map(this.#streams.filter(({ name }) => name === CATCH_ALL).map(({ tenant, id }) => [tenant, id]));
  }

  get topicRewrites(): readonly ResourceRecord<'topic-rewrite'>[] {
    return this.reader.list('topic-rewrite', { limit: RULES_MAX });
  }

  get autoSubscriptions(): readonly ResourceRecord<'auto-subscription'>[] {
    return this.reader.list('auto-subscription', { limit: RULES_MAX });
  }

  get clientQuotas(): readonly ResourceRecord<'client-quota'>[] {
    return this.reader.list('client-quota', { limit: RULES_MAX });
  }

  isDeleted(id: StreamId): boolean {
    return this.reader.get('deleted-stream', { id }) !== null;
  }

  /** Finds a stream of the default tenant. */
  find(name: string): StreamDefinition | undefined {
    return this.#streams.find((stream) => stream.name === name && stream.tenant === TENANT_DEFAULT);
  }

  /** Hears of each change of the kind. @returns a function that ends that. */
  follow<K extends ResourceKind>(kind: K, listener: ViewListener<K>): () => void {
    return this.#view.onChange(kind, listener);
  }

  /** @returns a function that removes the follower. */
  addFollower(follower: CatalogueFollower): () => void {
    this.#followers.add(follower);
    return () => this.#followers.delete(follower);
  }

  /** All of it. */
  load(chunks: readonly Uint8Array[], isConfirmed = false): void {
    this.isConfirmed = isConfirmed;
    this.#view.load(chunks);
    this.#maybeTell();
  }

  /** What changed. */
  apply(delta: Uint8Array): void {
    this.#view.apply(delta); // After a gap the sender of deltas sends the whole.
    this.#maybeTell();
  }

  #maybeTell(): void {
    if (this.#hasNewStreams) this.#tellStreams();
    if (this.#hasNewTenants) {
      this.#hasNewTenants = false;
      this.onTenants();
      for (const follower of this.#followers) follower.onTenants();
    }
    if (this.#hasNewMqttRules) {
      this.#hasNewMqttRules = false;
      for (const follower of this.#followers) follower.onMqttRules();
    }
    if (this.#hasNewClientQuotas) {
      this.#hasNewClientQuotas = false;
      for (const follower of this.#followers) follower.onClientQuotas();
    }
    if (!this.#hasNewAccess) return;
    this.#hasNewAccess = false;
    for (const follower of this.#followers) follower.onAccess();
  }

  #tellStreams(): void {
    this.#hasNewStreams = false;
    const wereSomeDeleted = this.#wereSomeDeleted;
    this.#wereSomeDeleted = false;
    const records = this.reader.list('stream', { limit: STREAMS_MAX });
    this.#streams = records.map((record) => this.#definitionOf(record));
    this.#streamsRevision = records.reduce(laterRevision, this.#deletionsRevision);
    for (const follower of this.#followers) follower.onStreams(this.#streams, wereSomeDeleted);
  }

  #definitionOf(record: ResourceRecord<'stream'>): StreamDefinition {
    const known = this.#definitions.get(record);
    if (known !== undefined) return known;
    const definition = definitionOf(record);
    this.#definitions.set(record, definition);
    return definition;
  }
}

function laterRevision(revision: number, record: { readonly revision: number } | null): number {
  return Math.max(revision, record?.revision ?? 0);
}

export function definitionOf({ revision: _revision, ...stream }: ResourceRecord<'stream'>): StreamDefinition {
  const pace = paceOf(stream.topicConfigs);
  const { mode, ...local } = tierOf(stream);
  const compressed = { ...stream.settings, compression: mergedCompressionOf(stream.topicConfigs) };
  const paced = pace === undefined ? compressed : { ...compressed, pace };
  const intake = intakeOf(stream);
  const priority = priorityOf(stream);
  const ranked = priority === 0 ? stream : { ...stream, priority };
  const definition = { ...ranked, settings: mode === 'off' ? paced : { ...paced, tier: { mode, ...local } } };
  return intake === null ? definition : { ...definition, intake };
}
