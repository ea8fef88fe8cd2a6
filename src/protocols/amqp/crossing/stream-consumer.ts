import type { ReaderEvents, RecordReader } from '../../../broker/streams/records/ports.js';
import type { StreamPosition, UsedStream } from '../../../broker/topics/clients/ports.js';
import type { Access } from '../access/ports.js';
import type { Message } from '../message/ports.js';
import { Refusal, resourceText } from '../message/refusal.js';
import type { Done, SubscribeOptions, SubscriptionEnd } from '../model/ports.js';
import type { QueueEntry } from '../topology/ports.js';
import { withField } from '../wire/fields.js';
import { decodeProperties, encodeProperties } from '../wire/properties.js';
import { messageOfRecord } from './from-records.js';
import type { CrossingParts } from './parts.js';
import type { StreamEvents, StreamReader } from './ports.js';
import { PARTITION_ARGUMENT, streamOptionsOf } from './stream-options.js';
import { refusalByRules, streamNameOf } from './stream-queues.js';

/** One turn delivers at most so much to a consumer. */
const STEP_MESSAGES_MAX = 512;
const STEP_BYTES_MAX = 512 * 1024;
const STEP_MS_MAX = 2;

interface Drain {
  /** Null until the end of the stream is known. */
  isReached: (() => boolean) | null;
  readonly done: () => void;
}

interface Reading {
  readonly access: Access;
  readonly queue: string;
  readonly stream: string;
  readonly filters: readonly ((message: Message) => boolean)[];
  readonly namesPartition: boolean;
  /** As in RabbitMQ, a consumer that asks for an offset beyond the end gets nothing before it. */
  readonly firstOffset: number;
}

export function consumeStream(
  parts: CrossingParts,
  access: Access,
  { name: queue }: QueueEntry,
  options: SubscribeOptions,
  events: StreamEvents,
  done: Done<StreamReader>,
): void {
  const { records, streams, clock } = parts;
  const { tenant } = access.vhost;
  const stream = streamNameOf(records, queue);
  const text = resourceText('queue', queue, access.vhost.name);
  const grants = records.grantsOf(access.identity);
  if (!grants.may('read-stream', stream)) {
    grants.noteRefused('subscribe', stream);
    done(refusalByRules('read', queue, access));
    return;
  }
  const partitionCount = streams.find(tenant, stream)?.partitionCount;
  const wanted = partitionCount === undefined ? null : streamOptionsOf(options.arguments, partitionCount, clock.nowMs());
  if (wanted === null) done(new Refusal('NOT_FOUND', `no ${text}`));
  else if (!('start' in wanted)) done(new Refusal('PRECONDITION_FAILED', `invalid arg '${wanted[0]}' for ${text}: ${wanted[1]}`));
  else {
    const filters = [wanted.passes, options.filter].filter((filter) => filter !== null && filter !== undefined);
    const firstOffset = typeof wanted.start === 'object' && 'offset' in wanted.start ? wanted.start.offset : 0;
    const reading = { access, queue, stream, filters, namesPartition: partitionCount !== 1, firstOffset };
    const consumer = new StreamConsumer(parts, reading, events, done);
    consumer.reader = records.read(tenant, stream, wanted.partition, wanted.start, consumer);
  }
}

/** Turns the records of a stream into deliveries, as far as its credit allows. */
class StreamConsumer implements StreamReader, ReaderEvents {
  /** Null once it is closed. */
  reader: RecordReader | null = null;
  readonly #parts: CrossingParts;
  readonly #reading: Reading;
  readonly #events: StreamEvents;
  /** Null once it has been called. */
  #onStarted: Done<StreamReader> | null;
  #credit = 0;
  #drains: Drain[] = [];
  #isStepArranged = false;
  #isPaused = false;

  constructor(parts: CrossingParts, reading: Reading, events: StreamEvents, onStarted: Done<StreamReader>) {
    this.#parts = parts;
    this.#reading = reading;
    this.#events = events;
    this.#onStarted = onStarted;
  }

  get stream(): UsedStream | null {
    return this.reader?.stream ?? null;
  }

  positions(): readonly StreamPosition[] {
    return this.reader?.positions() ?? [];
  }

  grant(messages: number): void {
    this.#credit += messages;
    this.#arrangeStep();
  }

  pause(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (!isPaused) this.#arrangeStep();
  }

  drain(done: () => void): void {
    if (this.reader === null) {
      done();
      return;
    }
    const drain: Drain = { isReached: null, done };
    this.#drains.push(drain);
    this.reader.markEnd((isReached) => {
      drain.isReached = isReached;
      this.#arrangeStep();
    });
  }

  cancel(done: () => void): void {
    this.close();
    done();
  }

  close(): void {
    this.reader?.close();
    this.reader = null;
    this.#endDrains(() => true);
  }

  onStarted(): void {
    const done = this.#onStarted;
    this.#onStarted = null;
    done?.(this);
  }

  onReadable(): void {
    this.#step();
  }

  onTick(): void {
    if (!this.#mayRead()) this.#end('forbidden');
  }

  onDeleted(): void {
    this.#end('deleted');
  }

  #end(why: SubscriptionEnd): void {
    this.onStarted();
    if (this.reader === null) return;
    this.close();
    this.#events.onEnded(why);
  }

  #mayRead(): boolean {
    const { access, stream } = this.#reading;
    return this.#parts.records.grantsOf(access.identity).may('read-stream', stream);
  }

  #arrangeStep(): void {
    if (this.#isStepArranged) return;
    this.#isStepArranged = true;
    this.#parts.records.later(() => {
      this.#isStepArranged = false;
      this.#step();
    });
  }

  #step(): void {
    const { reader } = this;
    if (reader === null || this.#isPaused || !this.#mayRead()) return;
    const { clock } = this.#parts;
    const { queue, filters, namesPartition, firstOffset } = this.#reading;
    const [nowMs, endMs] = [clock.nowMs(), clock.monotonicMs() + STEP_MS_MAX];
    const messages: { readonly message: Message; readonly offset: number }[] = [];
    let bytes = 0;
    while (messages.length < this.#credit) {
      const record = reader.next();
      if (record === null) break;
      const found = messageOfRecord(record, queue, nowMs);
      if (record.offset >= firstOffset && filters.every((passes) => passes(found))) {
        const message = namesPartition || record.partition > 0 ? withPartition(found, record.partition) : found;
        messages.push({ message, offset: record.offset });
        bytes += message.body.length + message.properties.length;
      }
      if (messages.length < STEP_MESSAGES_MAX && bytes < STEP_BYTES_MAX && clock.monotonicMs() < endMs) continue;
      this.#arrangeStep();
      break;
    }
    this.#credit -= messages.length;
    if (messages.length > 0) this.#events.onMessages(messages);
    this.#endDrains(({ isReached }) => this.#credit === 0 || isReached?.() === true);
  }

  #endDrains(isOver: (drain: Drain) => boolean): void {
    const over = this.#drains.filter(isOver);
    if (over.length === 0) return;
    this.#drains = this.#drains.filter((drain) => !over.includes(drain));
    this.#credit = 0;
    for (const { done } of over) done();
  }
}

function withPartition(message: Message, partition: number): Message {
  const properties = decodeProperties(message.properties);
  const headers = withField(properties.headers, PARTITION_ARGUMENT, { type: 'I', value: partition });
  return { ...message, properties: encodeProperties({ ...properties, headers }), isAnnotated: true };
}
