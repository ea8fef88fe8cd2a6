import { read } from 'node:fs';
import { loadNative } from '../../native/binding.js';

/** What lies before a range is read with it, if it is short and not many times as long: readers of other partitions want it next. */
const GAP_BYTES_MAX = 512 * 1024;
const GAP_TIMES_MAX = 8;

const native = loadNative();

/** Bytes of a file. */
export interface Range {
  readonly from: number;
  readonly length: number;
}

/** Reads what the system has in its cache. @returns how many bytes; null if the disk has to be waited for; 0 where nobody can tell. */
export function readCached(descriptor: number, target: Uint8Array, from: number): number | null {
  return 'unavailable' in native ? 0 : native.readCached(descriptor, target, from);
}

/** Brings these into the system's cache while this thread goes on. What cannot be read is left to whoever reads it. @param ranges ascending. */
export async function prefetch(descriptor: number, ranges: readonly Range[]): Promise<void> {
  if (!('unavailable' in native)) return native.prefetch(descriptor, edgesOf(ranges));
  for (const { from, length } of ranges) await new Promise((done) => read(descriptor, Buffer.allocUnsafe(length), 0, length, from, done));
}

/** From, to, from, to, ... */
function edgesOf(ranges: readonly Range[]): Float64Array {
  const edges: number[] = [];
  for (const { from, length } of ranges) {
    if (edges.length > 0 && from - edges[edges.length - 1] <= Math.min(GAP_BYTES_MAX, GAP_TIMES_MAX * length)) edges.pop();
    else edges.push(from);
    edges.push(from + length);
  }
  return Float64Array.from(edges);
}
