import { CONSUMER_LIST, type ConsumerListAsk, type ConsumerPage, type ConsumerRow } from '../../../admin/questions/consumers.js';
import { orderKeyOf, rankOf } from '../../../broker/operator/consumers/consumer-order.js';
import type { ConsumerFacts } from '../../../broker/operator/consumers/ports.js';
import { sinkConsumers } from '../connectors/sink-consumers.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { ageOf, earlierOf, type Lag, lagAt, RecordTimes, spansOf } from './consumer-lag.js';
import { placeInOrder } from './pages.js';
import { rankedPage } from './ranked-page.js';

/** Streams that a row names. */
const STREAMS_MAX = 10;

async function listConsumers(node: AskedNode, ask: ConsumerListAsk): Promise<ConsumerPage> {
  const { match, tenant, stream, sort, limit } = ask;
  // With a stream, the list has consumer groups unless it asks for sinks.
  const kind = stream !== '' && ask.kind === '' ? 'consumer-group' : ask.kind;
  const [{ bodies, silent }, sinks] = await Promise.all([
    node.askAll('consumers', { match, tenant, kind, sort, limit, ...placeInOrder(ask.after, false) }),
    sinkConsumers(node, { ...ask, kind }),
  ]);
  const all = [...merged(bodies.flatMap(([, { consumers }]) => consumers)), ...sinks.consumers];
  const consumers = stream === '' ? all : all.flatMap((facts) => inStream(facts, stream));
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
  const others = stream === '' ? bodies.map(([, body]) => body.others) : [];
  const isPartial = bodies.some(([, body]) => body.isPartial);
  const hasLowerBounds =
    others.some(({ lowerBounds }) => lowerBounds > 0) || lags.some(({ facts, lag }) => facts.isLowerBound || lag.isLowerBound);
  return {
    items: items.map(({ facts, lag }) => rowOf(node, facts, lag, times)),
    next,
    total: others.reduce((sum, { count }) => sum + count, ranked.length),
    totalLag: others.reduce((sum, { lag }) => sum + lag, 0) + lags.reduce((sum, { facts, lag }) => sum + facts.backlog + lag.records, 0),
    isTotalLowerBound: hasLowerBounds || isPartial || silent.length > 0,
    isPartial,
    silent: [...new Set([...silent, ...spans.silent, ...sinks.silent])],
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
  };
}

/** The consumer with only its positions in the stream, or nothing if it has none there. */
function inStream(facts: ConsumerFacts, stream: string): ConsumerFacts[] {
  const positions = facts.positions.filter(({ topic }) => topic === stream);
  return positions.length === 0 ? [] : [{ ...facts, positions }];
}

function rowOf(node: AskedNode, facts: ConsumerFacts, lag: Lag, times: RecordTimes): ConsumerRow {
  const { kind, protocol, tenant, name, filter, state, members } = facts;
  return {
    kind,
    protocol,
    tenant,
    name,
    filter,
    streams: [...new Set(facts.streams ?? facts.positions.map(({ topic }) => topic))].sort().slice(0, STREAMS_MAX),
    state,
    members,
    lag: facts.backlog + lag.records,
    lagMs: ageOf(node, earlierOf(facts.oldestAtMs, times.oldestOf(lag.unread))),
    isLowerBound: facts.isLowerBound || lag.isLowerBound,
    blockedMs: ageOf(node, times.oldestOf(lag.blocked)),
  };
}

export const CONSUMER_ANSWERS: readonly Answerer[] = [answerer(CONSUMER_LIST, listConsumers)];
