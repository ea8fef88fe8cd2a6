import { hasBlocks } from '../../../base/stream-ids.js';
import { plainName, tenantOf } from '../../../base/tenant-names.js';
import type { GroupId, StreamId } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';
import { overlap } from '../cursors/filter-overlap.js';
import type { StreamDefinition } from '../streams/definition.js';
import type { StreamResolver } from '../streams/stream-resolver.js';
import { DisputedTopics, passingFilters, routesAlike, streamsById, type TenantFilter } from './disputed-topics.js';
import { filtersOfStream, WildcardGroups } from './wildcard-groups.js';

/** Each version keeps the streams' lookup tables alive. Beyond this limit, the oldest inactive ones are reduced to filters. */
const VERSIONS_MAX = 64;
/** Beyond this many of those filters, the active version is forgotten too, and every topic counts as moving. */
const DISPUTED_FILTERS_MAX = 100_000;
const WILDCARD = /[+#]/;
/** The default stream alone covers this many groups, so with no more than these a wildcard simply takes all. */
const FEW_GROUPS = 16;
const NO_GROUPS: readonly GroupId[] = [];

/** The log groups with records, on all shards. */
export interface RecordGroups {
  readonly onDisk: readonly GroupId[];
  /** The groups on disk and their siblings in memory. */
  readonly all: readonly GroupId[];
}

interface Version {
  /** The catalogue's revision of the last change of a stream. */
  readonly revision: number;
  readonly streams: StreamResolver;
  /** Built when it is first needed. */
  wildcards?: WildcardGroups;
  /** Computed when it is first needed. */
  hasWideStreams?: boolean;
  /** The tenant of each stream in memory, and each filter by which it takes topics. Built when it is first needed. */
  memoryFilters?: readonly (readonly [tenant: string, levels: readonly string[]])[];
}

/** The active version is `latest` without the `added` streams, and with the `former` ones. It crosses between nodes, and is stored. */
export interface ActiveVersion {
  readonly revision: number;
  readonly latest: number;
  /** The streams that are new or have changed. */
  readonly added: readonly StreamId[];
  /** The streams that have changed or were deleted, as they were. */
  readonly former?: readonly StreamDefinition[];
  /** The filters that stand for the versions in between. */
  readonly disputed?: readonly TenantFilter[];
}

/**
 * The versions of the streams that some shard may still publish by, from the active one to the latest. A topic is moving while they
 * disagree on its partition. stream-changes.ts says when a version becomes active.
 */
export class StreamVersions {
  readonly resolver: StreamResolver;
  readonly #groups: RecordGroups;
  /** Oldest first, and never empty. */
  #versions: Version[];
  #hasActive = false;
  /** Stands for the versions after the active one that `#versions` lacks. They are all older than `#disputedBefore`. */
  #disputed: DisputedTopics | null = null;
  #disputedBefore = 0;

  constructor(resolver: StreamResolver, revision: number, groups: RecordGroups) {
    this.resolver = resolver;
    this.#groups = groups;
    this.#versions = [{ revision, streams: resolver.snapshot() }];
  }

  get revision(): number {
    return this.#latest.revision;
  }

  /** False after a start between the two steps of a change: the active version is older than all that this shard knows. */
  get hasActive(): boolean {
    return this.#hasActive;
  }

  /** No shard publishes to a log that none of the versions in `all` has. */
  get isComplete(): boolean {
    return this.#hasActive && this.#disputed === null;
  }

  /** The streams of each version, oldest first. */
  get all(): readonly StreamResolver[] {
    return this.#versions.map(({ streams }) => streams);
  }

  /** No topic is moving. */
  get isSettled(): boolean {
    return this.#hasActive && this.#versions.length === 1;
  }

  /** The resolver has been updated. */
  add(revision: number): void {
    this.#versions.push({ revision, streams: this.resolver.snapshot() });
    if (this.#versions.length <= VERSIONS_MAX) return;
    if (this.#hasActive && (this.#disputed?.filters.length ?? 0) < DISPUTED_FILTERS_MAX) {
      const [active, dropped, successor] = this.#versions;
      this.#versions.splice(1, 1);
      this.#dispute([...passingFilters(dropped.streams, active.streams, successor.streams)], successor.revision);
      return;
    }
    this.#versions = this.#versions.slice(-2);
    this.#hasActive = false;
    this.#disputed = null;
  }

  /** Forgets the versions before this one. @returns false if it is forgotten itself. */
  activate(revision: number): boolean {
    const at = this.#versions.findLastIndex((version) => version.revision === revision);
    if (at < 0) return false;
    this.#versions = this.#versions.slice(at);
    if (revision >= this.#disputedBefore) this.#disputed = null;
    this.#hasActive = true;
    return true;
  }

  /** Describes the active version for a shard that knows only the latest. Null if there is none. */
  describeActive(): ActiveVersion | null {
    if (!this.#hasActive) return null;
    const versions = this.#versions;
    const [active] = versions;
    const [before, now] = [streamsById(active.streams), streamsById(this.#latest.streams)];
    const disputed = new DisputedTopics();
    disputed.add(this.#disputed?.filters ?? []);
    for (let at = 1; at < versions.length - 1; at += 1)
      disputed.add(passingFilters(versions[at].streams, active.streams, versions[at + 1].streams));
    return {
      revision: active.revision,
      latest: this.revision,
      added: [...now.keys()].filter((id) => !routesAlike(now.get(id), before.get(id))),
      former: [...before.values()].filter((stream) => !routesAlike(stream, now.get(stream.id))),
      disputed: disputed.filters,
    };
  }

  /** Takes the active version from another shard, unless this one has its own or knows another latest version. */
  adopt({ revision, latest, added, former = [], disputed = [] }: ActiveVersion): void {
    if (this.#hasActive || latest !== this.revision) return;
    if (!this.activate(revision)) {
      const streams = this.resolver.snapshot();
      const addedIds = new Set(added);
      streams.update([...[...streams.streams].filter(({ id }) => !addedIds.has(id)), ...former]);
      this.#versions.unshift({ revision, streams });
      this.#hasActive = true;
    }
    this.#dispute(disputed, latest);
  }

  /** @param log the topic's log by the latest version. */
  isMoving(routing: string, log: LogTarget): boolean {
    if (!this.#hasActive || this.#disputed?.has(routing) === true) return true;
    for (let at = 0; at < this.#versions.length - 1; at += 1) {
      const before = this.#versions[at].streams.resolve(routing);
      if (before?.stream !== log.stream || before.partition !== log.partition) return true;
    }
    return false;
  }

  /** The log for a late append, whose publisher knew older streams. Null if its stream has been deleted. */
  lateLog(routing: string, stream: StreamId, partition: number): LogTarget | null {
    return this.resolver.resolveIn(routing, stream, partition);
  }

  /** The groups that may get messages for a filter, by any version. */
  groupsOf(filter: string): readonly GroupId[] {
    if (this.#versions.length === 1) return this.#groupsBy(this.#latest, filter);
    return [...new Set(this.#versions.flatMap((version) => this.#groupsBy(version, filter)))];
  }

  get hasMemoryStreams(): boolean {
    return this.#versions.some(({ streams }) => streams.hasMemoryStreams);
  }

  /**
   * Whether a stream keeps more than two partitions for each log group in blocks. Before feature level 13, wildcards were watched in only
   * some log groups of such a stream, so stored sessions and shared subscriptions may lack the others.
   */
  get hasWideStreams(): boolean {
    const latest = this.#latest;
    const isWide = ({ id, partitions }: StreamDefinition): boolean => hasBlocks(id) && partitions > 2 * this.#groups.onDisk.length;
    latest.hasWideStreams ??= [...latest.streams.streams].some(isWide);
    return latest.hasWideStreams;
  }

  /** Whether a stream in memory may take topics of the filter, by any version. */
  mayBeInMemory(filter: string): boolean {
    if (!this.hasMemoryStreams) return false;
    const [tenant, levels] = [tenantOf(filter), plainName(filter).split('/')];
    return this.#versions.some((version) => {
      const inMemory = (): StreamDefinition[] => [...version.streams.streams].filter(({ storage }) => storage === 'memory');
      version.memoryFilters ??= inMemory().flatMap((stream) =>
        filtersOfStream(stream).map((one) => [stream.tenant, one.split('/')] as const),
      );
      return version.memoryFilters.some(([owner, other]) => owner === tenant && overlap(levels, other));
    });
  }

  /** Whether the filter has every group on disk, whatever the streams are. */
  isEverywhere(filter: string): boolean {
    return this.#groups.onDisk.length <= FEW_GROUPS && WILDCARD.test(filter);
  }

  /** Whether the latest version sends messages for the filter to a group that the version before it did not. */
  hasNewGroups(filter: string): boolean {
    return this.testOfLatestChange()(filter);
  }

  /** Returns `hasNewGroups` as it is now, for work that goes on after further changes. */
  testOfLatestChange(): (filter: string) => boolean {
    const previous = this.#versions.at(-2);
    const latest = this.#latest;
    if (previous === undefined) return () => false;
    return (filter) => {
      const [before, now] = [this.#groupsBy(previous, filter), this.#groupsBy(latest, filter)];
      return now !== before && now.some((group) => !before.includes(group));
    };
  }

  #dispute(filters: readonly TenantFilter[], beforeRevision: number): void {
    if (filters.length === 0) return;
    this.#disputed ??= new DisputedTopics();
    this.#disputed.add(filters);
    this.#disputedBefore = Math.max(this.#disputedBefore, beforeRevision);
  }

  get #latest(): Version {
    return this.#versions[this.#versions.length - 1];
  }

  #wildcardGroupsBy(version: Version, filter: string): readonly GroupId[] {
    const { onDisk, all } = this.#groups;
    if (onDisk.length > FEW_GROUPS) version.wildcards ??= new WildcardGroups(version.streams, onDisk.length);
    return version.wildcards?.of(filter) ?? (version.streams.hasMemoryStreams ? all : onDisk);
  }

  #groupsBy(version: Version, filter: string): readonly GroupId[] {
    if (WILDCARD.test(filter)) return this.#wildcardGroupsBy(version, filter);
    const log = version.streams.resolve(filter);
    return log === null ? NO_GROUPS : [log.group];
  }
}
