import { InvalidArgumentError, Option } from 'commander';
import { type PartitionRow, STREAM_SEEK, type StreamPage } from '../../admin/questions/stream-partitions.js';
import { BrokerError } from '../../base/errors.js';
import { isTopicFilter } from '../../settings/topic-filters.js';
import { parseDuration } from '../../settings/units.js';
import { type NodeClient, silenceText } from './node-client.js';
import type { Span, WantedRecords } from './records.js';
import { refuseAmbiguousDuration, wholeNumber } from './verb.js';

/* The flags with which `stream tail` and `stream export` select records. */

export type RecordPosition =
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'earliest' }
  | { readonly kind: 'latest' }
  | { readonly kind: 'time'; readonly timestampMs: number }
  | { readonly kind: 'ago'; readonly ms: number };

export interface RecordRange {
  readonly partition?: number;
  readonly from?: RecordPosition;
  readonly until?: RecordPosition;
}

export function selectionOptions(): Option[] {
  return [
    new Option('-p, --partition <number>', 'only this partition').argParser(wholeNumber),
    new Option('--from <position>', 'offset, earliest, latest, a time (2026-05-01T12:00:00Z), or how long ago (10m)').argParser(positionOf),
    new Option('--until <position>', 'end before this position, which is written as for --from').argParser(positionOf),
    new Option('--filter <filter>', 'only records whose MQTT topic matches this filter').argParser(filterOf),
    new Option('--key <key>', 'only records with this key'),
    new Option('--search <text>', 'only records with this text in key, headers or value'),
  ];
}

export function wantedOf({ key, search, filter }: WantedRecords): WantedRecords {
  return { ...(key !== undefined && { key }), ...(search !== undefined && { search }), ...(filter !== undefined && { filter }) };
}

/** @returns a message if the range does not suit the stream. */
export function faultOfRange({ partition, from, until }: RecordRange, { definition }: StreamPage): string | null {
  const hasOffset = from?.kind === 'offset' || until?.kind === 'offset';
  if (hasOffset && partition === undefined && definition.partitions > 1) return 'an offset applies to one partition; add --partition';
  const [fromMs, untilMs] = [from, until].map((position) => (position === undefined ? null : timeOf(position)));
  return fromMs !== null && untilMs !== null && untilMs < fromMs ? '--until is earlier than --from' : null;
}

/** The offsets of each partition in the range. Without `from` they begin with the earliest. @throws BrokerError RMQ-1023 or RMQ-1024. */
export async function spansOf(node: NodeClient, page: StreamPage, { partition, from, until }: RecordRange): Promise<Span[]> {
  const { name, partitions: count } = page.definition;
  if (partition !== undefined && partition >= count)
    throw new BrokerError('RMQ-1023', `(partition ${partition} of stream "${name}", which has ${count})`);
  const firstOf = await offsetsAt(node, page, from ?? { kind: 'earliest' });
  const endOf = await offsetsAt(node, page, until ?? { kind: 'latest' });
  const rows = page.partitions.filter((row) => partition === undefined || row.partition === partition);
  return rows.map((row) => ({ partition: row.partition, next: Math.max(row.start, firstOf(row)), end: Math.min(row.end, endOf(row)) }));
}

/** Null for a position that is no time. */
function timeOf(position: RecordPosition): number | null {
  return position.kind === 'time' ? position.timestampMs : position.kind === 'ago' ? Date.now() - position.ms : null;
}

async function offsetsAt(node: NodeClient, page: StreamPage, position: RecordPosition): Promise<(row: PartitionRow) => number> {
  if (position.kind === 'earliest') return ({ start }) => start;
  if (position.kind === 'latest') return ({ end }) => end;
  if (position.kind === 'offset') return () => position.offset;
  const { name, tenant, id } = page.definition;
  const { places, ...silence } = await node.put(STREAM_SEEK, { name, tenant, id, timestampMs: timeOf(position) ?? 0 });
  // The caller has dealt with the shards that were silent before.
  if (silence.silent.some((shard) => !page.silent.includes(shard))) throw new BrokerError('RMQ-1024', `(${silenceText(silence)})`);
  const offsets = new Map(places);
  return ({ partition, end }) => offsets.get(partition) ?? end;
}

export function positionOf(text: string): RecordPosition {
  if (text === 'earliest' || text === 'latest') return { kind: text };
  if (/^\d{1,15}$/.test(text)) return { kind: 'offset', offset: Number(text) };
  refuseAmbiguousDuration(text);
  const ms = parseDuration(text);
  if (ms !== null) return { kind: 'ago', ms };
  const timestampMs = /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(timestampMs)) throw new InvalidArgumentError('Must be an offset, a time, a duration, earliest or latest.');
  return { kind: 'time', timestampMs };
}

function filterOf(text: string): string {
  if (text !== '' && isTopicFilter(text)) return text;
  throw new InvalidArgumentError('Must be an MQTT topic filter: + and # are whole levels, and # is the last one.');
}
