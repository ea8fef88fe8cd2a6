import { blockLengthOf } from '../../../base/stream-ids.js';
import { plainName, tenantOf } from '../../../base/tenant-names.js';
import type { GroupId } from '../../../journal/ports.js';
import { CATCH_ALL, type StreamDefinition } from '../streams/definition.js';
import type { StreamResolver } from '../streams/stream-resolver.js';
import { topicOfDottedName } from '../streams/topic-name.js';

/** Stands for a first level that is a wildcard. */
const ANY = '+';

interface TenantGroups {
  /** The streams that can take topics with a first level. */
  readonly streams: Map<string, StreamDefinition[]>;
  /** The groups by first level, as far as they were asked for. All levels without streams of their own have the key null. */
  readonly groups: Map<string | null, readonly GroupId[]>;
}

/**
 * Finds the log groups that can get messages for a filter with wildcards, by one version of the streams. A persistent subscription has
 * a row and a position in each of them. Only first levels are compared, so the result may have more groups than are needed.
 */
export class WildcardGroups {
  readonly #resolver: StreamResolver;
  readonly #groupCount: number;
  readonly #tenants = new Map<string, TenantGroups>();

  constructor(resolver: StreamResolver, groupCount: number) {
    this.#resolver = resolver;
    this.#groupCount = groupCount;
    for (const stream of resolver.streams) {
      const tenant: TenantGroups = this.#tenants.get(stream.tenant) ?? { streams: new Map(), groups: new Map() };
      this.#tenants.set(stream.tenant, tenant);
      for (const level of new Set(filtersOfStream(stream).map(firstLevelOf)))
        if (tenant.streams.get(level)?.push(stream) === undefined) tenant.streams.set(level, [stream]);
    }
  }

  /** @param filter a routing name. @returns null if its tenant has no streams yet. */
  of(filter: string): readonly GroupId[] | null {
    const tenant = this.#tenants.get(tenantOf(filter));
    if (tenant === undefined) return null;
    const { streams, groups } = tenant;
    const level = firstLevelOf(plainName(filter));
    const key = level === ANY || streams.has(level) ? level : null;
    const known = groups.get(key);
    if (known !== undefined) return known;
    const levels = level === ANY ? [...streams.keys()] : [ANY, level];
    const found = this.#groupsOf(levels.flatMap((each) => streams.get(each) ?? []));
    groups.set(key, found);
    return found;
  }

  #groupsOf(streams: readonly StreamDefinition[]): GroupId[] {
    const groups = new Set<GroupId>();
    for (const stream of streams) {
      // Blocks of partitions follow each other through the log groups, with at most one jump where their hash wraps around.
      const blockLength = blockLengthOf(stream.id);
      const end = Math.min(stream.partitions, 2 * this.#groupCount * blockLength);
      for (let partition = 0; partition < end; partition += blockLength) groups.add(this.#resolver.partitionOf(stream, partition).group);
    }
    return [...groups].sort((left, right) => left - right);
  }
}

/** Follows the rules of `StreamResolver`: a stream takes the topics of its filters, of its name and of its dotted name. */
export function filtersOfStream({ name, origin, filters }: StreamDefinition): readonly string[] {
  if (name === CATCH_ALL) return ['#'];
  return origin === 'system' ? filters : [...filters, name, topicOfDottedName(name) ?? name];
}

function firstLevelOf(filter: string): string {
  const [level] = filter.split('/', 1);
  return level === '#' ? ANY : level;
}
