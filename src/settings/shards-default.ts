import type { Machine } from '../base/machine.js';
import { MIB } from './forms.js';

/** Memory to plan for the threads beside the shards, and for each shard with its buffers and caches. */
const NODE_BYTES = 256 * MIB;
const SHARD_BYTES = 128 * MIB;

export const SHARDS_MAX = 256;

/** One shard for each core but one, as far as the memory goes. */
export function shardsFor({ cores, memoryBytes }: Machine): number {
  return Math.max(1, Math.min(SHARDS_MAX, cores - 1, Math.floor((memoryBytes - NODE_BYTES) / SHARD_BYTES)));
}
