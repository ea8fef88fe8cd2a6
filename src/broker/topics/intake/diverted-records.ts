import { BatchWriter } from '../../../journal/batch/batch-writer.js';
import { HEADER } from '../messages/header-names.js';
import type { Header, NewRecord } from '../messages/ports.js';
import { writeRecord } from '../messages/record-fields.js';
import { topicMessageOf } from '../messages/topic-message.js';
import { markAsTrusted } from '../publish/trusted-batch.js';
import type { DivertedBatches } from './verdicts.js';

/* A diverted message keeps its key, value and headers. The reason and its MQTT topic are user headers, so that sinks can read them. */

const REASON_HEADER = 'invalid-reason';
const TOPIC_HEADER = 'invalid-topic';
/** Kafka's consumers expect batches of at most 1 MiB. */
const BATCH_BYTES = 256 * 1024;
const EMPTY = new Uint8Array(0);
const WITHOUT_TOPIC = { key: EMPTY, keyIsTopic: true } as const;

export function divertedRecord(record: NewRecord, topic: string | null, reason: string): NewRecord {
  const added: Header[] = [[REASON_HEADER, Buffer.from(reason)]];
  if (topic !== null) added.push([TOPIC_HEADER, Buffer.from(topic)]);
  return {
    key: record.key,
    value: record.value,
    qos: 1,
    expiresAtMs: 0,
    contentType: record.contentType,
    responseTopic: record.responseTopic,
    correlationData: record.correlationData,
    userHeaders: [...added, ...record.userHeaders.filter(([name]) => name !== REASON_HEADER && name !== TOPIC_HEADER)],
    ownHeaders: [[HEADER.diverted, EMPTY], ...record.ownHeaders],
  };
}

/** The same for a PUBLISH frame. Its topic becomes the key. */
export function divertedFrame(frame: Uint8Array, version: 4 | 5, origin: Uint8Array | null, reason: string): NewRecord {
  const message = topicMessageOf('', null, frame, version, 0);
  const ownHeaders: Header[] = origin === null ? [] : [[HEADER.origin, origin]];
  return divertedRecord({ ...message, key: Buffer.from(message.topic), value: message.payload, ownHeaders }, message.topic, reason);
}

/** Packs diverted records into batches. */
export class DivertedWriter {
  /** The size of all records so far. */
  bytes = 0;
  readonly #writer = new BatchWriter();
  readonly #batches: Uint8Array[] = [];
  readonly #stream: string;
  readonly #nowMs: number;

  constructor(stream: string, nowMs: number) {
    this.#stream = stream;
    this.#nowMs = nowMs;
    this.#writer.begin(0, nowMs);
  }

  add(record: NewRecord): this {
    const writer = this.#writer;
    if (writer.length + record.value.length > BATCH_BYTES) this.#close();
    const before = writer.length;
    writeRecord(writer, WITHOUT_TOPIC, null, record, this.#nowMs);
    this.bytes += writer.length - before;
    return this;
  }

  finish(): DivertedBatches {
    this.#close();
    return { stream: this.#stream, batches: this.#batches };
  }

  #close(): void {
    const writer = this.#writer;
    if (writer.count === 0) return;
    writer.finish();
    const batch = writer.bytes.slice(0, writer.length);
    markAsTrusted(batch);
    this.#batches.push(batch);
    writer.begin(0, this.#nowMs);
  }
}
