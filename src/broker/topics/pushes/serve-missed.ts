import { CODEC } from '../../../journal/batch/layout.js';
import { partitionOf, streamOf } from '../../../journal/partition-key.js';
import type { GroupLog, PartitionKey, RecordBatch, Sequence, StreamId } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import { FIELD_BYTES_MAX } from '../../../wire/frame/constants.js';
import { FrameSink } from '../../../wire/frame/frame-sink.js';
import { isTopicNameBytes } from '../../../wire/frame/properties.js';
import type { Front } from '../../core/peers/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { indexesOf } from '../filters/filter-indexes.js';
import { filterOfShape } from '../filters/filter-shapes.js';
import { isLogOnly } from '../intake/log-only.js';
import { isTooLong, messageOf, topicOf } from '../messages/record.js';
import type { Route } from '../ports.js';
import { needsCopy } from '../publish/hand-out.js';
import { BATCH_RECORDS_MAX } from '../publish/hand-out-pace.js';
import { routeOf } from '../routes/route.js';
import { RETAINED, type StreamDefinition } from '../streams/definition.js';
import { ownTopicOf } from '../streams/held-topics.js';
import type { StreamResolver } from '../streams/stream-resolver.js';
import { type MissedPage, READ_MISSED, START_OF_LEAD } from './ports.js';

/** The limits of one page, which is read in one turn. */
const PAGE_RECORDS = 1024;
const PAGE_BYTES = 256 * 1024;
const DOLLAR = 0x24;
const NO_PROPERTIES = new Uint8Array(0);

const frames = new FrameSink();
const found = new Float64Array(1);

/** The leader's side of catching up. No index has the filters of clean sessions, so it reads all records of the group. */
export function serveMissed(context: ShardContext, streams: Pick<StreamResolver, 'streams'>): void {
  const { peers, leadership, broker } = context;
  const starts = leadership.addLasting((log) => log.nextSequence);
  peers.serve(READ_MISSED, (asked, call) => {
    const { log, from: front } = call;
    const from = asked === START_OF_LEAD ? (starts.get(log.id) ?? asked) : asked;
    const wantsNothing = !broker.pushesTo(front);
    call.answer(new PageReader(context, streams, log, front).read(wantsNothing ? log.nextSequence : from));
  });
}

class PageReader {
  readonly #context: ShardContext;
  readonly #streams: Pick<StreamResolver, 'streams'>;
  readonly #log: GroupLog;
  readonly #front: Front;
  /** Null for a stream whose records are not pushed. */
  readonly #streamsById = new Map<StreamId, StreamDefinition | null>();
  readonly #records: MissedPage['records'][number][] = [];

  constructor(context: ShardContext, streams: Pick<StreamResolver, 'streams'>, log: GroupLog, front: Front) {
    this.#context = context;
    this.#streams = streams;
    this.#log = log;
    this.#front = front;
  }

  read(from: Sequence): MissedPage {
    const end = this.#log.nextSequence;
    const count = this.#context.runLinks.isFull(this.#front) ? 0 : Math.max(0, Math.min(PAGE_RECORDS, end - from));
    const sequences = Float64Array.from({ length: count }, (_, at) => from + at);
    let next = from;
    let mustWait = false;
    const visit = (sequence: Sequence, key: PartitionKey, batch: RecordBatch): boolean => {
      mustWait = !this.#take(sequence, key, batch);
      next = mustWait ? sequence : sequence + 1;
      return !mustWait && frames.length < PAGE_BYTES;
    };
    const passed = unlessBusy(() => this.#log.readRecords(sequences, 0, count, PAGE_BYTES, visit), null);
    if (passed !== null && !mustWait) next = from + passed;
    return { frames: frames.cut(), records: this.#records, next: this.#log.passSkipped(next), end };
  }

  /** Adds the record to the page if it was, or would have been, pushed to the front. @returns false if that cannot be told yet. */
  #take(sequence: Sequence, key: PartitionKey, batch: RecordBatch): boolean {
    const context = this.#context;
    const stream = this.#streamOf(streamOf(key));
    if (stream === null || batch.isControl || isLogOnly(batch) || isTooLong(batch, context.limits.packetBytesMax)) return true;
    const isMixed = this.#log.find(key)?.hasWholeBatches === true;
    // Subscribers get the records of transactions and dense batches as copies, or without a sequence (publish/hand-out-ranges.ts).
    if (isMixed && (batch.isTransactional || (isOfProducer(batch) && batch.lastOffsetDelta >= BATCH_RECORDS_MAX))) return true;
    const named = this.#routeOf(stream, topicOf(batch));
    const isNamed = !isMixed || (named?.log?.stream === stream.id && topicOf(batch)?.[0] !== DOLLAR);
    const own = ownTopicOf(stream.name);
    const route = isNamed ? named : this.#routeOf(stream, own === null ? null : Buffer.from(own));
    if (route === null || !route.shards.includes(this.#front)) return true;
    const message = messageOf(batch, context.nowMs, NO_PROPERTIES, Buffer.from(route.topic));
    if (message === null || (message.expiresAtMs > 0 && message.expiresAtMs <= context.nowMs)) return true;
    const isAtHome = isNamed && route.log?.partition === partitionOf(key);
    // A producer's record at home has a copy if its topic was moving then, or is the stream's own.
    const mayHaveCopy = isMixed && (!isAtHome || (isOfProducer(batch) && route.durable.length > 0));
    if (mayHaveCopy && !this.#isIndexed(route, sequence)) {
      // The same decision as when the record was stored (publish/hand-out.ts): if it has a copy, subscribers get that instead.
      if (!context.broker.knowsLiveInterest) return false;
      if (needsCopy(context, route)) return true;
    }
    frames.add(message.frame);
    this.#records.push([sequence, message.receivedAtMs, stream.tenant]);
    return true;
  }

  /** A record that an index has was pushed from where it is, even if a change of streams has moved its topic since. */
  #isIndexed({ routing }: Route<Session>, sequence: Sequence): boolean {
    const log = this.#log;
    const names = this.#context.broker.filters.indexed.matching(log.id, routing);
    const indexes = names.flatMap((name) => indexesOf(log, filterOfShape(name, routing)));
    return indexes.some((index) => index.read(sequence, found) === 1 && found[0] === sequence);
  }

  #routeOf({ tenant }: StreamDefinition, topic: Uint8Array | null): Route<Session> | null {
    const context = this.#context;
    const isTopic = topic !== null && topic.length <= FIELD_BYTES_MAX && isTopicNameBytes(topic, 0, topic.length);
    return isTopic ? routeOf(context, context.tenantOf(tenant), topic) : null;
  }

  /** Outboxes and delayed messages are in streams that the catalogue does not have. */
  #streamOf(id: StreamId): StreamDefinition | null {
    let stream = this.#streamsById.get(id);
    if (stream === undefined) {
      stream = [...this.#streams.streams].find((one) => one.id === id && one.name !== RETAINED) ?? null;
      this.#streamsById.set(id, stream);
    }
    return stream;
  }
}

/** Whether a Kafka producer certainly wrote the batch. Its plain batches look like those of the broker. */
function isOfProducer(batch: RecordBatch): boolean {
  return batch.producerId >= 0 || (batch.codec !== CODEC.none && !batch.isMerged);
}
