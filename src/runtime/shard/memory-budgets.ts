import { totalmem } from 'node:os';
import type { Settings } from '../../settings/schema.js';

/** Share of the machine's or container's memory that the process may use, unless the settings give a limit. */
const MEMORY_SHARE = 0.9;
/** Shares of the memory limit. The rest is for the threads themselves, sessions, the journal, and garbage that is not collected yet. */
const INPUT_SHARE = 1 / 8;
const OUTPUT_SHARE = 1 / 8;
const BACKLOG_SHARE = 1 / 12;
/** Clients of a shard are still served if the limit is set below what the process needs to start. */
const BUDGET_BYTES_MIN = 4 * 2 ** 20;

/** Bytes that the buffers of one shard may take. */
export interface ShardBudgets {
  readonly inputBytes: number;
  readonly outputBytes: number;
  /** Messages in the queues of sessions, and in flight. */
  readonly backlogBytes: number;
}

/** The memory limit of the process. */
export function memoryMaxBytes({ mqtt: { overload } }: Settings): number {
  if (overload.memory_max > 0) return overload.memory_max;
  const limit = process.constrainedMemory();
  return (limit > 0 && limit < totalmem() ? limit : totalmem()) * MEMORY_SHARE;
}

export function shardBudgets(settings: Settings, shards: number): ShardBudgets {
  const bytesOf = (share: number): number => Math.max(BUDGET_BYTES_MIN, Math.floor((memoryMaxBytes(settings) * share) / shards));
  return {
    inputBytes: bytesOf(INPUT_SHARE),
    outputBytes: bytesOf(OUTPUT_SHARE),
    backlogBytes: bytesOf(BACKLOG_SHARE),
  };
}
