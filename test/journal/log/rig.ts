import { ManualClock } from '../../../src/base/clock.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import type { FindCheckpointTarget } from '../../../src/journal/checkpoints/ports.js';
import type { ShardJournalOptions } from '../../../src/journal/journal-options.js';
import { groupsOfLane } from '../../../src/journal/placement.js';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import { ShardJournal } from '../../../src/journal/shard-journal.js';
import type { TieringLimits } from '../../../src/journal/tiering/ports.js';
import type { RemoteStorage } from '../../../src/storage/objects/ports.js';
import type { SegmentStore } from '../../../src/storage/ports.js';

export const SETTINGS: PartitionSettings = {
  flush: 'commit',
  retention: { timeMs: 0, bytes: 0, records: 0 },
  isCompacted: false,
  tombstoneMs: 0,
};

export interface JournalRigOptions {
  readonly store: SegmentStore;
  readonly groupCount?: number;
  /** The journal is this lane of `laneCount`. */
  readonly lane?: number;
  readonly laneCount?: number;
  readonly segmentBytes?: number;
  readonly tailBytes?: number;
  readonly cacheBytes?: number;
  readonly freeSpaceMin?: number;
  readonly remote?: RemoteStorage;
  readonly tiering?: TieringLimits;
  readonly checkpointTarget?: FindCheckpointTarget;
  readonly merging?: Pick<ShardJournalOptions, 'merger' | 'mergeRate' | 'mayMerge' | 'loop'>;
  /** Streams. */
  readonly deleted?: ReadonlySet<number>;
  /** Groups beside those of the shape. */
  readonly moreGroups?: readonly number[];
}

/** A journal of one lane whose commits the test waits for. */
export class JournalRig {
  readonly clock: ManualClock = new ManualClock();
  readonly journal: ShardJournal;
  readonly committed: number[] = [];
  readonly failed: [number, string][] = [];
  areSettingsConfirmed = true;
  /** What a shard does before it flushes. */
  endTurn: () => void = () => {};

  constructor({
    store,
    groupCount = 4,
    lane = 0,
    laneCount = 1,
    segmentBytes = 1 << 20,
    tailBytes = 1 << 16,
    cacheBytes = 1 << 16,
    freeSpaceMin = 0,
    deleted = new Set(),
    moreGroups = [],
    remote,
    tiering,
    checkpointTarget,
    merging,
  }: JournalRigOptions) {
    const shape = { groups: groupCount, groupLanes: laneCount, lanes: laneCount };
    this.journal = new ShardJournal({
      lanes: [
        {
          store,
          groups: [...groupsOfLane(lane, shape), ...moreGroups],
          limits: { segmentBytes, segmentAgeMs: 1e9, tailBytes, cacheBytes },
        },
      ],
      shape,
      shardCount: 1,
      remote,
      tiering,
      checkpointTarget,
      ...merging,
      intervalFlushMs: 50,
      freeSpaceMin,
      isDeleted: (stream) => deleted.has(stream),
      areSettingsConfirmed: () => this.areSettingsConfirmed,
      clock: this.clock,
      log: SILENT_LOGGER,
    });
    this.journal.onCommitted = (commit) => {
      this.committed.push(commit);
    };
    this.journal.onFailed = (commit, why) => {
      this.failed.push([commit, why]);
    };
  }

  /** @returns the offset of the first. */
  append(stream: number, partition: number, values: readonly string[], key = 'k', settings: PartitionSettings = SETTINGS): number {
    const batch = this.journal.partition(stream, partition, settings).open(this.clock.nowMs());
    const first = batch.baseOffset + batch.count;
    const keyBytes = Buffer.from(key);
    for (const value of values) {
      const bytes = Buffer.from(value);
      batch.writer.append(this.clock.nowMs(), keyBytes, 0, keyBytes.length, bytes, 0, bytes.length, null, 0, 0);
      batch.added(1);
    }
    return first;
  }

  /** The partition begins behind all that it has. */
  empty(stream: number, partition: number): void {
    const { key, nextOffset } = this.journal.partition(stream, partition, SETTINGS);
    this.journal.truncate(key, nextOffset);
  }

  /** Everything that was appended is durable or lost. */
  async settle(): Promise<void> {
    this.endTurn();
    this.journal.flush();
    while (this.journal.closedCommit < this.journal.openCommit - 1) {
      await new Promise((resolve) => setImmediate(resolve));
      this.endTurn();
      this.journal.flush();
    }
  }

  /** Time goes on, with a tick each second and room for what is done in the background. */
  async elapse(ms: number): Promise<void> {
    for (let rest = ms; rest > 0; rest -= 1000) {
      this.clock.advance(Math.min(rest, 1000));
      this.journal.onTick(this.clock.nowMs());
      for (let turn = 0; turn < 30; turn += 1) {
        this.journal.flush();
        await new Promise((resolve) => setImmediate(resolve));
      }
    }
  }

  read(stream: number, partition: number, offset = 0, settings: PartitionSettings = SETTINGS): string[] {
    const values: string[] = [];
    const log = this.journal.partition(stream, partition, settings);
    const status = log.read(offset, 1 << 30, (batch) => {
      while (batch.next()) {
        if (batch.offset < offset) continue;
        values.push(Buffer.from(batch.recordsBytes.subarray(batch.valueOffset, batch.valueOffset + batch.valueLength)).toString());
      }
      return true;
    });
    return status === 'ok' ? values : [status];
  }
}
