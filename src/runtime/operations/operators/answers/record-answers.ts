import {
  type RecordPage,
  type RecordPayload,
  type RecordRow,
  type RecordsAsk,
  STREAM_RECORDS,
} from '../../../../admin/questions/stream-records.js';
import { BrokerError } from '../../../../base/errors.js';
import type { Offset } from '../../../../journal/ports.js';
import type { FieldText, RecordLook } from '../../../serving/shard/questions.js';
import { HEADERS_OF_BROKER } from '../../../serving/shard/record-sieve.js';
import type { PartitionRow, StreamExtent } from '../questions.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { DECODED_BYTES_MAX, RecordDecoding } from './record-decoding.js';
import { type Given, Lane, type LaneReader, readBackwards, readForwards } from './record-lanes.js';
import { placesOf, placesText, startOf } from './record-places.js';
import { checkedFilter, RecordTopics } from './record-topics.js';

/** Of an answer: who searches a long stream hears how far it is. */
const ANSWER_MS_MAX = 1000;
const FIELD_BYTES_MAX = 65_536;

async function listRecords(node: AskedNode, ask: RecordsAsk): Promise<RecordPage> {
  const extent = await node.streams.describe(ask.name, ask.tenant);
  const { definition: stream } = extent;
  const rows = rowsOf(extent, ask.partition);
  const { offsets, isBackwards } = await beginOf(node, extent, ask);
  const ends = ask.until === '' ? null : await offsetsAt(node, extent, ask, 'until');
  const lanes = rows.map(
    ({ partition, start, end }) =>
      new Lane(partition, start, end, offsets?.get(partition) ?? (isBackwards && offsets === null ? end : start), ends?.get(partition)),
  );
  const reader = new StreamLaneReader(node, stream.id, ask);
  const given = isBackwards ? await readBackwards(lanes, ask.limit, reader) : await readForwards(lanes, ask.limit, reader);
  const topics = new RecordTopics(node.streams.all);
  const decoding = ask.isRaw ? null : await RecordDecoding.open(node, stream.tenant, stream.name);
  const items: RecordRow[] = [];
  for (const one of given) {
    const decoded = await decoding?.decode(one.record, () => readWholeValue(node, stream.id, one));
    items.push({ ...rowOf(one, topics.of(stream, one.record)), ...decoded });
  }
  const begins = lanes.map((lane) => [lane.partition, lane.begin] as const);
  const reached = lanes.map((lane) => [lane.partition, isBackwards ? lowOf(lane) : highOf(lane)] as const);
  const [older, newer] = isBackwards ? [reached, begins] : [begins, reached];
  return {
    items,
    next: placesText(stream.id, newer),
    previous: older.some(([, offset], at) => offset > lanes[at].start) ? placesText(stream.id, older) : null,
    position: newer.reduce((sum, [, offset]) => sum + offset, 0),
    scanned: reader.scanned,
    isEnd: newer.every(([, offset], at) => offset >= lanes[at].end),
    ...(decoding?.isBound && { decodesAll: true }),
    damaged: [...reader.damaged],
    silent: [...new Set([...extent.silent, ...reader.silent])],
  };
}

async function readWholeValue(node: AskedNode, stream: number, { partition, record: { offset } }: Given): Promise<FieldText> {
  const look = { key: '', search: '', fieldBytesMax: DECODED_BYTES_MAX, recordsMax: 1 };
  const { partitions } = await node.streams.read(stream, [[partition, offset, offset + 1]], look);
  return partitions.at(0)?.records.find((record) => record.offset === offset)?.value ?? null;
}

const lowOf = ({ records, place }: Lane): Offset => (records.length === 0 ? place : records[records.length - 1].offset + 1);
const highOf = ({ records, place }: Lane): Offset => (records.length === 0 ? place : records[0].offset);

function rowsOf({ definition, partitions }: StreamExtent, partition: number | null): readonly PartitionRow[] {
  if (partition === null) return partitions;
  if (partition >= definition.partitions)
    throw new BrokerError('RMQ-1023', `(partition ${partition} of stream "${definition.name}", which has ${definition.partitions})`);
  return partitions.filter((row) => row.partition === partition);
}

/** Where it begins in each partition, and in which direction it goes. Null: at the end, or at the start. */
async function beginOf(
  node: AskedNode,
  extent: StreamExtent,
  ask: RecordsAsk,
): Promise<{ readonly offsets: ReadonlyMap<number, Offset> | null; readonly isBackwards: boolean }> {
  const { from, after, before } = ask;
  const { id } = extent.definition;
  if (before !== '') return { offsets: placesOf(before, id), isBackwards: true };
  if (after !== '') return { offsets: placesOf(after, id), isBackwards: false };
  if (from === 'latest') return { offsets: null, isBackwards: true };
  return { offsets: await offsetsAt(node, extent, ask, 'from'), isBackwards: false };
}

/** The offset of each partition at one of the two bounds of a request. */
async function offsetsAt(
  node: AskedNode,
  { definition, partitions }: StreamExtent,
  ask: RecordsAsk,
  bound: 'from' | 'until',
): Promise<ReadonlyMap<number, Offset>> {
  const place = startOf(ask[bound], node.clock.nowMs(), bound);
  if (place.kind === 'latest' || place.kind === 'earliest')
    return new Map(partitions.map(({ partition, start, end }) => [partition, place.kind === 'latest' ? end : start]));
  if (place.kind === 'time') {
    const { places } = await node.streams.seek(definition.id, place.timestampMs);
    return new Map(places.map(([at, offset]) => [at, offset]));
  }
  if (ask.partition === null && definition.partitions > 1) throw new BrokerError('RMQ-1036', `(${bound}: an offset needs a \`partition\`)`);
  return new Map([[ask.partition ?? 0, place.offset]]);
}

class StreamLaneReader implements LaneReader {
  scanned = 0;
  readonly damaged: Set<number> = new Set();
  readonly silent: Set<number> = new Set();
  readonly #node: AskedNode;
  readonly #stream: number;
  readonly #look: RecordLook;
  readonly #endsAtMs: number;

  constructor(node: AskedNode, stream: number, { key, search, filter, limit }: RecordsAsk) {
    this.#node = node;
    this.#stream = stream;
    this.#look = { key, search, filter: checkedFilter(node, filter), fieldBytesMax: FIELD_BYTES_MAX, recordsMax: limit };
    this.#endsAtMs = node.clock.nowMs() + ANSWER_MS_MAX;
  }

  readonly isOver = (): boolean => this.#node.clock.nowMs() >= this.#endsAtMs;

  async read(from: Parameters<LaneReader['read']>[0]): ReturnType<LaneReader['read']> {
    const { partitions, silent } = await this.#node.streams.read(this.#stream, from, this.#look);
    for (const shard of silent) this.silent.add(shard);
    for (const { partition, status, scanned } of partitions) {
      this.scanned += scanned;
      if (status === 'corrupt') this.damaged.add(partition);
    }
    return partitions;
  }
}

function rowOf({ partition, record }: Given, topic: string | null): RecordRow {
  const { offset, timestampMs, key, value, headers, bytes, isCut } = record;
  const shown = headers.flatMap(({ name, value: of }) => (HEADERS_OF_BROKER.has(name) ? [] : [[name, of] as const]));
  return { partition, offset, timestampMs, topic, key, headers: shown, payload: payloadOf(value), bytes, isCut };
}

function payloadOf(value: FieldText): RecordPayload | null {
  return typeof value === 'string' ? { text: value } : value;
}

export const RECORD_ANSWERS: readonly Answerer[] = [answerer(STREAM_RECORDS, listRecords)];
