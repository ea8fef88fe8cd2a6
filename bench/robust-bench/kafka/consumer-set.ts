import { requestOf } from '../../../src/clients/kafka/kafka-calls.js';
import { RecordWalk } from '../../../src/clients/kafka/records.js';
import type { BatchView } from '../../../src/journal/batch/batch-view.js';
import { FETCH } from '../../../src/protocols/kafka/messages/records.js';
import { NO_TOPIC_ID } from '../../../src/protocols/kafka/ports.js';
import { KafkaReader } from '../../../src/protocols/kafka/wire/kafka-reader.js';
import { KafkaWriter } from '../../../src/protocols/kafka/wire/kafka-writer.js';
import type { CommandSink } from '../../../src/transport/ports.js';
import { type KafkaPlan, VALUE_BYTES_MIN } from './kafka-plan.js';
import type { KafkaTally, Window } from './kafka-tally.js';

/** The last one that is not flexible. */
const FETCH_VERSION = 11;
const WAIT_MS = 500;
const BYTES_MAX = 8 * 2 ** 20;
const PARTITION_BYTES_MAX = 2 ** 20;
const HEAD_BYTES = 8;

/** One connection that reads, and where it is in its partitions. */
export interface Consumer {
  readonly connection: number;
  readonly offsets: Map<number, number>;
}

/** All consumers: each always has one Fetch under way. */
export class ConsumerSet {
  readonly #plan: KafkaPlan;
  readonly #topic: string;
  readonly #run: number;
  readonly #tally: KafkaTally;
  readonly #window: Window;
  readonly #walk = new RecordWalk();
  readonly #writer = new KafkaWriter();
  /** Number of the record that comes next, by producer. */
  readonly #next: Float64Array;
  /** The records of one batch share their bytes, and so one view. */
  #viewed: Uint8Array | null = null;
  #view: DataView = new DataView(new ArrayBuffer(0));

  constructor(plan: KafkaPlan, topic: string, run: number, tally: KafkaTally, window: Window) {
    this.#plan = plan;
    this.#topic = topic;
    this.#run = run;
    this.#tally = tally;
    this.#window = window;
    this.#next = new Float64Array(plan.producers);
  }

  fetch({ connection, offsets }: Consumer, commands: CommandSink): void {
    const partitions = [...offsets].map(([partition, fetchOffset]) => ({ partition, fetchOffset, partitionMaxBytes: PARTITION_BYTES_MAX }));
    const request = requestOf(this.#writer, FETCH, FETCH_VERSION, 0, {
      ...{ maxWaitMs: WAIT_MS, minBytes: 1, maxBytes: BYTES_MAX, forgottenTopicsData: [] },
      topics: [{ topic: this.#topic, topicId: NO_TOPIC_ID, partitions }],
    });
    commands.sendCopy(connection, request);
  }

  /** @param from of the frame, its length field included. */
  onAnswer({ offsets }: Consumer, arena: Uint8Array, from: number, to: number, nowUs: number): void {
    const { errorCode, responses } = FETCH.readResponse(new KafkaReader(arena, from + HEAD_BYTES, to), FETCH_VERSION);
    for (const { partitionIndex, errorCode: ofPartition, records } of responses.flatMap(({ partitions }) => partitions)) {
      const error = errorCode === 0 ? ofPartition : errorCode;
      if (error !== 0) throw new Error(`partition ${partitionIndex} cannot be read: error ${error}`);
      if (records === null || records.length === 0) continue;
      const next = this.#walk.visit(records, offsets.get(partitionIndex) ?? 0, (record) => this.#onRecord(record, nowUs));
      offsets.set(partitionIndex, next);
    }
  }

  #onRecord({ recordsBytes, valueOffset: at, valueLength: length }: BatchView, nowUs: number): void {
    if (recordsBytes !== this.#viewed) {
      this.#viewed = recordsBytes;
      this.#view = new DataView(recordsBytes.buffer, recordsBytes.byteOffset);
    }
    const bytes = this.#view;
    const tally = this.#tally;
    const isWithin = nowUs >= this.#window.fromUs && nowUs < this.#window.toUs;
    if (length < VALUE_BYTES_MIN || bytes.getUint32(at, true) !== this.#run) {
      tally.foreign += 1;
      if (isWithin) tally.windowReceived += 1;
      return;
    }
    const producer = bytes.getUint32(at + 4, true);
    const number = bytes.getUint32(at + 8, true);
    if (number !== this.#next[producer]) tally.disordered += 1;
    this.#next[producer] = number + 1;
    tally.received += 1;
    const latencyUs = (Math.floor(nowUs) - bytes.getUint32(at + 12, true)) | 0;
    // With a rate a record counts where it was due, as in the answers of producers.
    const atUs = this.#plan.rate === 0 ? nowUs : nowUs - latencyUs;
    if (atUs < this.#window.fromUs || atUs >= this.#window.toUs) return;
    tally.windowReceived += 1;
    tally.deliver.record(latencyUs, 1);
  }
}
