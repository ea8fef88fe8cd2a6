import { loadNative } from '../native/binding.js';
import { crc32c } from '../wire/crc32c.js';

/** A call into the addon costs more than so many bytes by table. */
const NATIVE_BYTES_MIN = 64;

const native = loadNative();
const fast = 'unavailable' in native ? null : native;

/**
 * CRC-32C of `bytes` from `from` to before `to`: by the processor's own instruction where the native addon is there, else by tables.
 * @param seed the checksum of what came before, to continue it; 0 to begin.
 */
export function checksum(bytes: Uint8Array, from: number, to: number, seed = 0): number {
  if (fast === null || to - from < NATIVE_BYTES_MIN || to > bytes.length) return crc32c(bytes, from, to, seed) >>> 0;
  return fast.crc32c(bytes, seed, from, to) >>> 0;
}
