import { MACHINE } from '../../../base/machine.js';
import type { Settings } from '../../../settings/schema.js';

const MIB = 2 ** 20;
/** Share of the machine's or container's memory that the process may use, unless the settings give a limit. */
const MEMORY_SHARE = 0.9;
/** Shares of the memory limit. The rest is for the threads themselves, sessions, the journal, and garbage that is not collected yet. */
const INPUT_SHARE = 1 / 16;
const OUTPUT_SHARE = 1 / 10;
const BACKLOG_SHARE = 1 / 16;
const COMPRESSION_SHARE = 1 / 16;
/** Clients of a shard are still served if the limit is set below what the process needs to start. */
const BUDGET_BYTES_MIN = 4 * MIB;
const BARE_SHARD_BYTES = 128 * MIB;
const FULL_SHARD_BYTES = 768 * MIB;
const JOURNAL_DEFAULTS = { pending_bytes_max: 64 * MIB, tail_bytes: 32 * MIB, cache_bytes: 8 * MIB } as const;

/** Bytes that the buffers of one shard may take. */
export interface ShardBudgets {
  readonly inputBytes: number;
  readonly outputBytes: number;
  /** Messages in the queues of sessions, and in flight. */
  readonly backlogBytes: number;
}

/** The memory limit of the process. */
export function memoryMaxBytes({ mqtt: { overload } }: Settings): number {
  return overload.memory_max > 0 ? overload.memory_max : MACHINE.memoryBytes * MEMORY_SHARE;
}

export function shardBudgets(settings: Settings, shards: number): ShardBudgets {
  const bytesOf = (share: number): number => Math.max(BUDGET_BYTES_MIN, Math.floor((memoryMaxBytes(settings) * share) / shards));
  return {
    inputBytes: bytesOf(INPUT_SHARE),
    outputBytes: bytesOf(OUTPUT_SHARE),
    backlogBytes: bytesOf(BACKLOG_SHARE),
  };
}

/** Bytes for the WebSocket compression of the connections that one shard accepts. */
export function compressionBudget(settings: Settings, shards: number): number {
  return Math.floor((memoryMaxBytes(settings) * COMPRESSION_SHARE) / shards);
}

/** Bytes that the journal of one shard may take. */
export interface JournalBudgets {
  readonly pendingBytes: number;
  readonly tailBytes: number;
  readonly cacheBytes: number;
}

/** The settings' defaults suit a shard that has FULL_SHARD_BYTES. With less they shrink, down to 1 MiB; other values stay as they are set. */
export function journalBudgets(settings: Settings, shards: number): JournalBudgets {
  const scale = Math.min(1, (memoryMaxBytes(settings) / shards - BARE_SHARD_BYTES) / (FULL_SHARD_BYTES - BARE_SHARD_BYTES));
  const bytesOf = (name: keyof typeof JOURNAL_DEFAULTS): number => {
    const bytes = settings.journal[name];
    return bytes === JOURNAL_DEFAULTS[name] ? Math.max(MIB, Math.floor(bytes * scale)) : bytes;
  };
  return {
    pendingBytes: bytesOf('pending_bytes_max'),
    tailBytes: bytesOf('tail_bytes'),
    cacheBytes: bytesOf('cache_bytes'),
  };
}
