import type { BufferPool } from '../../../base/buffer-pool.js';
import { ShortCopier } from '../../../base/short-copier.js';
import { behindTopicOf, isPlainFrame, qosOf, topicOffsetOf } from '../../../wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import type { StoredMessage } from '../../core/model.js';

/*
  Changes of retained messages for one log group, in the order of publishing. A batch is stored in outboxes (format 15) and crosses
  between nodes. Each change has this layout, with little-endian numbers:

    key length u32 | frame length u32 | partition u32 | orderUs f64 | receivedAtMs f64 | MQTT version u8 | key | PUBLISH frame

  If the version has the bit HAS_TENANT, the key and its length include the tenant's number u32, before the name (format 22).
  The key is the routing name in UTF-8. It may be left out if it equals the frame's topic. A change without a frame, or with an empty
  payload, deletes the message (MQTT 5 §3.3.1.3). The expiry follows from the frame and receivedAtMs.
*/
const FRAME_LENGTH_AT = 4;
const PARTITION_AT = 8;
const ORDER_AT = 12;
const RECEIVED_AT = 20;
const VERSION_AT = 28;
const HEAD_BYTES = 29;
const HAS_TENANT = 0x80;
const TENANT_BYTES = 4;
const INITIAL_BYTES = 1024;
const GROWTH_FACTOR = 4;
const NO_FRAME = new Uint8Array(0);

const publish = new PublishView();
const copier = new ShortCopier();

/** A retained message, or its deletion, on the way to the log group that keeps its topic. */
export interface RetainedChange {
  /** The routing name. */
  readonly topic: string;
  readonly message: StoredMessage | null;
  /** When it was published (base/arrival-clock.ts). */
  readonly orderUs: number;
  /** See `Tenants.numberToStore`. `retainFrom` and `retainDirectly` fill it in. */
  readonly tenantNumber?: number;
}

/** A change whose frame lies in borrowed memory. One view is filled again for each message. */
export class ChangeView {
  /** The routing name, or empty if that is the frame's topic. */
  key = '';
  /** Only with a key. */
  tenantNumber = 0;
  bytes: Uint8Array = NO_FRAME;
  offset = 0;
  length = 0;
  version: 4 | 5 = 5;
  receivedAtMs = 0;
  orderUs = 0;

  set({ topic, message, orderUs, tenantNumber = 0 }: RetainedChange): this {
    this.key = topic;
    this.tenantNumber = tenantNumber;
    this.bytes = message?.frame ?? NO_FRAME;
    this.offset = 0;
    this.length = this.bytes.length;
    this.version = message?.version ?? 5;
    this.receivedAtMs = message?.receivedAtMs ?? 0;
    this.orderUs = orderUs;
    return this;
  }
}

export class ChangeBatchWriter {
  length = 0;
  count = 0;
  #bytes: Buffer = Buffer.allocUnsafe(INITIAL_BYTES);
  #numbers: DataView = numbersOf(this.#bytes);
  readonly #pool: BufferPool | null;

  /** @param pool lends the memory of a long batch. */
  constructor(pool: BufferPool | null = null) {
    this.#pool = pool;
  }

  /** Nobody reads the changes any more. */
  release(): void {
    this.#pool?.release(this.#bytes);
  }

