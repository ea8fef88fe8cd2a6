import { CONSUMER_LIST, type ConsumerListAsk, type ConsumerPage, type ConsumerRow } from '../../../../admin/questions/consumers.js';
import { orderKeyOf, rankOf, streamKeyOf } from '../../../../broker/operator/consumers/consumer-order.js';
import type { ShardConsumers } from '../../../../broker/operator/consumers/list-consumers.js';
import type { ConsumerFacts, StreamName } from '../../../../broker/operator/consumers/ports.js';
import { sinkConsumers } from '../connectors/sink-consumers.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { ageOf, earlierOf, type Lag, lagAt, RecordTimes, spansOf } from './consumer-lag.js';
import { placeInOrder } from './pages.js';
import { rankedPage } from './ranked-page.js';

/** Streams that a row names. */
const STREAMS_MAX = 10;

export interface GatheredConsumers {
  readonly consumers: readonly ConsumerFacts[];
  /** The sums of the consumers that each shard has left out, because they are on other pages. */
  readonly rest: readonly Pick<ShardConsumers, 'others' | 'othersByStream' | 'sessionsAgeMs'>[];
  readonly isPartial: boolean;
  readonly silent: readonly number[];
}

/** Asks all shards and connectors. @param streams only the readers of these; null for all consumers. */
export async function gatherConsumers(
  node: AskedNode,
  ask: Omit<ConsumerListAsk, 'stream'>,
  streams: readonly StreamName[] | null,
): Promise<GatheredConsumers> {
  const { match, tenant, kind, sort, limit } = ask;
  const [{ bodies, silent }, sinks] = await Promise.all([
    node.askAll('consumers', { match, tenant, kind, sort, limit, streams, ...placeInOrder(ask.after, false) }),
    sinkConsumers(node, ask, streams),
  ]);
  const answers = bodies.map(([, body]) => body);
  const all = [...merged(answers.flatMap(({ consumers }) => consumers)), ...sinks.consumers].filter(({ isInGroup }) => !isInGroup);
  const keys = new Set(streams?.map((stream) => streamKeyOf(stream.tenant, stream.name)));
  return {
    consumers: streams === null ? all : all.flatMap((facts) => inStreams(facts, keys)),
    rest: answers,
    isPartial: answers.some(({ isPartial }) => isPartial),
    silent: [...silent, ...sinks.silent],
  };
}

export async function listConsumers(node: AskedNode, ask: ConsumerListAsk): Promise<ConsumerPage> {
  const { stream, sort } = ask;
  const streams =
    stream === '' ? null : node.streams.all.filter(({ name }) => name === stream).map(({ tenant, name }) => ({ tenant, name }));
  const { consumers, rest, isPartial, silent } = await gatherConsumers(node, ask, streams);
  const spans = await spansOf(node, consumers);
  const lags = consumers.map((facts) => ({ facts, lag: lagAt(facts.positions, spans) }));
  // Sorting by time needs the times of all consumers; other orders need only those of the page.
  const sortTimes = await RecordTimes.ask(node, sort === 'lagMs' ? lags.flatMap(({ lag }) => lag.unread) : []);
  const ranked = lags.map(({ facts, lag }) => {
    const oldestAtMs = sort === 'lagMs' ? earlierOf(facts.oldestAtMs, sortTimes.oldestOf(lag.unread)) : null;
    return { facts, lag, key: orderKeyOf(facts), rank: rankOf(sort, facts.backlog + lag.records, oldestAtMs) };
  });
  const { items, next } = rankedPage(ranked, ask);
  const times = await RecordTimes.ask(
    node,
    items.flatMap(({ lag }) => [...lag.unread, ...lag.blocked]),
  );
  const others = rest.map((part) => part.others);
  const ages = rest.map(({ sessionsAgeMs = 0 }) => sessionsAgeMs);
  const hasLowerBounds =
    others.some(({ lowerBounds }) => lowerBounds > 0) || lags.some(({ facts, lag }) => facts.isLowerBound || lag.isLowerBound);
  return {
    items: items.map(({ facts, lag }) => rowOf(node, facts, lag, times)),
    next,
    total: others.reduce((sum, { count }) => sum + count, ranked.length),
    totalLag: others.reduce((sum, { lag }) => sum + lag, 0) + lags.reduce((sum, { facts, lag }) => sum + facts.backlog + lag.records, 0),
    isTotalLowerBound: hasLowerBounds || isPartial || silent.length > 0 || ages.includes(null),
    sessionsAgeMs: ages.includes(null) ? null : Math.max(0, ...ages.map((ageMs) => ageMs ?? 0)),
    isPartial,
    silent: [...new Set([...silent, ...spans.silent])],
  };
}

/** Adds up what several shards report of one consumer. */
function merged(reports: readonly ConsumerFacts[]): ConsumerFacts[] {
  const byKey = new Map<string, ConsumerFacts>();
  for (const facts of reports) {
    const key = orderKeyOf(facts);
    const known = byKey.get(key);
    byKey.set(key, known === undefined ? facts : sumOf(known, facts));
  }
  return [...byKey.values()];
}

function sumOf(left: ConsumerFacts, right: ConsumerFacts): ConsumerFacts {
  return {
    ...(left.members >= right.members ? left : right),
    backlog: left.backlog + right.backlog,
    oldestAtMs: earlierOf(left.oldestAtMs, right.oldestAtMs),
    isLowerBound: left.isLowerBound || right.isLowerBound,
    positions: [...left.positions, ...right.positions],
    streams: [...new Set([...(left.streams ?? []), ...(right.streams ?? [])])],
    isInGroup: left.isInGroup === true || right.isInGroup === true,
  };
}

/** The consumer with only its part in these streams, or nothing if it reads none of them. */
function inStreams(facts: ConsumerFacts, keys: ReadonlySet<string>): ConsumerFacts[] {
  const positions = facts.positions.filter(({ topic }) => keys.has(streamKeyOf(facts.tenant, topic)));
  const streams = (facts.streams ?? []).filter((name) => keys.has(streamKeyOf(facts.tenant, name)));
  return positions.length + streams.length === 0 ? [] : [{ ...facts, positions, streams }];
}

export function streamsReadBy({ streams = [], positions }: ConsumerFacts): string[] {
  return [...new Set([...streams, ...positions.map(({ topic }) => topic)])];
}

function rowOf(node: AskedNode, facts: ConsumerFacts, lag: Lag, times: RecordTimes): ConsumerRow {
  const { kind, protocol, tenant, name, filter, state, members } = facts;
  return {
    kind,
    protocol,
    tenant,
    name,
    filter,
    streams: streamsReadBy(facts).sort().slice(0, STREAMS_MAX),
    state,
    members,
    lag: facts.backlog + lag.records,
    lagMs: ageOf(node, earlierOf(facts.oldestAtMs, times.oldestOf(lag.unread))),
    isLowerBound: facts.isLowerBound || lag.isLowerBound,
    blockedMs: ageOf(node, times.oldestOf(lag.blocked)),
  };
}

export const CONSUMER_ANSWERS: readonly Answerer[] = [answerer(CONSUMER_LIST, listConsumers)];
