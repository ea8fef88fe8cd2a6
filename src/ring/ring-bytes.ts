import { loadNative } from '../native/binding.js';
import { RING_DATA_BYTE } from './layout.js';

const native = loadNative();
/** Keeps the shared memory alive for as long as a view of its alias exists. */
const memoryOfAlias = new WeakMap<ArrayBuffer, SharedArrayBuffer>();

/**
 * The data of a ring, as a view that V8 does not know to be shared. V8 copies shared memory byte by byte unless source and target have
 * the same alignment, which takes 16 times as long as `memcpy`. Ordinary copies are safe here: only one thread at a time uses a record,
 * and the atomic tail and head order its accesses.
 */
export function ringBytesOf(memory: SharedArrayBuffer): Uint8Array {
  const shared = new Uint8Array(memory, RING_DATA_BYTE);
  const alias = 'unavailable' in native ? undefined : native.aliasOf(shared);
  if (alias === undefined) return shared;
  memoryOfAlias.set(alias, memory);
  return new Uint8Array(alias);
}
