import { resolve } from 'node:path';
import { BrokerError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { StorageUse } from '../../broker/context.js';
import { isOfCopies, settingsOfCopies } from '../../broker/publish/copies.js';
import { RETAINED, type StreamDefinition } from '../../broker/streams/definition.js';
import type { StreamResolver } from '../../broker/streams/stream-resolver.js';
import { checkEntry } from '../../journal/log/entry.js';
import { partitionOf, streamOf } from '../../journal/partition-key.js';
import { groupsOfLane, lanesOf, memoryGroupsOf } from '../../journal/placement.js';
import type { StreamId } from '../../journal/ports.js';
import { type LaneParts, ShardJournal } from '../../journal/shard-journal.js';
import { MemoryDisk } from '../../storage/memory-disk.js';
import { openMemoryStore } from '../../storage/memory-store.js';
import { StoreError } from '../../storage/ports.js';
import type { SpareTime } from '../../storage/wal/spare-time.js';
import { journalBudgets } from './memory-budgets.js';
import type { ShardHandOver } from './orders.js';
import type { ShardPlatform } from './platform.js';

/** Segments of streams in memory are small, so that what has expired is soon given back. */
const MEMORY_SEGMENT_BYTES = 8 * 2 ** 20;

/** The journal of this shard, opened. @throws BrokerError RMQ-1018. */
export function openJournal(
  { settings, shard, peers, shape }: ShardHandOver,
  isDeleted: (stream: StreamId) => boolean,
  platform: ShardPlatform,
  log: Logger,
  spareTime: SpareTime,
): ShardJournal {
  const { journal } = settings;
  const { clock, loop } = platform;
  const shardCount = peers.length;
  const { tailBytes, cacheBytes } = journalBudgets(settings, shardCount);
  // A data directory that was made with more shards gives each of them several lanes, which share its memory.
  const ownLanes = lanesOf(shard, shape, shardCount);
  const limits = {
    segmentBytes: journal.segment_bytes,
    segmentAgeMs: journal.segment_age,
    tailBytes: Math.ceil(tailBytes / Math.max(1, ownLanes.length)),
    cacheBytes: Math.ceil(cacheBytes / Math.max(1, ownLanes.length)),
  };
  try {
    const lanes = ownLanes.map((lane): LaneParts => {
      const store = platform.openStore({
        directory: laneDirectory(settings.data_path, lane),
        flushDeadlineMs: journal.flush_deadline,
        log,
        spareTime,
        isEntry: ({ group, index, bytes }) => checkEntry(bytes, group, index) === null,
      });
      return { store, groups: groupsOfLane(lane, shape), limits };
    });
    const memoryGroups = memoryGroupsOf(shard, shape, shardCount);
    if (memoryGroups.length > 0) {
      const store = openMemoryStore(new MemoryDisk(), loop);
      lanes.push({ store, groups: memoryGroups, limits: { ...limits, segmentBytes: MEMORY_SEGMENT_BYTES } });
    }
    const { interval_flush: intervalFlushMs, free_space_min: freeSpaceMin } = journal;
    return new ShardJournal({ lanes, shape, shardCount, intervalFlushMs, freeSpaceMin, isDeleted, clock, loop, log });
  } catch (error) {
    if (error instanceof StoreError) throw new BrokerError('RMQ-1018', `(${error.message})`, { cause: error });
    throw error;
  }
}

export function laneDirectory(dataPath: string, lane: number): string {
  return resolve(dataPath, 'journal', `lane-${lane}`);
}

/** What this shard has in streams, by tenant, without the log of retained messages: those are counted where they are kept. */
export function storageUse(journal: ShardJournal, resolver: StreamResolver): StorageUse {
  return () => {
    const tenants = new Map<StreamId, string>();
    for (const { id, tenant, name } of resolver.streams) if (name !== RETAINED) tenants.set(id, tenant);
    const use = new Map<string, number>();
    for (const group of journal.groups)
      for (const { key, bytes } of group.partitions()) {
        const tenant = tenants.get(streamOf(key));
        if (tenant !== undefined) use.set(tenant, (use.get(tenant) ?? 0) + bytes);
      }
    return use;
  };
}

/** Partitions that are on the disk, or open, learn what their streams say. */
export function applySettings(journal: ShardJournal, streams: readonly StreamDefinition[]): void {
  const byId = new Map(streams.map((stream) => [stream.id, stream]));
  for (const group of journal.groups)
    for (const partition of group.partitions()) {
      const stream = byId.get(streamOf(partition.key));
      if (stream !== undefined)
        partition.settings = isOfCopies(partitionOf(partition.key)) ? settingsOfCopies(stream.settings) : stream.settings;
    }
}
