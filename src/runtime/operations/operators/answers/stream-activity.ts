import { setTimeout as delay } from 'node:timers/promises';
import type { StreamActivity } from '../../../../admin/questions/streams.js';
import type { ShardId } from '../../../../broker/core/model.js';
import { streamKeyOf } from '../../../../broker/operator/consumers/consumer-order.js';
import type { StreamDefinition } from '../../../../broker/topics/streams/definition.js';
import type { StreamId } from '../../../../journal/ports.js';
import type { StreamCounts } from '../../../serving/shard/questions.js';
import type { AskedNode } from './answerer.js';
import { gatherConsumers, streamsReadBy } from './consumer-answers.js';
import { lagAt, spansOf } from './consumer-lag.js';

/* Sizes, rates and readers of streams. Nothing is counted on the message path: a rate is the difference between two readings. */

/** A reading is kept for the next rates once the one before is this old. */
const READING_EVERY_MS = 4000;
/** An older reading says too little about the present. */
const READING_AGE_MS_MAX = 30_000;
/** Without a recent reading, the rate is measured over this time. */
const FIRST_RATE_MS = 250;
/** Consumer groups that a stream's row names. */
const GROUPS_MAX = 3;

type Size = Pick<StreamCounts, 'records' | 'bytes' | 'appended'>;
const EMPTY: Size = { records: 0, bytes: 0, appended: 0 };

export interface StreamSizes {
  /** A reading of the monotonic clock. */
  readonly atMs: number;
  readonly silent: readonly ShardId[];
  of(stream: StreamId): Size;
}

/** The last two readings that were kept, the older one first. */
const readings = new WeakMap<AskedNode, readonly StreamSizes[]>();

export async function readStreamSizes(node: AskedNode): Promise<StreamSizes> {
  const { bodies, silent } = await node.askShards({ kind: 'totals', streams: null });
  const sizes = new Map<StreamId, Size>();
  for (const { stream, records, bytes, appended } of bodies.flatMap(([, totals]) => totals)) {
    const sum = sizes.get(stream) ?? EMPTY;
    sizes.set(stream, { records: sum.records + records, bytes: sum.bytes + bytes, appended: sum.appended + appended });
  }
  return { atMs: node.clock.monotonicMs(), silent, of: (stream) => sizes.get(stream) ?? EMPTY };
}

/** @returns the records per second of a stream; null if a shard did not answer. */
export async function readStreamRates(node: AskedNode, now: StreamSizes): Promise<(stream: StreamId) => number | null> {
  if (now.silent.length > 0) return () => null;
  const recent = (readings.get(node) ?? []).filter(({ atMs }) => now.atMs - atMs <= READING_AGE_MS_MAX);
  const newest = recent.at(-1);
  if (newest === undefined || now.atMs - newest.atMs >= READING_EVERY_MS) readings.set(node, [...recent.slice(-1), now]);
  const earlier = recent.at(0) ?? now;
  const isTooSoon = now.atMs - earlier.atMs < FIRST_RATE_MS;
  const later = isTooSoon ? await delay(FIRST_RATE_MS).then(() => readStreamSizes(node)) : now;
  if (later.silent.length > 0) return () => null;
  const seconds = (later.atMs - earlier.atMs) / 1000;
  return (stream) => Math.round((10 * Math.max(0, later.of(stream).appended - earlier.of(stream).appended)) / seconds) / 10;
}

/** @param tenant empty for all. @returns the consumer groups of one of these streams, and the number of all its readers. */
export async function readStreamReaders(
  node: AskedNode,
  tenant: string,
  streams: readonly StreamDefinition[],
): Promise<(stream: StreamDefinition) => Omit<StreamActivity, 'recordsRate'>> {
  const names = streams.map((stream) => ({ tenant: stream.tenant, name: stream.name }));
  const { consumers, rest } = await gatherConsumers(node, { match: '', tenant, kind: '', sort: 'name', after: '', limit: 1 }, names);
  const counts = new Map<string, number>();
  const add = (key: string, count: number): void => void counts.set(key, (counts.get(key) ?? 0) + count);
  for (const [key, count] of rest.flatMap(({ othersByStream }) => othersByStream)) add(key, count);
  for (const facts of consumers) for (const name of streamsReadBy(facts)) add(streamKeyOf(facts.tenant, name), 1);
  const readers = consumers.filter(({ kind }) => kind === 'consumer-group');
  const spans = await spansOf(node, readers);
  const lags = new Map<StreamId, Map<string, number>>();
  for (const { name, positions } of readers)
    for (const position of positions) {
      const ofStream = lags.get(position.stream) ?? new Map<string, number>();
      lags.set(position.stream, ofStream.set(name, (ofStream.get(name) ?? 0) + lagAt([position], spans).records));
    }
  return (stream) => {
    const all = [...(lags.get(stream.id) ?? [])].map(([group, lag]) => ({ group, lag }));
    all.sort((left, right) => right.lag - left.lag || (left.group < right.group ? -1 : 1));
    return {
      groups: all.slice(0, GROUPS_MAX),
      groupCount: all.length,
      readerCount: counts.get(streamKeyOf(stream.tenant, stream.name)) ?? 0,
    };
  };
}
