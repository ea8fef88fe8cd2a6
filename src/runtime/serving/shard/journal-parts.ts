import { resolve } from 'node:path';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import type { Task } from '../../../base/task.js';
import type { StorageUse } from '../../../broker/topics/context.js';
import { isOfCopies, settingsOfCopies } from '../../../broker/topics/publish/copies.js';
import { RETAINED, type StreamDefinition } from '../../../broker/topics/streams/definition.js';
import type { StreamResolver } from '../../../broker/topics/streams/stream-resolver.js';
import type { JournalLimits, LaneParts, ShardJournalOptions } from '../../../journal/journal-options.js';
import { checkEntry } from '../../../journal/log/entry.js';
import type { LaneLimits } from '../../../journal/log/lane.js';
import { partitionOf, streamOf } from '../../../journal/partition-key.js';
import { groupsOfLane, lanesOf, memoryGroupsOf } from '../../../journal/placement.js';
import type { GroupId, StreamId } from '../../../journal/ports.js';
import { ShardJournal } from '../../../journal/shard-journal.js';
import { featuresOf } from '../../../metadata/feature-level.js';
import type { Settings } from '../../../settings/schema.js';
import { MemoryDisk } from '../../../storage/memory-disk.js';
import { openMemoryStore } from '../../../storage/memory-store.js';
import type { SegmentStore } from '../../../storage/ports.js';
import { StoreError } from '../../../storage/ports.js';
import type { SpareTime } from '../../../storage/wal/spare-time.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import { checkpointTargetOf } from '../storage/checkpoint-folders.js';
import { journalBudgets } from './memory-budgets.js';
import type { ShardHandOver } from './orders.js';
import type { ShardPlatform } from './platform.js';

/** Segments of streams in memory are small, so that what has expired is soon given back. */
const MEMORY_SEGMENT_BYTES = 8 * 2 ** 20;

/** Opens the journal of this shard. @throws BrokerError RMQ-1018. */
export function* openJournal(
  { settings, shard, peers, shape }: ShardHandOver,
  catalogue: ThreadCatalogue,
  platform: ShardPlatform,
  log: Logger,
  spareTime: SpareTime,
): Task<ShardJournal> {
  const { journal } = settings;
  const shardCount = peers.length;
  // A data directory that was made with more shards gives each of them several lanes, which share its memory.
  const ownLanes = lanesOf(shard, shape, shardCount);
  const limits = laneLimits(settings, shardCount, ownLanes.length);
  try {
    const lanes: LaneParts[] = [];
    for (const lane of ownLanes) {
      const directory = laneDirectory(settings.data_path, lane);
      const checkedFiles = platform.checkStoreFiles && (yield* platform.checkStoreFiles(directory));
      const store = platform.openStore({
        directory,
        checkedFiles,
        flushDeadlineMs: journal.flush_deadline,
        log,
        spareTime,
        isEntry: ({ group, index, bytes }) => checkEntry(bytes, group, index) === null,
      });
      lanes.push({ store, groups: groupsOfLane(lane, shape), limits });
    }
    lanes.push(...memoryLanes(memoryGroupsOf(shard, shape, shardCount), limits, platform));
    return yield* ShardJournal.open({
      ...journalLimits(settings),
      remote: platform.remote,
      merger: platform.openMerger(log),
      compactionRoundMs: platform.compactionRoundMs,
      random: platform.random,
      lanes,
      shape,
      shardCount,
      ...catalogueOptions(catalogue),
      clock: platform.clock,
      loop: platform.loop,
      log,
    });
  } catch (error) {
    if (error instanceof StoreError) throw new BrokerError('RMQ-1018', `(${error.message})`, { cause: error });
    throw error;
  }
}

/** The journal of a shard of a cluster, where each lane is a shard. @param led null for a front, which has no groups. @throws StoreError. */
export function openLaneJournal(
  { settings, peers, shape }: ShardHandOver,
  catalogue: ThreadCatalogue,
  platform: ShardPlatform,
  log: Logger,
  led: { readonly lane: number; readonly store: SegmentStore } | null,
): Task<ShardJournal> {
  const shardCount = shape.groupLanes;
  const limits = laneLimits(settings, peers.length, Math.ceil(shardCount / peers.length));
  const lanes =
    led === null
      ? []
      : [
          { store: led.store, groups: groupsOfLane(led.lane, shape), limits },
          ...memoryLanes(memoryGroupsOf(led.lane, shape, shardCount), limits, platform),
        ];
  return ShardJournal.open({
    ...journalLimits(settings),
    remote: platform.remote,
    merger: platform.openMerger(log),
    compactionRoundMs: platform.compactionRoundMs,
    random: platform.random,
    lanes,
    shape,
    shardCount,
    ...catalogueOptions(catalogue),
    clock: platform.clock,
    loop: platform.loop,
    log,
  });
}

function catalogueOptions(
  catalogue: ThreadCatalogue,
): Pick<ShardJournalOptions, 'isDeleted' | 'areSettingsConfirmed' | 'checkpointTarget' | 'mayMerge'> {
  const features = featuresOf(catalogue);
  return {
    mayMerge: () => features.has('merged-batches'),
    isDeleted: (stream) => catalogue.isDeleted(stream),
    areSettingsConfirmed: () => catalogue.isConfirmed,
    checkpointTarget: () => checkpointTargetOf(catalogue.reader),
  };
}

export function journalLimits({ journal, storage: { remote } }: Settings): JournalLimits {
  return {
    intervalFlushMs: journal.interval_flush,
    freeSpaceMin: journal.free_space_min,
    segmentBytes: journal.segment_bytes,
    segmentAgeMs: journal.segment_age,
    mergeRate: journal.compression_rate,
    tiering: {
      objectBytes: remote.object_bytes,
      uploadIntervalMs: remote.upload_interval,
      directIntervalMs: remote.direct_interval,
      deleteGraceMs: remote.delete_grace,
      orphanGraceMs: remote.orphan_grace,
      evictBelowBytes: remote.evict_below,
      checkpointIntervalMs: remote.checkpoint_interval,
    },
  };
}

/** @param lanes the number of lanes that share the memory of one thread. */
function laneLimits(settings: Settings, threads: number, lanes: number): LaneLimits {
  const { tailBytes, cacheBytes } = journalBudgets(settings, threads);
  return {
    segmentBytes: settings.journal.segment_bytes,
    segmentAgeMs: settings.journal.segment_age,
    tailBytes: Math.ceil(tailBytes / Math.max(1, lanes)),
    cacheBytes: Math.ceil(cacheBytes / Math.max(1, lanes)),
  };
}

function memoryLanes(groups: readonly GroupId[], limits: LaneLimits, { loop }: ShardPlatform): LaneParts[] {
  if (groups.length === 0) return [];
  return [{ store: openMemoryStore(new MemoryDisk(), loop), groups, limits: { ...limits, segmentBytes: MEMORY_SEGMENT_BYTES } }];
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
