import * as z from 'zod';
import { NO_TOPIC_ID } from '../../clients/kafka/kafka-cluster.js';
import { KafkaError } from '../../clients/kafka/kafka-error.js';
import { committedRecords, type KafkaRecord, sizeOfRecord } from '../../clients/kafka/whole-records.js';
import { ERROR } from '../../protocols/kafka/error-codes.js';
import { destinationOf, STORE_BYTES } from '../messaging/destination.js';
import type { NewMessage, SourceInlet } from '../ports.js';
import type { KafkaSourceOptions } from './kafka-options.js';
import type { FetchedPartition, RemoteTopic } from './remote-topic.js';

/** The stored position, which is part of the data format. `offsets` has the next offset of each partition. */
const POSITION = z.object({ topic: z.string(), topicId: z.string(), offsets: z.array(z.number()) });
const EMPTY = new Uint8Array(0);
/** Kafka's default limit. A record from further in the future would hold up retention, so it gets the time of its arrival. */
const AHEAD_MS_MAX = 3_600_000;
const TRUE = Buffer.from('true');

/** Turns fetched records into messages, and stores them with the offsets that follow them. */
export class TopicCopy {
  /** A store has not succeeded. It may have committed, so only a new reader can know the position. */
  isInDoubt = false;
  readonly #inlet: SourceInlet;
  readonly #options: KafkaSourceOptions;
  #position: z.infer<typeof POSITION>;
  #storedPosition: string | null;
  #messages: NewMessage[] = [];
  #bytes = 0;
  /** The end of each partition's committed records. */
  #ends: number[] = [];

  constructor(inlet: SourceInlet, options: KafkaSourceOptions) {
    this.#inlet = inlet;
    this.#options = options;
    this.#storedPosition = inlet.position;
    this.#position =
      inlet.position === null ? { topic: '', topicId: NO_TOPIC_ID, offsets: [] } : POSITION.parse(JSON.parse(inlet.position));
  }

  get offsets(): readonly number[] {
    return this.#position.offsets;
  }

  /** Gives new partitions their offsets, and begins again if the topic is no longer the same. */
  async follow(topic: RemoteTopic): Promise<void> {
    const { topicId, partitions } = topic.layout;
    const known = this.#position;
    const isNew = known.topic !== topic.name;
    const isRecreated = !isNew && topicId !== known.topicId && topicId !== NO_TOPIC_ID && known.topicId !== NO_TOPIC_ID;
    const offsets = isNew || isRecreated ? [] : [...known.offsets];
    // What a later partition has lost since offset 0 is a gap, which the first fetch reports.
    while (offsets.length < partitions.length) offsets.push(isNew ? await topic.offsetAt(offsets.length, this.#options.start) : 0);
    if (isRecreated) {
      this.#inlet.noteGap(this.#lag, `The topic ${topic.name} was deleted and created again. The source reads it from its beginning.`);
      this.#ends = [];
    }
    this.#position = { topic: topic.name, topicId, offsets };
    await this.store();
  }

  async take({ partitionIndex, records, abortedTransactions, lastStableOffset }: FetchedPartition): Promise<void> {
    const { offsets } = this.#position;
    this.#ends[partitionIndex] = lastStableOffset;
    for (const { next, record } of committedRecords(records ?? EMPTY, offsets[partitionIndex], abortedTransactions ?? [])) {
      offsets[partitionIndex] = next;
      if (record === null) continue;
      this.#messages.push(this.#messageOf(record));
      this.#bytes += sizeOfRecord(record);
      if (this.#bytes >= STORE_BYTES) await this.store();
    }
  }

  /** Moves an offset that the partition no longer has, and reports it. @throws KafkaError for any other fault of the partition. */
  async recover(topic: RemoteTopic, { partitionIndex, errorCode }: FetchedPartition): Promise<void> {
    const name = `partition ${partitionIndex} of ${topic.name}`;
    if (errorCode !== ERROR.offsetOutOfRange) throw new KafkaError(errorCode, name);
    const { offsets, topicId } = this.#position;
    const next = offsets[partitionIndex];
    const first = await topic.offsetAt(partitionIndex, 'earliest');
    if (next < first) {
      offsets[partitionIndex] = first;
      this.#inlet.noteGap(first - next, `Kafka deleted the offsets ${next} to ${first - 1} of ${name} before they were read.`);
      return;
    }
    const end = await topic.offsetAt(partitionIndex, 'latest');
    if (next <= end) return;
    // Without an id, a topic that has shrunk was most likely created again.
    offsets[partitionIndex] = topicId === NO_TOPIC_ID ? first : end;
    this.#inlet.noteGap(0, `The end of ${name} fell from ${next} to ${end}. The source goes on at ${offsets[partitionIndex]}.`);
  }

  async store(): Promise<void> {
    const position = JSON.stringify(this.#position);
    if (position !== this.#storedPosition) {
      this.isInDoubt = true;
      await this.#inlet.store(this.#messages, position);
      this.isInDoubt = false;
      this.#storedPosition = position;
      this.#messages = [];
      this.#bytes = 0;
    }
    this.#inlet.noteLag(this.#lag);
  }

  get #lag(): number {
    return this.offsets.reduce((sum, next, partition) => sum + Math.max(0, (this.#ends[partition] ?? 0) - next), 0);
  }

  #messageOf({ key, value, timestampMs, headers }: KafkaRecord): NewMessage {
    const contentType = headers.find(([name]) => name === 'content-type');
    const userHeaders = headers.filter((header) => header !== contentType);
    userHeaders.push(['kafka-timestamp', Buffer.from(String(timestampMs))]);
    if (value === null) userHeaders.push(['kafka-tombstone', TRUE]);
    return {
      destination: destinationOf(this.#options, key),
      key,
      value: value ?? EMPTY,
      contentType: contentType?.[1] ?? null,
      userHeaders,
      timestampMs: timestampMs >= 0 && timestampMs <= Date.now() + AHEAD_MS_MAX ? timestampMs : undefined,
      isTombstone: value === null || undefined,
    };
  }
}
