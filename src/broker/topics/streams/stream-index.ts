import type { IndexedStream, StreamIndex } from '../../../auth/ports.js';
import { isCopyStream } from '../../../base/copy-streams.js';
import { isReservedTopic } from '../names/topic-syntax.js';
import { RETAINED } from './definition.js';
import { heldTopics, ownTopicOf } from './held-topics.js';
import type { StreamResolver } from './stream-resolver.js';
import { dottedName } from './topic-name.js';

/** The streams as access rules see them. An index is valid until the streams change. */
export class ResolvedStreams implements StreamIndex {
  readonly #resolver: StreamResolver;
  #byId: ReadonlyMap<number, IndexedStream> | null = null;
  /** The last lookup: all receivers of a message ask about the same topic. */
  #last: { readonly tenant: string; readonly topic: string; readonly streams: readonly IndexedStream[] } | null = null;

  constructor(resolver: StreamResolver) {
    this.#resolver = resolver;
  }

  ofTopic(tenant: string, topic: string): readonly IndexedStream[] {
    if (this.#last?.topic !== topic || this.#last.tenant !== tenant) this.#last = { tenant, topic, streams: this.#find(tenant, topic) };
    return this.#last.streams;
  }

  *ofTenant(tenant: string): Iterable<IndexedStream> {
    for (const stream of this.#resolver.streams) if (stream.tenant === tenant && stream.name !== RETAINED) yield stream;
  }

  tenantsWithCopies(): ReadonlySet<string> {
    const tenants = new Set<string>();
    for (const { tenant, name } of this.#resolver.streams) if (isCopyStream(name)) tenants.add(tenant);
    return tenants;
  }

  byId(id: number): IndexedStream | undefined {
    this.#byId ??= new Map([...this.#resolver.streams].map((stream) => [stream.id, stream]));
    return this.#byId.get(id);
  }

  filtersOf({ name, filters }: IndexedStream): readonly string[] {
    return heldTopics(name, filters).filters;
  }

  #find(tenant: string, topic: string): readonly IndexedStream[] {
    const home = isReservedTopic(topic) ? undefined : this.#resolver.streamOf(tenant, topic);
    if (home === undefined) return [];
    const streams = [home];
    // Records of a stream are delivered under its own topic even if a filter binds that topic to another stream.
    for (const name of [topic, dottedName(topic) ?? '']) {
      const named = this.#resolver.find(tenant, name);
      if (named !== undefined && !streams.includes(named) && ownTopicOf(name) === topic) streams.push(named);
    }
    return streams;
  }
}
