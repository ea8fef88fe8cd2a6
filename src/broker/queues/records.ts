import { NEVER } from '../../journal/cursor/cursor-options.js';
import type { Offset, PartitionLog, RecordBatch } from '../../journal/ports.js';
import { unlessBusy } from '../../storage/ports.js';
import type { QueueRecord } from './ports.js';

/*
  A message is a record whose timestamp is the time at which it was enqueued. Its key begins with the time at which it expires:

    key    expiry u48 (milliseconds since the epoch; 0: never) | the message's key
*/
const EXPIRY_BYTES = 6;
const EXPIRY_MS_MAX = 2 ** 48 - 1;
const PAGE_RECORDS_MAX = 512;
const PAGE_BYTES = 128 * 1024;

export interface StoredMessage extends QueueRecord {
  readonly enqueuedAtMs: number;
  readonly expiresAtMs: number;
}

export function sizeOf({ key, headers, value }: QueueRecord): number {
  return key.length + (headers?.length ?? 0) + value.length;
}

export function appendMessage(log: PartitionLog, { key, headers, value }: QueueRecord, nowMs: number, ttlMs: number | null): void {
  const storedKey = Buffer.allocUnsafe(EXPIRY_BYTES + key.length);
  storedKey.writeUIntBE(ttlMs === null ? NEVER : Math.min(nowMs + ttlMs, EXPIRY_MS_MAX), 0, EXPIRY_BYTES);
  storedKey.set(key, EXPIRY_BYTES);
  const batch = log.open(nowMs);
  batch.writer.append(nowMs, storedKey, 0, storedKey.length, value, 0, value.length, headers, 0, headers?.length ?? 0);
  batch.added(1);
}

/** Copies of consecutive records of one partition, so that a batch is not searched again for each of its records. */
export class MessagePage {
  readonly #log: PartitionLog;
  #first: Offset = 0;
  /** A hole is an offset without a record. */
  #messages: (StoredMessage | undefined)[] = [];

  constructor(log: PartitionLog) {
    this.#log = log;
  }

  /** @returns `gone` if the journal has lost the record, and `later` if it cannot be read now. */
  at(offset: Offset): StoredMessage | 'gone' | 'later' {
    if (offset < this.#first || offset >= this.#first + this.#messages.length) {
      const status = this.#load(offset);
      if (this.#messages.length === 0) return status === 'busy' ? 'later' : 'gone';
    }
    return this.#messages[offset - this.#first] ?? 'gone';
  }

  clear(): void {
    this.#messages = [];
  }

  #load(first: Offset): string {
    this.#first = first;
    this.clear();
    let bytes = 0;
    const take = (batch: RecordBatch): boolean => {
      while (batch.next()) {
        if (batch.offset < first) continue;
        if (batch.offset - first >= PAGE_RECORDS_MAX || bytes >= PAGE_BYTES) return false;
        const message = copyOf(batch);
        this.#messages[batch.offset - first] = message;
        bytes += sizeOf(message);
      }
      return true;
    };
    return unlessBusy(() => this.#log.read(first, PAGE_BYTES, take), 'busy');
  }
}

function copyOf(record: RecordBatch): StoredMessage {
  const from = record.keyOffset;
  const bytes = Buffer.from(record.recordsBytes.subarray(from, record.headersOffset + record.headersLength));
  return {
    key: bytes.subarray(EXPIRY_BYTES, record.keyLength),
    headers: record.headersCount === 0 ? null : bytes.subarray(record.headersAt - from),
    value: bytes.subarray(record.valueOffset - from, record.valueOffset - from + record.valueLength),
    enqueuedAtMs: record.timestamp,
    expiresAtMs: bytes.readUIntBE(0, EXPIRY_BYTES),
  };
}
