import { matchesFilter } from '../../../base/filter-match.js';
import { heldTopics } from '../../topics/streams/held-topics.js';
import type { StreamResolver } from '../../topics/streams/stream-resolver.js';
import type { StreamName, WantedStreams } from './ports.js';

/** Comparisons of wildcard filters for one answer. */
const COMPARISONS_MAX = 200_000;
/** A topic level that no filter names, and the levels that stand for `#`. */
const ANY_LEVEL = '\u0001';
const ANY_RESTS: readonly string[] = [ANY_LEVEL, Array(16).fill(ANY_LEVEL).join('/')];

/** Finds out which of some streams a subscriber reads. It serves one request. */
export class StreamSelection implements WantedStreams {
  /** The limit of comparisons was reached, so some subscribers were missed. */
  isCut = false;
  readonly #resolver: StreamResolver;
  /** The filters of the topics that each stream can have, by tenant and stream. */
  readonly #streams = new Map<string, Map<string, readonly string[]>>();
  readonly #ofWildcards = new Map<string, readonly string[]>();
  #comparisons = 0;

  constructor(resolver: StreamResolver, streams: readonly StreamName[]) {
    this.#resolver = resolver;
    for (const { tenant, name } of streams) {
      const ofTenant = this.#streams.get(tenant) ?? new Map<string, readonly string[]>();
      ofTenant.set(name, heldTopics(name, resolver.find(tenant, name)?.filters ?? []).filters);
      this.#streams.set(tenant, ofTenant);
    }
  }

  get tenants(): readonly string[] {
    return [...this.#streams.keys()];
  }

  has(tenant: string, name: string): boolean {
    return this.#streams.get(tenant)?.has(name) === true;
  }

  readBy(tenant: string, filters: readonly string[]): string[] {
    return [
      ...new Set(filters.flatMap((filter) => (/[+#]/.test(filter) ? this.#ofWildcard(tenant, filter) : this.#ofTopic(tenant, filter)))),
    ];
  }

  #ofTopic(tenant: string, topic: string): readonly string[] {
    const stream = topic.startsWith('$') ? this.#resolver.boundTo(tenant, topic) : this.#resolver.streamOf(tenant, topic);
    return stream && this.has(tenant, stream.name) ? [stream.name] : [];
  }

  /** An overlap of two filters is not enough, because another stream may take those topics first. So examples of it are resolved. */
  #ofWildcard(tenant: string, filter: string): readonly string[] {
    const key = `${tenant}\0${filter}`;
    const known = this.#ofWildcards.get(key);
    if (known !== undefined) return known;
    this.isCut ||= this.#comparisons >= COMPARISONS_MAX;
    if (this.isCut) return [];
    const names: string[] = [];
    const levels = filter.split('/');
    for (const [name, held] of this.#streams.get(tenant) ?? []) {
      this.#comparisons += held.length;
      const examples = held.flatMap((other) => examplesOf(levels, other.split('/')));
      if (examples.some((topic) => matchesFilter(filter, topic) && this.#ofTopic(tenant, topic).includes(name))) names.push(name);
    }
    this.#ofWildcards.set(key, names);
    return names;
  }
}

/** Returns topics that both filters match; none if they do not overlap. */
function examplesOf(left: readonly string[], right: readonly string[]): string[] {
  const common: string[] = [];
  for (let at = 0; at < Math.max(left.length, right.length); at += 1) {
    if (left[at] === '#' || right[at] === '#') {
      common.push(...(left[at] === '#' ? right : left).slice(at));
      break;
    }
    if (at >= left.length || at >= right.length || (left[at] !== right[at] && left[at] !== '+' && right[at] !== '+')) return [];
    common.push(left[at] === '+' ? right[at] : left[at]);
  }
  return ANY_RESTS.map((rest) => common.join('/').replaceAll('+', ANY_LEVEL).replace('#', rest));
}
