import { BatchWriter } from '../../../journal/batch/batch-writer.js';
import { partitionKeyOf } from '../../../journal/partition-key.js';
import type { PartitionKey } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';
import type { RecordView } from '../../topics/messages/ports.js';
import { writeRecord, writeRecordView } from '../../topics/messages/record-fields.js';
import type { BatchRequest, StreamTopics } from '../../topics/publish/ports.js';
import { markAsTrusted } from '../../topics/publish/trusted-batch.js';
import type { Destination, NewRecord } from './ports.js';

/** A batch is closed at these limits. Kafka's consumers expect batches of at most 1 MiB. */
const RECORDS_MAX = 1024;
const BYTES_MAX = 512 * 1024;
/** The memory of the writers that are kept for later batches. */
const SPARE_BYTES_MAX = 4 * 2 ** 20;

/** Where one record goes. */
export interface Place extends Pick<Destination, 'feedsQueues'> {
  readonly tenant: string;
  readonly kind: Destination['kind'] | 'partition';
  readonly target: LogTarget;
  readonly topics: StreamTopics;
  /** The MQTT topic of a destination of that kind. */
  readonly topic: Uint8Array | null;
}

export interface RecordPlaces {
  /** Returns null if the stream or the tenant does not exist. */
  placeOf(tenant: string, destination: Destination, key: Uint8Array | null): Place | null;
}

interface OpenBatch<Receipt> {
  readonly place: Place;
  readonly writer: BatchWriter;
  readonly receipts: Receipt[];
  /** The latest arrival or timestamp of its records. */
  nowMs: number;
}

/** Collects records into one batch for each partition. */
export class OpenBatches<Receipt> {
  readonly #open = new Map<PartitionKey, OpenBatch<Receipt>>();
  readonly #spare: BatchWriter[] = [];
  #spareBytes = 0;
  readonly #send: (request: BatchRequest, receipts: Receipt[]) => void;

  /** @param send the bytes of the request are valid during the call. */
  constructor(send: (request: BatchRequest, receipts: Receipt[]) => void) {
    this.#send = send;
  }

  get isEmpty(): boolean {
    return this.#open.size === 0;
  }

  add(place: Place, record: NewRecord, nowMs: number, receipt: Receipt): void {
    const batch = this.#batchFor(place, record.value.length, nowMs);
    batch.nowMs = Math.max(batch.nowMs, record.timestampMs ?? 0);
    writeRecord(batch.writer, place.target, place.topic, record, nowMs);
    if (batch.receipts.push(receipt) >= RECORDS_MAX) this.#close(batch);
  }

  addView(place: Place, record: RecordView, nowMs: number, receipt: Receipt): void {
    const batch = this.#batchFor(place, record.valueLength, nowMs);
    writeRecordView(batch.writer, record, nowMs);
    if (batch.receipts.push(receipt) >= RECORDS_MAX) this.#close(batch);
  }

  flush(): void {
    for (const batch of this.#open.values()) this.#close(batch);
  }

  #batchFor(place: Place, valueLength: number, nowMs: number): OpenBatch<Receipt> {
    const key = partitionKeyOf(place.target.stream, place.target.partition);
    let batch = this.#open.get(key);
    const isAlike = batch?.place.kind === place.kind && batch.place.feedsQueues === place.feedsQueues;
    if (batch !== undefined && (!isAlike || batch.writer.length + valueLength > BYTES_MAX)) {
      this.#close(batch);
      batch = this.#open.get(key);
    }
    if (batch === undefined) {
      const spare = this.#spare.pop();
      this.#spareBytes -= spare?.bytes.length ?? 0;
      batch = { place, writer: spare ?? new BatchWriter(), receipts: [], nowMs };
      batch.writer.begin(0, nowMs);
      this.#open.set(key, batch);
    }
    batch.nowMs = Math.max(batch.nowMs, nowMs);
    return batch;
  }

  #close({ place: { tenant, target, topics, kind, feedsQueues }, writer, receipts, nowMs }: OpenBatch<Receipt>): void {
    this.#open.delete(partitionKeyOf(target.stream, target.partition));
    writer.finish();
    const bytes = writer.bytes.subarray(0, writer.length);
    markAsTrusted(bytes);
    const request = { tenant, target, bytes, recordCount: receipts.length, maxTimestampMs: nowMs, topics, mayRetain: false, madeFor: kind };
    this.#send(feedsQueues === undefined ? request : { ...request, feedsQueues }, receipts);
    if (writer.bytes.length > Math.min(2 * BYTES_MAX, SPARE_BYTES_MAX - this.#spareBytes)) return;
    this.#spare.push(writer);
    this.#spareBytes += writer.bytes.length;
  }
}
