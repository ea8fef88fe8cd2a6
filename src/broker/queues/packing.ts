import { assert } from '../../base/assert.js';
import type { BufferPool } from '../../base/buffer-pool.js';
import type { Delivery, MessageBatch, QueueMessage, QueueRecord } from './ports.js';
import { type MessageRanges, SHORT_MESSAGE_BYTES_MAX, sizeOf } from './records.js';

/*
  Messages and deliveries cross between shards in one buffer of the pool, which costs far less than a MessagePack map for each. The nodes
  of a cluster exchange this layout. Numbers are little-endian, and -1 stands for null.

    message    priority u8 | TTL f64 | record
    delivery   priority u8 | enqueued at f64 | redelivered u8 | failures u32 | tag f64 | note | record
    record     key | headers | value        each of them, and the note, is a length i32 and its bytes

  In a message, a value with the length -2 has no bytes here. It is the next of the shared values that its write carries.
*/
const MESSAGE_HEAD_BYTES = 9;
const DELIVERY_HEAD_BYTES = 22;
const LENGTH_BYTES = 4;
const RECORD_LENGTHS_BYTES = 3 * LENGTH_BYTES;
const NULL = -1;
const BY_REFERENCE = -2;
const GROWTH = 2;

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

  /** Moves over the mark of a value that was added by reference. @returns false if another field follows. */
  skipReference(): boolean {
    if (this.view.getInt32(this.at, true) !== BY_REFERENCE) return false;
    this.at += LENGTH_BYTES;
    return true;
  }

  readOrNull(): Uint8Array | null {
    if (this.view.getInt32(this.at, true) !== NULL) return this.read();
    this.at += LENGTH_BYTES;
    return null;
  }
}

/** Packs messages as they come, into a buffer of the pool that grows. */
export class MessagePacker implements MessageBatch {
  isShared = false;
  readonly values: Uint8Array[] = [];
  readonly #buffers: BufferPool;
  #packed: Packed;

  constructor(buffers: BufferPool, bytes: number) {
    this.#buffers = buffers;
    this.#packed = this.#take(bytes);
  }

  get bytes(): Uint8Array {
    return this.#packed.bytes;
  }

  add(message: QueueMessage): void {
    this.isShared ||= message.isShared === true;
    this.#begin(sizeOf(message), message.priority, message.ttlMs).writeRecord(message);
  }

  addByReference(message: QueueMessage): void {
    const packed = this.#begin(sizeOf(message) - message.value.length, message.priority, message.ttlMs);
    packed.write(message.key);
    packed.write(message.headers);
    packed.view.setInt32(packed.take(LENGTH_BYTES), BY_REFERENCE, true);
    this.isShared = true;
    this.values.push(message.value);
  }

  addWithoutKey(keyLength: number, value: Uint8Array, priority: number, ttlMs: number | null): number {
    const packed = this.#begin(keyLength + value.length, priority, ttlMs);
    packed.view.setInt32(packed.take(LENGTH_BYTES), keyLength, true);
    const keyAt = packed.take(keyLength);
    packed.write(null);
    packed.write(value);
    return keyAt;
  }

  finish(): Uint8Array {
    return this.bytes.subarray(0, this.#packed.at);
  }

  /** Makes room for a message, and writes its head. */
  #begin(recordBytes: number, priority: number, ttlMs: number | null): Packed {
    const end = this.#packed.at + MESSAGE_HEAD_BYTES + RECORD_LENGTHS_BYTES + recordBytes;
    if (end > this.bytes.length) {
      const used = this.finish();
      this.#packed = this.#take(Math.max(end, GROWTH * used.length));
      this.bytes.set(used, this.#packed.take(used.length));
      this.#buffers.release(used);
    }
    const packed = this.#packed;
    const at = packed.take(MESSAGE_HEAD_BYTES);
    packed.view.setUint8(at, priority);
    packed.view.setFloat64(at + 1, ttlMs ?? NULL, true);
    return packed;
  }

  /** The pool rounds sizes up, and the whole buffer is used. */
  #take(bytes: number): Packed {
    return new Packed(new Uint8Array(this.#buffers.take(bytes).buffer));
  }
}

/** The messages are views of the bytes. @param values those that were added by reference, in their order. */
export function unpackMessages(bytes: Uint8Array, isShared = false, values: readonly Uint8Array[] = []): QueueMessage[] {
  const packed = new Packed(bytes);
  const { view } = packed;
  const messages: QueueMessage[] = [];
  const referenced = values.values();
  while (packed.at < bytes.length) {
    const at = packed.take(MESSAGE_HEAD_BYTES);
    const ttlMs = view.getFloat64(at + 1, true);
    messages.push({
      key: packed.read(),
      headers: packed.readOrNull(),
      value: packed.skipReference() ? nextOf(referenced) : packed.read(),
      priority: view.getUint8(at),
      ttlMs: ttlMs === NULL ? null : ttlMs,
      isShared,
    });
  }
  return messages;
}

function nextOf(values: Iterator<Uint8Array, undefined>): Uint8Array {
  const { value } = values.next();
  assert(value !== undefined, 'a write carries the values that its messages refer to');
  return value;
}

/** Reads packed messages in place, for as long as they are short and have no headers. It creates no object for a message. */
export class ShortMessages implements MessageRanges {
  readonly bytes: Uint8Array;
  priority = 0;
  ttlMs: number | null = null;
  keyAt = 0;
  keyLength = 0;
  valueAt = 0;
  valueLength = 0;
  /** The number of messages that were passed. */
  count = 0;
  readonly #view: DataView;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** The packed messages that were not passed. */
  get rest(): Uint8Array {
    return this.bytes.subarray(this.#at);
  }

  /** Reads the next message into the fields. @returns false if there is none, or if it needs `unpackMessages`. */
  peek(): boolean {
    const view = this.#view;
    const at = this.#at;
    if (at === this.bytes.length) return false;
    const ttlMs = view.getFloat64(at + 1, true);
    this.priority = view.getUint8(at);
    this.ttlMs = ttlMs === NULL ? null : ttlMs;
    this.keyLength = view.getInt32(at + MESSAGE_HEAD_BYTES, true);
    this.keyAt = at + MESSAGE_HEAD_BYTES + LENGTH_BYTES;
    const headersAt = this.keyAt + this.keyLength;
    if (view.getInt32(headersAt, true) !== NULL) return false;
    this.valueLength = view.getInt32(headersAt + LENGTH_BYTES, true);
    this.valueAt = headersAt + 2 * LENGTH_BYTES;
    return this.valueLength !== BY_REFERENCE && this.keyLength + this.valueLength <= SHORT_MESSAGE_BYTES_MAX;
  }

  /** Moves past the message that `peek` has read. */
  pass(): void {
    this.#at = this.valueAt + this.valueLength;
    this.count += 1;
  }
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
