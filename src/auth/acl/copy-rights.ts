import type { NamedAction, TopicAction } from '../../base/access-actions.js';
import { isCopyStream, mayMatchCopies } from '../../base/copy-streams.js';
import { INVALID_PREFIX } from '../../base/stream-intake.js';
import type { Decision, IndexedStream, Rights, Ruling, StreamIndex, SubscribeAnswer } from '../ports.js';
import { overlap, parsePattern } from './topic-pattern.js';

/*
  Dead letters, retries and diverted messages are copies of messages of other streams. A rule that allows everything else (`#` or `*`)
  must not open the copy of a message that the client may not read. So a client reads a stream of copies only if a rule names that
  stream, or if it may read all streams that the copies can come from: STREAM for `invalid.STREAM`, and otherwise all of the tenant.
*/

type Qos = 0 | 1 | 2;

/** Stands in place of the name of a rule. */
const BY_ORIGIN = '(copies of denied messages)';
const DENIED: Ruling = { verdict: 'deny', rule: BY_ORIGIN };
const WILDCARD = /[+#]/;

export interface CopyRightsParts {
  readonly tenant: string;
  readonly streams: StreamIndex;
  readonly base: Rights;
  /** Compiles the client's rules without those that allow by wildcards alone. */
  readonly specific: () => Rights;
}

export class CopyRights implements Rights {
  readonly isUnlimited = false;
  readonly hasTopicRules: boolean;
  readonly #parts: CopyRightsParts;
  readonly #base: Rights;
  /** The streams of copies that the client may not read, by name. Most clients never need them. */
  #closed: ReadonlyMap<string, IndexedStream> | null = null;

  constructor(parts: CopyRightsParts) {
    this.hasTopicRules = parts.base.hasTopicRules;
    this.#parts = parts;
    this.#base = parts.base;
  }

  mayPublish(topic: string, qos: Qos, isRetained: boolean): boolean {
    return this.#base.mayPublish(topic, qos, isRetained);
  }

  allowsAtOnce(topic: Uint8Array, from: number, to: number, qos: Qos, isRetained: boolean): boolean {
    return this.#base.allowsAtOnce?.(topic, from, to, qos, isRetained) === true;
  }

  coversStream(action: TopicAction, filters: readonly string[]): boolean {
    return this.#base.coversStream(action, filters);
  }

  maySubscribe(filter: string, qos: Qos): SubscribeAnswer {
    const answer = this.#base.maySubscribe(filter, qos);
    if (answer === 'no' || this.#closedStreamOf(filter) === undefined) return answer;
    return WILDCARD.test(filter) ? 'guarded' : 'no';
  }

  mayReceive(topic: string): boolean {
    return this.#base.mayReceive(topic) && this.#closedStreamOf(topic) === undefined;
  }

  mayReplay(streamId: number, topic: string): boolean {
    if (this.#isClosed(this.#parts.streams.byId(streamId)?.name ?? '')) return false;
    return this.#base.mayReplay(streamId, topic) && this.#closedStreamOf(topic) === undefined;
  }

  rulingOn(action: NamedAction, name: string): Ruling {
    const ruling = this.#base.rulingOn(action, name);
    return action === 'read-stream' && ruling.verdict !== 'deny' && this.#isClosed(name) ? DENIED : ruling;
  }

  decide(action: TopicAction, topic: string, qos: Qos, isRetained: boolean): Decision {
    const decision = this.#base.decide(action, topic, qos, isRetained);
    if (action === 'publish' || decision.verdict === 'deny' || this.#closedStreamOf(topic) === undefined) return decision;
    return WILDCARD.test(topic) ? { verdict: 'partly', rules: [...decision.rules, BY_ORIGIN] } : { verdict: 'deny', rules: [BY_ORIGIN] };
  }

  explain(action: TopicAction | 'receive', topic: string, qos: Qos, isRetained: boolean): string {
    const isOtherwiseAllowed = action !== 'publish' && this.#base.decide('subscribe', topic, qos, isRetained).verdict === 'allow';
    const stream = isOtherwiseAllowed ? this.#closedStreamOf(topic) : undefined;
    if (stream === undefined) return this.#base.explain(action, topic, qos, isRetained);
    return `the stream ${stream.name} can have copies of messages that this client may not read, and no rule allows it by name`;
  }

  #isClosed(name: string): boolean {
    return isCopyStream(name) && this.#closedStreams().has(name);
  }

  /** Finds a closed stream that has a topic which the filter matches. */
  #closedStreamOf(filter: string): IndexedStream | undefined {
    if (!mayMatchCopies(filter)) return undefined;
    const { streams, tenant } = this.#parts;
    if (!WILDCARD.test(filter)) return streams.ofTopic(tenant, filter).find(({ name }) => this.#isClosed(name));
    const pattern = parsePattern(filter);
    return [...this.#closedStreams().values()].find((stream) =>
      streams.filtersOf(stream).some((held) => overlap(pattern, parsePattern(held))),
    );
  }

  #closedStreams(): ReadonlyMap<string, IndexedStream> {
    this.#closed ??= new Map(this.#findClosed().map((stream) => [stream.name, stream]));
    return this.#closed;
  }

  #findClosed(): readonly IndexedStream[] {
    const { streams, tenant } = this.#parts;
    const all = new Map(Array.from(streams.ofTenant(tenant), (stream) => [stream.name, stream]));
    if ([...all.values()].every((stream) => isCopyStream(stream.name) || this.#mayRead(stream))) return [];
    const specific = this.#parts.specific();
    return [...all.values()].filter((stream) => {
      const { name } = stream;
      if (!isCopyStream(name) || specific.rulingOn('read-stream', name).verdict === 'allow') return false;
      if (streams.filtersOf(stream).some((filter) => specific.coversStream('subscribe', [filter]))) return false;
      const origin = name.startsWith(INVALID_PREFIX) ? all.get(name.slice(INVALID_PREFIX.length)) : undefined;
      return origin === undefined || !this.#mayRead(origin);
    });
  }

  #mayRead(stream: IndexedStream): boolean {
    const { verdict } = this.#base.rulingOn('read-stream', stream.name);
    return verdict === 'allow' || (verdict !== 'deny' && this.#base.coversStream('subscribe', this.#parts.streams.filtersOf(stream)));
  }
}
