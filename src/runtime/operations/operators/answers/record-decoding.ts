import { setImmediate as nextTurn } from 'node:timers/promises';
import type { DecodedField, DecodedRecord, RecordText } from '../../../../admin/questions/stream-records.js';
import type { Clock } from '../../../../base/clock.js';
import type { RecordDecoder } from '../../../../schemas/record-decoder.js';
import type { AskedNode } from './answerer.js';

/** A larger value is not decoded. */
export const DECODED_BYTES_MAX = 512 * 1024;
/** The limits of one response. */
const JSON_LENGTH_MAX = 8 * 1024 * 1024;
const DECODING_MS_MAX = 10_000;

export interface StoredRecord {
  readonly key: RecordText | null;
  readonly value: RecordText | null;
  readonly timestampMs: number;
  /** The size of the whole value, of which `value` may be only the beginning. */
  readonly bytes: number;
}

/** Decodes the records of one response on the main thread, each in a turn of its own. */
export class RecordDecoding {
  readonly #decoder: RecordDecoder;
  readonly #clock: Clock;
  readonly #endsAtMs: number;
  #jsonLength = 0;

  static async open({ catalogue, clock }: AskedNode, tenant: string, stream: string): Promise<RecordDecoding> {
    const { RecordDecoder: Decoder } = await import('../../../../schemas/record-decoder.js');
    return new RecordDecoding(new Decoder(catalogue, tenant, stream), clock);
  }

  private constructor(decoder: RecordDecoder, clock: Clock) {
    this.#decoder = decoder;
    this.#clock = clock;
    this.#endsAtMs = clock.monotonicMs() + DECODING_MS_MAX;
  }

  get isBound(): boolean {
    return this.#decoder.isBound;
  }

  get #isAtLimit(): boolean {
    return this.#jsonLength >= JSON_LENGTH_MAX || this.#clock.monotonicMs() >= this.#endsAtMs;
  }

  /** @param readValue fetches the whole value. It is called only for a truncated one that has a schema. */
  async decode(record: StoredRecord, readValue?: () => Promise<RecordText | null>): Promise<DecodedRecord> {
    const key = bytesOf(record.key);
    const decodedKey = this.#isAtLimit ? undefined : this.#decoder.decodeKey(key);
    const decodedValue = record.value === null ? undefined : await this.#decodeValue(record, readValue);
    this.#jsonLength += (decodedKey?.json?.length ?? 0) + (decodedValue?.json?.length ?? 0);
    await nextTurn();
    return { ...(decodedKey && { decodedKey }), ...(decodedValue && { decodedValue }) };
  }

  async #decodeValue(record: StoredRecord, readValue?: () => Promise<RecordText | null>): Promise<DecodedField | undefined> {
    const given = bytesOf(record.value);
    const schema = this.#decoder.schemaOfValue(given);
    if (schema === undefined) return undefined;
    const failed = (fault: string): DecodedField => ({ ...schema, json: null, fault });
    const { bytes, timestampMs } = record;
    if (bytes > DECODED_BYTES_MAX) return failed(`it is larger than ${DECODED_BYTES_MAX / 1024} KiB`);
    if (this.#isAtLimit) return failed('this page has too much to decode; read again from this offset');
    const whole = given.length < bytes && readValue !== undefined ? bytesOf(await readValue()) : given;
    // Truncated Protobuf data can be valid, and would show wrong values.
    return whole.length < bytes ? failed('only its beginning was read') : this.#decoder.decodeValue(whole, timestampMs);
  }
}

function bytesOf(text: RecordText | null): Buffer {
  return text === null || typeof text === 'string' ? Buffer.from(text ?? '') : Buffer.from(text.base64, 'base64');
}
