import type { RecordBatch } from '../../../journal/ports.js';
import { addressChecksum, hasChecksum, messageChecksum } from '../../../journal/record-checksum.js';
import type { RecordOrigin } from '../../../rules/ports.js';
import { FIELD_BYTES_MAX } from '../../../wire/frame/constants.js';
import { FoundHeaders } from './found-headers.js';
import { HEADER } from './header-names.js';
import { decodeOrigin } from './origin.js';
import type { Header } from './ports.js';
import { USER_PREFIX } from './ports.js';
import { isReservedName } from './record-headers.js';

/** A record may have hundreds of thousands of headers. Those beyond this number are not read. */
export const HEADERS_MAX = 4096;
const ZERO = 0x30;
const NO_KEY = new Uint8Array(0);
const KNOWN_NAMES: readonly string[] = Object.values(HEADER);
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Reads the headers of one record after another. It decodes no name that the broker knows, and an origin only when it changes. */
export class HeaderScan {
  topic: Uint8Array | null = null;
  qos: 0 | 1 | 2 = 1;
  isRetained = false;
  expiresAtMs = 0;
  contentType: Uint8Array | null = null;
  responseTopic: Uint8Array | null = null;
  correlationData: Uint8Array | null = null;
  origin: RecordOrigin | null = null;
  isEvent = false;
  userHeaders: Header[] | null = null;
  ownHeaders: Header[] | null = null;
  #wrote: Uint8Array | null = null;
  readonly #found = new FoundHeaders();
  /** The record has a delivery header that only `FoundHeaders` interprets. */
  #isUnusual = false;
  #at = 0;
  #lastOriginBytes: Uint8Array = NO_KEY;
  #lastOrigin: RecordOrigin | null = null;

  /** Headers without a value are left out. @param isTrusted the broker wrote the batch. */
  read(batch: RecordBatch, key: Uint8Array | null, isTrusted: boolean): void {
    const { recordsBytes: bytes, headersCount } = batch;
    this.#reset();
    this.#at = batch.headersOffset;
    for (let left = Math.min(headersCount, HEADERS_MAX); left > 0; left -= 1) {
      const nameLength = this.#readLength(bytes);
      const nameAt = this.#at;
      this.#at += nameLength;
      const length = this.#readLength(bytes);
      if (length < 0) continue;
      const at = this.#at;
      this.#at += length;
      const known = knownName(bytes, nameAt, nameLength);
      if (known === HEADER.order || known === HEADER.source) continue;
      const value = bytes.subarray(at, at + length);
      if (known === null) this.#takeOther(decoder.decode(bytes.subarray(nameAt, nameAt + nameLength)), value, isTrusted);
      else this.#takeKnown(known, value, isTrusted);
    }
    if (headersCount > HEADERS_MAX) this.#takeDelivery(isTrusted ? this.#found.read(batch) : null);
    else if (this.#isUnusual || (!isTrusted && this.#mayBeCopied(batch, key ?? NO_KEY))) this.#takeDelivery(this.#found.read(batch));
  }

  #reset(): void {
    this.#takeDelivery(null);
    this.contentType = null;
    this.responseTopic = null;
    this.correlationData = null;
    this.origin = null;
    this.isEvent = false;
    this.userHeaders = null;
    this.ownHeaders = null;
    this.#wrote = null;
    this.#isUnusual = false;
  }

  #takeDelivery(found: FoundHeaders | null): void {
    this.topic = found?.topic ?? null;
    this.qos = found?.qos ?? 1;
    this.isRetained = found?.retain === 1;
    this.expiresAtMs = found?.expiresAtMs ?? 0;
  }

  #takeKnown(name: string, value: Uint8Array, isTrusted: boolean): void {
    const digit = value.length === 1 ? value[0] - ZERO : -1;
    if (name === HEADER.expiresAt || value.length > FIELD_BYTES_MAX) this.#isUnusual = true;
    if (name === HEADER.qos) this.qos = digit === 0 || digit === 1 || digit === 2 ? digit : this.qos;
    else if (name === HEADER.wrote) this.#wrote = value;
    else if (name === HEADER.topic) this.topic = value;
    else if (name === HEADER.retain) this.isRetained = digit === 1;
    else if (name === HEADER.origin) this.origin = isTrusted ? this.#originOf(value) : null;
    else if (name === HEADER.event) this.isEvent = isTrusted;
    else if (name === HEADER.contentType) this.contentType = value;
    else if (name === HEADER.responseTopic) this.responseTopic = value;
    else if (name === HEADER.correlationData) this.correlationData = value;
    else this.#takeOther(name, value, isTrusted);
  }

  #takeOther(name: string, value: Uint8Array, isTrusted: boolean): void {
    const isEscaped = name.startsWith(USER_PREFIX);
    if (isEscaped || !isReservedName(name)) {
      this.userHeaders ??= [];
      this.userHeaders.push([isEscaped ? name.slice(USER_PREFIX.length) : name, value]);
    } else if (isTrusted) {
      this.ownHeaders ??= [];
      this.ownHeaders.push([name, value]);
    }
  }

  #originOf(value: Uint8Array): RecordOrigin | null {
    if (Buffer.compare(value, this.#lastOriginBytes) !== 0) {
      this.#lastOriginBytes = new Uint8Array(value);
      this.#lastOrigin = decodeOrigin(decoder.decode(value));
    }
    return this.#lastOrigin;
  }

  /** Whether the broker wrote the delivery headers for another message (messages/delivery-headers.ts). */
  #mayBeCopied({ recordsBytes, valueOffset, valueLength }: RecordBatch, key: Uint8Array): boolean {
    if (this.#wrote === null) return false;
    const address = addressChecksum(this.topic ?? key, key);
    return valueLength < 0 || !hasChecksum(this.#wrote, 0, messageChecksum(address, recordsBytes, valueOffset, valueLength));
  }

  #readLength(bytes: Uint8Array): number {
    let value = 0;
    for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 0x80, this.#at += 1) {
      byte = bytes[this.#at];
      value += (byte & 0x7f) * scale;
    }
    return value % 2 === 0 ? value / 2 : -1;
  }
}

function knownName(bytes: Uint8Array, at: number, length: number): string | null {
  for (const name of KNOWN_NAMES) {
    if (name.length !== length) continue;
    let left = length;
    while (left > 0 && bytes[at + left - 1] === name.charCodeAt(left - 1)) left -= 1;
    if (left === 0) return name;
  }
  return null;
}
