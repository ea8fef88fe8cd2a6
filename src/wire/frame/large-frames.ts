import { frameLength } from './frame.js';

/** From this length on a message is kept once for all its receivers (broker/topics/large/README.md). */
export const LARGE_BYTES: number = 64 * 1024;
/** Runs with a shorter mean frame are not searched, so that small messages pay nothing. */
const SEARCHED_MEAN_BYTES = 1024;

/** Returns the offset of the first large frame of a run, or -1. */
export function findLargeFrame(bytes: Uint8Array, offset: number, length: number, count: number): number {
  if (length < LARGE_BYTES || length < count * SEARCHED_MEAN_BYTES) return -1;
  for (let at = offset; at < offset + length;) {
    const next = at + frameLength(bytes, at);
    if (next - at >= LARGE_BYTES) return at;
    at = next;
  }
  return -1;
}
