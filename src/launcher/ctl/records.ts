import {
  type Field,
  type PageRecord,
  type PartitionPage,
  PLACES_MAX,
  STREAM_READ,
  type StreamDefinition,
} from '../../admin/questions/stream-partitions.js';
import type { DecodedField, DecodedRecord } from '../../admin/questions/stream-records.js';
import { BrokerError } from '../../base/errors.js';
import { printable, timeText } from './columns.js';
import { type NodeClient, silenceText } from './node-client.js';

/* Records of a stream: page after page from the broker, and as lines. */

/** Selects records by their MQTT topic, by their key, and by a text in key, headers or value. */
export interface WantedRecords {
  readonly filter?: string;
  readonly key?: string;
  readonly search?: string;
}

export interface StreamRecord extends PageRecord, DecodedRecord {
  readonly partition: number;
}

/** Of one partition: what is still to be read. */
export interface Span {
  readonly partition: number;
  next: number;
  readonly end: number;
}

/** Offsets from `from` to before `to` do not come: they have expired, or cannot be read. */
export interface Hole {
  readonly partition: number;
  readonly from: number;
  readonly to: number;
  readonly isCorrupt: boolean;
}

/**
 * Everything in the spans, a page of some partitions at a time; records of a partition come in order. The spans follow: who stops in between
 * may go on from them. A page may be empty. @throws BrokerError RMQ-1024 where a shard is silent, RemoteError.
 */
export async function* readSpans(
  node: NodeClient,
  { name, tenant, id }: Pick<StreamDefinition, 'name' | 'tenant' | 'id'>,
  spans: readonly Span[],
  onHole: (hole: Hole) => void,
  wanted: WantedRecords = {},
): AsyncGenerator<StreamRecord[], void, undefined> {
  let open = spans.filter(({ next, end }) => next < end);
  while (open.length > 0) {
    const asked = open.slice(0, PLACES_MAX);
    const from = asked.map(({ partition, next }) => [partition, next] as const);
    const { partitions, ...silence } = await node.put(STREAM_READ, { name, tenant, id, from, ...wanted });
    if (silence.silent.length > 0) throw new BrokerError('RMQ-1024', `(${silenceText(silence)})`);
    const byPartition = new Map(partitions.map((page) => [page.partition, page]));
    const records: StreamRecord[] = [];
    for (const span of asked) {
      const page = byPartition.get(span.partition);
      if (page !== undefined) take(span, page, records, onHole);
    }
    // Behind the end of a page is what may still be aborted: nobody waits for that.
    open = open.filter(({ partition, next, end }) => next < Math.min(end, byPartition.get(partition)?.end ?? end));
    records.sort((a, b) => a.timestampMs - b.timestampMs || a.partition - b.partition || a.offset - b.offset);
    yield records;
  }
}

function take(span: Span, page: PartitionPage, into: StreamRecord[], onHole: (hole: Hole) => void): void {
  const { partition } = span;
  for (const record of page.records) if (record.offset < span.end) into.push({ ...record, partition });
  const last = page.records.at(-1);
  const reached = last === undefined ? span.next : last.offset + 1;
  if (page.status !== 'ok' && page.next > reached && reached < span.end)
    onHole({ partition, from: reached, to: Math.min(page.next, span.end), isCorrupt: page.status === 'corrupt' });
  span.next = page.next;
}

export function holeText({ partition, from, to, isCorrupt }: Hole): string {
  const what = from === to - 1 ? `offset ${from}` : `offsets ${from} to ${to - 1}`;
  const error = isCorrupt ? new BrokerError('RMQ-1021', `at partition ${partition}, ${what}`).line : null;
  return `${error ?? `partition ${partition}: ${what} expired while reading`}\n`;
}

/** A line of JSON. */
export function jsonLine({ partition, offset, timestampMs, key, value, headers, decodedKey, decodedValue }: StreamRecord): string {
  const stored = JSON.stringify({ partition, offset, timestamp: timeText(timestampMs), key, value, headers });
  return `${stored.slice(0, -1)}${decodedMember('decodedKey', decodedKey)}${decodedMember('decodedValue', decodedValue)}}\n`;
}

/** The data is inserted as text, because parsing it would round 64-bit integers. */
function decodedMember(name: string, decoded: DecodedField | undefined): string {
  if (decoded === undefined) return '';
  const { json, ...schema } = decoded;
  return `,"${name}":${JSON.stringify(schema).slice(0, -1)},"data":${json}}`;
}

/** Of a value, for eyes. */
const SHOWN_MAX = 200;

/** `3:1200  2026-05-01T12:00:00.000Z  key  value  name=value`: everything on one line. */
export function textLine({ partition, offset, timestampMs, key, value, headers, decodedKey, decodedValue }: StreamRecord): string {
  const place = `${partition}:${offset}`.padEnd(10);
  const shown = headers.map((header) => `${printable(header.name)}=${fieldText(header.value)}`).join(' ');
  return `${place}  ${timeText(timestampMs)}  ${decodedText(key, decodedKey)}  ${decodedText(value, decodedValue)}${shown === '' ? '' : `  [${shown}]`}\n`;
}

function decodedText(stored: Field, decoded: DecodedField | undefined): string {
  const text = fieldText(decoded?.json ?? stored);
  return decoded?.fault ? `${text} (not decoded as ${printable(`${decoded.subject}: ${decoded.fault}`)})` : text;
}

function fieldText(field: Field): string {
  if (field === null) return '(none)';
  const text = typeof field === 'string' ? (field === '' ? '""' : field) : `base64:${field.base64}`;
  return printable(text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text);
}
