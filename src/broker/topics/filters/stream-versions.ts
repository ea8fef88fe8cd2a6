import { plainName, tenantOf } from '../../../base/tenant-names.js';
import type { GroupId, StreamId } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';
import { overlap } from '../cursors/filter-overlap.js';
import type { StreamDefinition } from '../streams/definition.js';
import type { StreamResolver } from '../streams/stream-resolver.js';
import { filtersOfStream, WildcardGroups } from './wildcard-groups.js';

/** Each version keeps the streams' lookup tables alive. Beyond this limit the older ones are forgotten, and every topic counts as moving. */
const VERSIONS_MAX = 64;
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
  /** The tenant of each stream in memory, and each filter by which it takes topics. Built when it is first needed. */
  memoryFilters?: readonly (readonly [tenant: string, levels: readonly string[]])[];
}

/** The active version is the version `latest` without the `added` streams. It crosses between nodes. */
export interface ActiveVersion {
  readonly revision: number;
  readonly latest: number;
  readonly added: readonly StreamId[];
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
    this.#versions = this.#versions.slice(-2);
    this.#hasActive = false;
  }

  /** Forgets the versions before this one. @returns false if it is forgotten itself. */
  activate(revision: number): boolean {
    const at = this.#versions.findLastIndex((version) => version.revision === revision);
    if (at < 0) return false;
    this.#versions = this.#versions.slice(at);
    this.#hasActive = true;
    return true;
  }

  /** Describes the active version for a shard that knows only the latest. Null if there is none, or if other streams have changed too. */
  describeActive(): ActiveVersion | null {
    if (!this.#hasActive) return null;
    const added = new Map(Array.from(this.#latest.streams.streams, (stream) => [stream.id, routingOf(stream)]));
    const [active] = this.#versions;
    for (const stream of active.streams.streams) {
      if (added.get(stream.id) !== routingOf(stream)) return null;
      added.delete(stream.id);
    }
    return { revision: active.revision, latest: this.revision, added: [...added.keys()] };
  }

  /** Takes the active version from another shard, unless this one has its own or knows another latest version. */
  adopt({ revision, latest, added }: ActiveVersion): void {
    if (this.#hasActive || latest !== this.revision || this.activate(revision)) return;
    const streams = this.resolver.snapshot();
    const addedIds = new Set(added);
    streams.update([...streams.streams].filter(({ id }) => !addedIds.has(id)));
    this.#versions.unshift({ revision, streams });
    this.#hasActive = true;
  }

  /** @param log the topic's log by the latest version. */
  isMoving(routing: string, log: LogTarget): boolean {
    if (!this.#hasActive) return true;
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

/** The fields of a stream that decide which topics go to which of its partitions. */
function routingOf({ filters, priority = 0, key, partitions }: StreamDefinition): string {
  return JSON.stringify([filters, priority, key, partitions]);
}