  /** The changes so far. */
  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.length);
  }

  add(change: ChangeView, partition: number): void {
    const { key, tenantNumber, length } = change;
    const at = this.length;
    const tenantBytes = tenantNumber === 0 ? 0 : TENANT_BYTES;
    const keyLength = key === '' ? 0 : tenantBytes + Buffer.byteLength(key);
    const end = at + HEAD_BYTES + keyLength + length;
    if (end > this.#bytes.length) this.#grow(end);
    this.#numbers.setUint32(at, keyLength, true);
    this.#numbers.setUint32(at + FRAME_LENGTH_AT, length, true);
    this.#numbers.setUint32(at + PARTITION_AT, partition, true);
    if (tenantBytes > 0) this.#numbers.setUint32(at + HEAD_BYTES, tenantNumber, true);
    if (keyLength > 0) this.#bytes.write(key, at + HEAD_BYTES + tenantBytes);
    this.replace(at, change);
    this.length = end;
    this.count += 1;
  }

  /** Overwrites a change with one that has the same key and a frame of the same length. */
  replace(position: number, { tenantNumber, bytes, offset, length, version, receivedAtMs, orderUs }: ChangeView): void {
    const numbers = this.#numbers;
    numbers.setFloat64(position + ORDER_AT, orderUs, true);
    numbers.setFloat64(position + RECEIVED_AT, receivedAtMs, true);
    numbers.setUint8(position + VERSION_AT, tenantNumber === 0 ? version : version | HAS_TENANT);
    copier.copy(this.#bytes, numbers, this.#frameAt(position), bytes, offset, length);
  }

  frameLengthAt(position: number): number {
    return this.#numbers.getUint32(position + FRAME_LENGTH_AT, true);
  }

  /** The position behind a change. */
  endOf(position: number): number {
    return this.#frameAt(position) + this.frameLengthAt(position);
  }

  /** Whether a stored change has the key and the frame's topic of another one. Both must have frames. */
  hasTopicAt(position: number, { key, tenantNumber, bytes, offset }: ChangeView): boolean {
    const own = this.#bytes;
    const frame = this.#frameAt(position);
    // The comparison includes the two bytes of the topic's length.
    const from = topicOffsetOf(bytes, offset) - 2;
    const to = behindTopicOf(bytes, offset);
    const shift = topicOffsetOf(own, frame) - 2 - from;
    for (let at = from; at < to; at += 1) if (bytes[at] !== own[at + shift]) return false;
    const keyAt = position + HEAD_BYTES;
    if (key === '') return frame === keyAt;
    if (tenantNumberAt(this.#numbers, position) !== tenantNumber) return false;
    return own.toString(undefined, tenantNumber === 0 ? keyAt : keyAt + TENANT_BYTES, frame) === key;
  }

  #frameAt(position: number): number {
    return position + HEAD_BYTES + this.#numbers.getUint32(position, true);
  }

  #grow(bytesMin: number): void {
    const length = Math.max(bytesMin, this.#bytes.length * GROWTH_FACTOR);
    const grown = this.#pool === null ? Buffer.allocUnsafe(length) : Buffer.from(this.#pool.take(length).buffer, 0, length);
    grown.set(this.bytes);
    this.release();
    this.#bytes = grown;
    this.#numbers = numbersOf(grown);
  }
}

/** Walks over a batch. The fields describe the current change. */
export class ChangeBatchReader {
  readonly bytes: Uint8Array;
  /** The start of the change, for `seek`. */
  position = 0;
  keyFrom = 0;
  keyTo = 0;
  tenantNumber = 0;
  /** The place of the frame in `bytes`. */
  offset = 0;
  length = 0;
  partition = 0;
  version: 4 | 5 = 5;
  orderUs = 0;
  receivedAtMs = 0;
  /** 0 means never. */
  expiresAtMs = 0;
  isDeletion = false;
  readonly #text: Buffer;
  readonly #numbers: DataView;

  /** @throws Error if the batch ends within a change, so that no part of such a batch is applied. */
  constructor({ buffer, byteOffset, length }: Uint8Array) {
    this.bytes = new Uint8Array(buffer, byteOffset, length);
    this.#text = Buffer.from(buffer, byteOffset, length);
    const numbers = numbersOf(this.bytes);
    this.#numbers = numbers;
    let at = 0;
    while (at + HEAD_BYTES <= length) at += HEAD_BYTES + numbers.getUint32(at, true) + numbers.getUint32(at + FRAME_LENGTH_AT, true);
    if (at !== length) throw new Error('a batch of retained messages is truncated');
  }

  next(): boolean {
    const position = this.offset + this.length;
    if (position === this.bytes.length) return false;
    this.seek(position);
    return true;
  }

  seek(position: number): void {
    const numbers = this.#numbers;
    const keyLength = numbers.getUint32(position, true);
    this.position = position;
    this.offset = position + HEAD_BYTES + keyLength;
    this.length = numbers.getUint32(position + FRAME_LENGTH_AT, true);
    this.partition = numbers.getUint32(position + PARTITION_AT, true);
    this.orderUs = numbers.getFloat64(position + ORDER_AT, true);
    this.receivedAtMs = numbers.getFloat64(position + RECEIVED_AT, true);
    this.version = (numbers.getUint8(position + VERSION_AT) & ~HAS_TENANT) === 4 ? 4 : 5;
    this.tenantNumber = tenantNumberAt(numbers, position);
    const nameAt = position + HEAD_BYTES + (this.tenantNumber === 0 ? 0 : TENANT_BYTES);
    this.keyFrom = keyLength > 0 ? nameAt : topicOffsetOf(this.bytes, this.offset);
    this.keyTo = keyLength > 0 ? this.offset : behindTopicOf(this.bytes, this.offset);
    this.#readFrame();
  }

  /** Decodes the routing name. */
  readTopic(): string {
    return this.#text.toString(undefined, this.keyFrom, this.keyTo);
  }

  #readFrame(): void {
    const { bytes, offset, length, version } = this;
    this.expiresAtMs = 0;
    if (length === 0) this.isDeletion = true;
    else if (version === 4 || isPlainFrame(bytes, offset)) {
      const packetIdBytes = qosOf(bytes[offset]) > 0 ? 2 : 0;
      this.isDeletion = behindTopicOf(bytes, offset) + packetIdBytes + (version === 5 ? 1 : 0) === offset + length;
    } else {
      decodePublishProperties(bytes, offset, length, version, publish);
      this.isDeletion = publish.payloadLength === 0;
      if (publish.expirySeconds >= 0) this.expiresAtMs = this.receivedAtMs + publish.expirySeconds * 1000;
    }
  }
}

function tenantNumberAt(numbers: DataView, position: number): number {
  return (numbers.getUint8(position + VERSION_AT) & HAS_TENANT) === 0 ? 0 : numbers.getUint32(position + HEAD_BYTES, true);
}

function numbersOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}
