import { BatchWriter } from '../../journal/batch/batch-writer.js';
import type { LogTarget } from '../model.js';
import type { BatchRequest, StreamTopics } from '../publish/ports.js';
import { markAsTrusted } from '../publish/trusted-batch.js';
import type { Destination, NewRecord } from './ports.js';
import { writeRecord } from './record-fields.js';

/** A batch is closed at these limits. Kafka's consumers expect batches of at most 1 MiB. */
const RECORDS_MAX = 1024;
const BYTES_MAX = 512 * 1024;
const SPARE_WRITERS_MAX = 4;

/** Where one record goes. */
export interface Place {
  readonly tenant: string;
  readonly kind: Destination['kind'] | 'partition';
  readonly target: LogTarget;
  readonly topics: StreamTopics;
  /** The MQTT topic of a destination of that kind. */
  readonly topic: Uint8Array | null;
}

interface OpenBatch<Receipt> {
  readonly place: Place;
  readonly writer: BatchWriter;
  readonly receipts: Receipt[];
  nowMs: number;
}

/** Collects records into one batch for each partition. */
export class OpenBatches<Receipt> {
  readonly #open = new Map<string, OpenBatch<Receipt>>();
  readonly #spare: BatchWriter[] = [];
  readonly #send: (request: BatchRequest, receipts: readonly Receipt[]) => void;

  /** @param send the bytes of the request are valid during the call. */
  constructor(send: (request: BatchRequest, receipts: readonly Receipt[]) => void) {
    this.#send = send;
  }

  get isEmpty(): boolean {
    return this.#open.size === 0;
  }

  add(place: Place, record: NewRecord, nowMs: number, receipt: Receipt): void {
    const key = `${place.target.stream} ${place.target.partition}`;
    const earlier = this.#open.get(key);
    if (earlier !== undefined && (earlier.place.kind !== place.kind || earlier.writer.length + record.value.length > BYTES_MAX))
      this.#close(key, earlier);
    let batch = this.#open.get(key);
    if (batch === undefined) {
      batch = { place, writer: this.#spare.pop() ?? new BatchWriter(), receipts: [], nowMs };
      batch.writer.begin(0, nowMs);
      this.#open.set(key, batch);
    }
    writeRecord(batch.writer, place.target, place.topic, record, nowMs);
    batch.nowMs = Math.max(batch.nowMs, nowMs);
    if (batch.receipts.push(receipt) >= RECORDS_MAX) this.#close(key, batch);
  }

  flush(): void {
    for (const [key, batch] of this.#open) this.#close(key, batch);
  }

  #close(key: string, { place: { tenant, target, topics, kind }, writer, receipts, nowMs }: OpenBatch<Receipt>): void {
    this.#open.delete(key);
    writer.finish();
    const bytes = writer.bytes.subarray(0, writer.length);
    markAsTrusted(bytes);
    this.#send(
      { tenant, target, bytes, recordCount: receipts.length, maxTimestampMs: nowMs, topics, mayRetain: false, madeFor: kind },
      receipts,
    );
    if (this.#spare.length < SPARE_WRITERS_MAX && writer.bytes.length <= 2 * BYTES_MAX) this.#spare.push(writer);
  }
}
