import type { BufferPool } from '../../base/buffer-pool.js';
import type { Delivery, QueueMessage, QueueRecord } from './ports.js';
import { sizeOf } from './records.js';

/*
  Messages and deliveries cross between shards in one buffer of the pool, which costs far less than a MessagePack map for each. The nodes
  of a cluster exchange this layout. Numbers are little-endian, and -1 stands for null.

    message    priority u8 | TTL f64 | record
    delivery   priority u8 | enqueued at f64 | redelivered u8 | failures u32 | tag f64 | note | record
    record     key | headers | value        each of them, and the note, is a length i32 and its bytes
*/
const MESSAGE_HEAD_BYTES = 9;
const DELIVERY_HEAD_BYTES = 22;
const LENGTH_BYTES = 4;
const RECORD_LENGTHS_BYTES = 3 * LENGTH_BYTES;
const NULL = -1;

/** A position in packed bytes. */
class Packed {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  at = 0;
  /** The getters of a typed array are too slow to call for each message. */
  readonly #buffer: ArrayBufferLike;
  readonly #byteOffset: number;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.#buffer = bytes.buffer;
    this.#byteOffset = bytes.byteOffset;
    this.view = new DataView(this.#buffer, this.#byteOffset, bytes.length);
  }

  /** Moves over `length` bytes, and returns where they begin. */
  take(length: number): number {
    this.at += length;
    return this.at - length;
  }

  write(part: Uint8Array | null): void {
    this.view.setInt32(this.take(LENGTH_BYTES), part === null ? NULL : part.length, true);
    if (part !== null) this.bytes.set(part, this.take(part.length));
  }

  writeRecord({ key, headers, value }: QueueRecord): void {
    this.write(key);
    this.write(headers);
    this.write(value);
  }

  read(): Uint8Array {
    const length = this.view.getInt32(this.take(LENGTH_BYTES), true);
    return new Uint8Array(this.#buffer, this.#byteOffset + this.take(length), length);
  }

  readOrNull(): Uint8Array | null {
    if (this.view.getInt32(this.at, true) !== NULL) return this.read();
    this.at += LENGTH_BYTES;
    return null;
  }
}

export function packMessages(messages: readonly QueueMessage[], buffers: BufferPool): Uint8Array {
  let length = 0;
  for (const message of messages) length += MESSAGE_HEAD_BYTES + RECORD_LENGTHS_BYTES + sizeOf(message);
  const packed = new Packed(buffers.take(length));
  const { view } = packed;
  for (const message of messages) {
    const at = packed.take(MESSAGE_HEAD_BYTES);
    view.setUint8(at, message.priority);
    view.setFloat64(at + 1, message.ttlMs ?? NULL, true);
    packed.writeRecord(message);
  }
  return packed.bytes;
}

/** The messages are views of the bytes. */
export function unpackMessages(bytes: Uint8Array): QueueMessage[] {
  const packed = new Packed(bytes);
  const { view } = packed;
  const messages: QueueMessage[] = [];
  while (packed.at < bytes.length) {
    const at = packed.take(MESSAGE_HEAD_BYTES);
    const ttlMs = view.getFloat64(at + 1, true);
    messages.push({
      key: packed.read(),
      headers: packed.readOrNull(),
      value: packed.read(),
      priority: view.getUint8(at),
      ttlMs: ttlMs === NULL ? null : ttlMs,
    });
  }
  return messages;
}

export function packDeliveries(deliveries: readonly Delivery[], buffers: BufferPool): Uint8Array {
  let length = deliveries.length * (DELIVERY_HEAD_BYTES + LENGTH_BYTES + RECORD_LENGTHS_BYTES);
  for (const delivery of deliveries) length += (delivery.note?.length ?? 0) + sizeOf(delivery);
  const packed = new Packed(buffers.take(length));
  const { view } = packed;
  for (const delivery of deliveries) {
    const at = packed.take(DELIVERY_HEAD_BYTES);
    view.setUint8(at, delivery.priority);
    view.setFloat64(at + 1, delivery.enqueuedAtMs, true);
    view.setUint8(at + 9, delivery.isRedelivered ? 1 : 0);
    view.setUint32(at + 10, delivery.failures, true);
    view.setFloat64(at + 14, delivery.tag, true);
    packed.write(delivery.note);
    packed.writeRecord(delivery);
  }
  return packed.bytes;
}

/** The deliveries are views of the bytes. */
export function unpackDeliveries(bytes: Uint8Array, attachment: number): Delivery[] {
  const packed = new Packed(bytes);
  const { view } = packed;
  const deliveries: Delivery[] = [];
  while (packed.at < bytes.length) {
    const at = packed.take(DELIVERY_HEAD_BYTES);
    deliveries.push({
      note: packed.readOrNull(),
      key: packed.read(),
      headers: packed.readOrNull(),
      value: packed.read(),
      priority: view.getUint8(at),
      enqueuedAtMs: view.getFloat64(at + 1, true),
      isRedelivered: view.getUint8(at + 9) === 1,
      failures: view.getUint32(at + 10, true),
      attachment,
      tag: view.getFloat64(at + 14, true),
    });
  }
  return deliveries;
}
