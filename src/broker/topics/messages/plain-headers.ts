import { HEADER } from './header-names.js';
import { ORDER_BYTES_MAX, RecordHeaders, writeOrderBefore } from './record-headers.js';

/** The count of the headers takes one byte. */
const FIXED_AT: number = 1 + ORDER_BYTES_MAX;

/**
 * The headers of a message without properties whose key is its topic. Only the time of arrival and the checksum differ between such
 * records, so the rest is encoded once. The fields have the meaning of those of `RecordHeaders`.
 */
export class PlainHeaders {
  readonly bytes: Uint8Array;
  start = 0;
  readonly end: number;
  /** The place of the checksum in `bytes`, or -1 if the record needs none. */
  readonly checksumAt: number;
  /** The number of headers without the time of arrival, as a zig-zag varint. */
  readonly #count: number;

  constructor(qos: number, retain: number) {
    const headers = new RecordHeaders();
    headers.begin();
    if (qos !== 1) headers.addNumber(HEADER.qos, qos);
    if (retain === 1) headers.addText(HEADER.retain, '1');
    const checksumAt = headers.addWrote();
    headers.finish();
    const fixed = headers.bytes.subarray(headers.start + 1, headers.end);
    this.#count = headers.bytes[headers.start];
    this.end = FIXED_AT + fixed.length;
    this.bytes = new Uint8Array(this.end);
    this.bytes.set(fixed, FIXED_AT);
    this.checksumAt = checksumAt < 0 ? -1 : checksumAt - headers.end + this.end;
  }

  /** @param orderUs the time of arrival, or 0 to leave it out. */
  prepare(orderUs: number, timestampMs: number): void {
    this.start = (orderUs > 0 ? writeOrderBefore(this.bytes, FIXED_AT, orderUs - timestampMs * 1000) : FIXED_AT) - 1;
    this.bytes[this.start] = this.#count + (orderUs > 0 ? 2 : 0);
  }
}

const BY_FLAGS: readonly PlainHeaders[] = Array.from({ length: 6 }, (_, flags) => new PlainHeaders(flags >> 1, flags & 1));

/** Returns the shared headers for the QoS and retain flag in the first byte of a PUBLISH frame. */
export function plainHeadersOf(firstByte: number): PlainHeaders {
  return BY_FLAGS[firstByte & 0b111];
}
