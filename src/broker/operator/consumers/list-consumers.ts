import { patternOfTenant } from '../../../base/tenant-patterns.js';
import type { ShardContext } from '../../topics/context.js';
import { FirstKeys } from '../first-keys.js';
import type { PlaceInOrder } from '../ports.js';
import { orderKeyOf, rankOf, streamKeyOf } from './consumer-order.js';
import { GROUP_CONSUMERS } from './group-consumers.js';
import type { ConsumerFacts, ConsumerKind, ConsumerPatterns, ConsumerSort, ConsumerSource, StreamName } from './ports.js';
import { QUEUE_CONSUMERS } from './queue-consumers.js';
import { READER_CONSUMERS } from './reader-consumers.js';
import { SESSION_CONSUMERS } from './session-consumers.js';
import { SHARED_CONSUMERS } from './shared-consumers.js';
import { StreamSelection } from './stream-selection.js';

/** The kinds that nodes of all versions know. */
const FIRST_SOURCES: readonly ConsumerSource<ShardContext>[] = [GROUP_CONSUMERS, SESSION_CONSUMERS, SHARED_CONSUMERS];
/** A new kind of consumer is one more entry here. */
const SOURCES: readonly ConsumerSource<ShardContext>[] = [...FIRST_SOURCES, QUEUE_CONSUMERS, READER_CONSUMERS];

export interface ShardConsumersAsk extends ConsumerPatterns, PlaceInOrder {
  /** Empty: all kinds. */
  readonly kind: ConsumerKind | '';
  readonly sort: ConsumerSort;
  readonly limit: number;
  /** Only the readers of these streams; null for all consumers. */
  readonly streams?: readonly StreamName[] | null;
}

export interface ShardConsumers {
  /** All consumers whose lag main must compute, and of the others those that may be on the page. */
  readonly consumers: readonly ConsumerFacts[];
  /** The number and the lag of the matching consumers that were left out because they are on other pages. */
  readonly others: { readonly count: number; readonly lag: number; readonly lowerBounds: number };
  /** How many of the others read each wanted stream, by `streamKeyOf`. */
  readonly othersByStream: readonly (readonly [key: string, count: number])[];
  /** A source stopped at its limit, so some consumers are missing from both. */
  readonly isPartial: boolean;
  /** The age of the backlogs of offline sessions; null while they are counted for the first time. A node of 0.11 leaves it out. */
  readonly sessionsAgeMs?: number | null;
}

async function listConsumers(context: ShardContext, ask: ShardConsumersAsk): Promise<ShardConsumers> {
  const consumers: ConsumerFacts[] = [];
  // One more than a page, so that main sees whether there is a next page.
  const first = new FirstKeys(ask.after, ask.limit + 1, ask.afterValue);
  const candidates = new Map<string, ConsumerFacts>();
  const others = { count: 0, lag: 0, lowerBounds: 0 };
  const byStream = new Map<string, number>();
  const count = ({ tenant, backlog, isLowerBound, streams = [] }: ConsumerFacts, sign: 1 | -1): void => {
    others.count += sign;
    others.lag += sign * backlog;
    others.lowerBounds += sign * Number(isLowerBound);
    for (const key of streams.map((name) => streamKeyOf(tenant, name))) byStream.set(key, (byStream.get(key) ?? 0) + sign);
  };
  const rank = (facts: ConsumerFacts): void => {
    const key = orderKeyOf(facts);
    if (candidates.has(key)) return;
    count(facts, 1);
    const last = first.keys.length > ask.limit ? first.keys[ask.limit] : null;
    if (!first.offer(key, rankOf(ask.sort, facts.backlog, facts.oldestAtMs))) return;
    if (last !== null) candidates.delete(last);
    candidates.set(key, facts);
  };
  const wanted = ask.streams ? new StreamSelection(context.broker.filters.versions.resolver, ask.streams) : null;
  const search = { match: ask.match, tenant: patternOfTenant(ask.tenant), wanted };
  let isPartial = false;
  for (const source of ask.streams === undefined ? FIRST_SOURCES : SOURCES) {
    if (ask.kind !== '' && ask.kind !== source.kind) continue;
    const isComplete = await source.visit(context, search, (facts) => {
      if (source.knowsWholeLag) rank(facts);
      else consumers.push(facts);
    });
    isPartial ||= !isComplete;
  }
  for (const facts of candidates.values()) {
    consumers.push(facts);
    count(facts, -1);
  }
  const sessionsAgeMs = ask.kind === '' || ask.kind === 'session' ? context.cursors.survey.ageMs(context) : 0;
  return { consumers, others, othersByStream: [...byStream], isPartial: isPartial || wanted?.isCut === true, sessionsAgeMs };
}

export const CONSUMER_QUERIES = [
  {
    name: 'consumers',
    on: ({ kind }: ShardConsumersAsk) => (kind === 'consumer-group' || kind === 'queue' ? 'lanes' : 'all'),
    isRepeatable: true,
    run: listConsumers,
  },
] as const;
