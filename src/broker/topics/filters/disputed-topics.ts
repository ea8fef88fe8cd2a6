import { plainName, tenantOf } from '../../../base/tenant-names.js';
import type { StreamId } from '../../../journal/ports.js';
import { TopicTrie } from '../routes/topic-trie.js';
import type { StreamDefinition } from '../streams/definition.js';
import type { StreamResolver } from '../streams/stream-resolver.js';
import { filtersOfStream } from './wildcard-groups.js';

export type TenantFilter = readonly [tenant: string, filter: string];

/**
 * Stands for versions of the streams that a shard does not keep. Another shard may have made one of them active, so the topics that they
 * place differently count as moving. It has only the filters of the streams concerned, which is far less than the versions.
 */
export class DisputedTopics {
  readonly filters: TenantFilter[] = [];
  readonly #byTenant = new Map<string, TopicTrie<true>>();

  add(filters: Iterable<TenantFilter>): void {
    for (const [tenant, filter] of filters) {
      const trie = this.#byTenant.get(tenant) ?? new TopicTrie<true>(0);
      this.#byTenant.set(tenant, trie);
      if (trie.get(filter) !== undefined) continue;
      trie.set(filter, true);
      this.filters.push([tenant, filter]);
    }
  }

  has(routing: string): boolean {
    const trie = this.#byTenant.get(tenantOf(routing));
    // The default stream also takes the topics that begin with `$`, which its filter does not match.
    let isMatched = trie?.get('#') !== undefined;
    trie?.match(plainName(routing), () => {
      isMatched = true;
    });
    return isMatched;
  }
}

/** The filters of the streams that `version` has in a state that neither the active version nor its own successor has. */
export function* passingFilters(version: StreamResolver, active: StreamResolver, successor: StreamResolver): Iterable<TenantFilter> {
  const [own, before, after] = [version, active, successor].map(streamsById);
  for (const id of new Set([...own.keys(), ...before.keys()])) {
    const stream = own.get(id);
    if (routesAlike(stream, before.get(id)) || routesAlike(stream, after.get(id))) continue;
    for (const each of [stream, before.get(id)])
      if (each !== undefined) for (const filter of filtersOfStream(each)) yield [each.tenant, filter];
  }
}

export function streamsById({ streams }: StreamResolver): Map<StreamId, StreamDefinition> {
  return new Map(Array.from(streams, (stream) => [stream.id, stream]));
}

/** Whether two states of a stream send the same topics to the same partitions. Undefined stands for a stream that does not exist. */
export function routesAlike(one: StreamDefinition | undefined, other: StreamDefinition | undefined): boolean {
  return one === other || (one !== undefined && other !== undefined && routingOf(one) === routingOf(other));
}

function routingOf({ filters, priority = 0, key, partitions }: StreamDefinition): string {
  return JSON.stringify([filters, priority, key, partitions]);
}
