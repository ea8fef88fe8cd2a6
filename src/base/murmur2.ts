/** Seed and mixing constant of Kafka's Java client (org.apache.kafka.common.utils.Utils.murmur2). */
const SEED = 0x9747b28c;
const MIX = 0x5bd1e995;

/** MurmurHash2 as Kafka's Java client computes it: a key lands in the same partition whoever writes it. @returns 32 bits, signed. */
export function murmur2(bytes: Uint8Array, from = 0, to: number = bytes.length): number {
  const length = to - from;
  const whole = from + (length & ~3);
  let hash = SEED ^ length;
  for (let i = from; i < whole; i += 4) {
    let word = bytes[i] | (bytes[i + 1] << 8) | (bytes[i + 2] << 16) | (bytes[i + 3] << 24);
    word = Math.imul(word, MIX);
    word ^= word >>> 24;
    hash = Math.imul(hash, MIX) ^ Math.imul(word, MIX);
  }
  if (to > whole) {
    for (let i = to - 1; i >= whole; i -= 1) hash ^= bytes[i] << (8 * (i - whole));
    hash = Math.imul(hash, MIX);
  }
  hash ^= hash >>> 13;
  hash = Math.imul(hash, MIX);
  return (hash ^ (hash >>> 15)) | 0;
}

/** Partition of a key, as Kafka's default partitioner chooses it. */
export function partitionOfKey(key: Uint8Array, partitions: number, from = 0, to: number = key.length): number {
  return partitionOfHash(murmur2(key, from, to), partitions);
}

export function partitionOfHash(hash: number, partitions: number): number {
  return (hash & 0x7fff_ffff) % partitions;
}
