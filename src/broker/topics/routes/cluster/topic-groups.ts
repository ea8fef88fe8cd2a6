import { plainName, tenantOf } from '../../../../base/tenant-names.js';
import type { GroupId, Journal } from '../../../../journal/ports.js';
import { homeOf } from '../../../core/leadership/ports.js';
import type { ShardId } from '../../../core/model.js';
import type { StreamVersions } from '../../filters/stream-versions.js';
import { CATCH_ALL, type StreamDefinition } from '../../streams/definition.js';
import type { StreamResolver } from '../../streams/stream-resolver.js';
import { dottedName } from '../../streams/topic-name.js';
import type { FilterPlacement } from '../filter-places.js';

const WILDCARD = /[+#]/;

export type GroupLayout = Pick<Journal, 'allGroups' | 'groupOf' | 'ownerOf'>;

/** Whether every shard may publish for the filter without a look-up. That is so for shared subscriptions and topics such as `$SYS`. */
export function isDollarFilter(filter: string): boolean {
  return plainName(filter).startsWith('$');
}

export function isExactFilter(filter: string): boolean {
  return !WILDCARD.test(filter) && !isDollarFilter(filter);
}

/** Finds the log groups that need to know the subscribers of one topic. */
export class TopicGroups implements FilterPlacement {
  readonly #layout: GroupLayout;
  readonly #versions: StreamVersions;
  readonly #ofStreams = new WeakMap<StreamDefinition, readonly GroupId[]>();

  constructor(layout: GroupLayout, versions: StreamVersions) {
    this.#layout = layout;
    this.#versions = versions;
  }

  homeOf(filter: string): GroupId | null {
    return isExactFilter(filter) ? homeOf(this.#layout, filter) : null;
  }

  ownerOf(group: GroupId): ShardId {
    return this.#layout.ownerOf(group);
  }

  /** Returns the lane that leads the home of a topic. */
  homeLaneOf(routing: string): ShardId {
    return this.ownerOf(homeOf(this.#layout, routing));
  }

  storesOf(filter: string): readonly GroupId[] {
    // Other shards may publish by streams that this one has never seen, or has forgotten.
    if (!this.#versions.isComplete) return this.#layout.allGroups;
    return unionOf(this.#versions.all.map((streams) => this.storesBy(streams, filter)));
  }

  /**
   * A Kafka producer may write a topic's record to any partition of the topic's stream, or of a stream that has the topic's name. The
   * catch-all stream is the exception: its other partitions pass such records on to the topic's own.
   */
  storesBy(streams: StreamResolver, routing: string): readonly GroupId[] {
    const tenant = tenantOf(routing);
    const topic = plainName(routing);
    const bytes = Buffer.from(topic);
    const log = streams.logOf(tenant, bytes, 0, bytes.length);
    if (log === null) return [];
    const catchAll = streams.find(tenant, CATCH_ALL);
    if (log.stream === catchAll?.id && catchAll.filters.length === 0) return [log.group];
    const found = new Set([streams.boundTo(tenant, topic), streams.find(tenant, topic), streams.find(tenant, dottedName(topic) ?? '')]);
    const lists = [...found].flatMap((stream) => (stream && stream.origin !== 'system' ? [this.#groupsOf(stream)] : []));
    return unionOf(lists.some((groups) => groups.includes(log.group)) ? lists : [...lists, [log.group]]);
  }

  #groupsOf(stream: StreamDefinition): readonly GroupId[] {
    let groups = this.#ofStreams.get(stream);
    if (groups === undefined) {
      groups = [...new Set(Array.from({ length: stream.partitions }, (_, partition) => this.#layout.groupOf(stream.id, partition)))];
      this.#ofStreams.set(stream, groups);
    }
    return groups;
  }
}

/** Returns the first list itself if the others add nothing, so that the filters of one stream share it. */
function unionOf(lists: readonly (readonly GroupId[])[]): readonly GroupId[] {
  const [first] = lists;
  return lists.every((list) => list.every((group, at) => first[at] === group)) ? first : [...new Set(lists.flat())];
}
