import type { ObjectRange } from '../../storage/objects/ports.js';
import { AT, BATCH_HEAD_BYTES, LENGTH_EXCLUDES, readI32, setLeaderEpoch, writeI32 } from '../batch/layout.js';
import { sealBatch } from '../batch/seal.js';

/*
  A reference stands in the log for a batch in the remote store. It has the head of that batch, so offsets, sequences, times and producers
  are found as for any other, and only readers of records have to know the difference.

    0    the head of the batch, with its own length and checksum, and the leader epoch -2
    61   offset u32 | length u32 | CRC-32C u32 | length of the object u32 | name of the object, UTF-8

  Every other stored batch has the leader epoch 0, whatever its producer sent.
*/
const REFERENCE_EPOCH = -2;
const OFFSET_AT = BATCH_HEAD_BYTES;
const LENGTH_AT = OFFSET_AT + 4;
const CHECKSUM_AT = LENGTH_AT + 4;
const OBJECT_BYTES_AT = CHECKSUM_AT + 4;
const NAME_AT = OBJECT_BYTES_AT + 4;

export function encodeReference(batch: Uint8Array, { name, offset, length, checksum, aheadTo }: ObjectRange): Uint8Array {
  const bytes = Buffer.alloc(NAME_AT + Buffer.byteLength(name));
  bytes.set(batch.subarray(0, BATCH_HEAD_BYTES));
  writeI32(bytes, AT.batchLength, bytes.length - LENGTH_EXCLUDES);
  setLeaderEpoch(bytes, 0, REFERENCE_EPOCH);
  writeI32(bytes, OFFSET_AT, offset);
  writeI32(bytes, LENGTH_AT, length);
  writeI32(bytes, CHECKSUM_AT, checksum);
  writeI32(bytes, OBJECT_BYTES_AT, aheadTo);
  bytes.write(name, NAME_AT);
  sealBatch(bytes, 0, bytes.length);
  return bytes;
}

/** @param from the start of a stored batch. */
export function isReference(bytes: Uint8Array, from: number): boolean {
  return readI32(bytes, from + AT.leaderEpoch) === REFERENCE_EPOCH;
}

export function rangeOf(bytes: Uint8Array, from: number, to: number): ObjectRange {
  return {
    name: Buffer.from(bytes.buffer, bytes.byteOffset + from + NAME_AT, to - from - NAME_AT).toString(),
    offset: readI32(bytes, from + OFFSET_AT),
    length: readI32(bytes, from + LENGTH_AT),
    checksum: readI32(bytes, from + CHECKSUM_AT) >>> 0,
    aheadTo: readI32(bytes, from + OBJECT_BYTES_AT),
  };
}
