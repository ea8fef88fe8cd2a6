/*
  What Confluent's serializers put before a message:

    0 u8 | schema id u32 | for Protobuf: count, then the indexes of the message, all as zigzag varints; the count 0 stands for [0]
*/

const PREFIX_BYTES = 5;
const INDEXES_MAX = 100;

export interface Unframed {
  readonly body: Uint8Array;
  readonly indexes: readonly number[] | null;
}

/** @returns 0 if the bytes cannot have a prefix. */
export function prefixIdOf(bytes: Uint8Array): number {
  if (bytes.length < PREFIX_BYTES || bytes[0] !== 0) return 0;
  return ((bytes[1] << 24) | (bytes[2] << 16) | (bytes[3] << 8) | bytes[4]) >>> 0;
}

/** @throws if the indexes are malformed. */
export function withoutPrefix(bytes: Uint8Array, hasIndexes: boolean): Unframed {
  let at = PREFIX_BYTES;
  if (!hasIndexes) return { body: bytes.subarray(at), indexes: null };
  const next = (): number => {
    let value = 0;
    for (let shift = 0; shift < 28 && at < bytes.length && (value & 1) === 0; shift += 7) {
      const byte = bytes[at];
      at += 1;
      value |= (byte & 127) << shift;
      if (byte < 128 && (value & 1) === 0) return value >> 1;
    }
    throw new Error("the message indexes in Confluent's prefix are malformed");
  };
  const count = next();
  if (count > INDEXES_MAX) throw new Error("Confluent's prefix has too many message indexes");
  const indexes = count === 0 ? [0] : Array.from({ length: count }, next);
  return { body: bytes.subarray(at), indexes };
}
