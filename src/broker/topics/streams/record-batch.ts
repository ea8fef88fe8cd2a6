import { BatchWriter } from '../../../journal/batch/batch-writer.js';
import { VARINT_BYTES_MAX } from '../../../wire/varint.js';
import { WireWriter } from '../../../wire/writer.js';

/** A record of a producer that does not send whole batches. */
export interface SingleRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly (readonly [name: Uint8Array, value: Uint8Array | null])[];
}

/** Makes an uncompressed batch of at least one record. It is checked and appended like any other. */
export function batchOfRecords(records: readonly SingleRecord[], nowMs: number): Uint8Array {
  const writer = new BatchWriter();
  writer.begin(0, nowMs);
  for (const { key, value, headers } of records) {
    const encoded = encodeHeaders(headers);
    writer.append(nowMs, key, 0, key?.length ?? 0, value, 0, value?.length ?? 0, encoded, 0, encoded.length);
  }
  writer.finish();
  return writer.bytes.slice(0, writer.length);
}

/** The count, then each name and value with its length. The numbers are zigzag varints: 2n for n, and 1 for the -1 of a null value. */
function encodeHeaders(headers: SingleRecord['headers']): Uint8Array {
  const parts = headers.flat();
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + VARINT_BYTES_MAX + (part?.length ?? 0), VARINT_BYTES_MAX));
  const writer = new WireWriter(bytes);
  writer.writeVarint(2 * headers.length);
  for (const part of parts) {
    writer.writeVarint(part === null ? 1 : 2 * part.length);
    if (part !== null) writer.writeBytes(part, 0, part.length);
  }
  return bytes.subarray(0, writer.position);
}
