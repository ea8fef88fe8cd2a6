import type { Clock } from '../base/clock.js';
import type { EventLoop } from '../base/event-loop.js';
import type { Logger } from '../base/logger.js';
import type { Random } from '../base/random.js';
import type { RemoteStorage } from '../storage/objects/ports.js';
import type { SegmentStore } from '../storage/ports.js';
import type { FindCheckpointTarget } from './checkpoints/ports.js';
import type { LaneLimits } from './log/lane.js';
import type { Merger } from './merging/ports.js';
import type { JournalShape } from './placement.js';
import type { GroupId, StreamId } from './ports.js';
import type { TieringLimits } from './tiering/ports.js';

/** The limits that can change while the journal is open. */
export interface JournalLimits {
  readonly intervalFlushMs: number;
  /** With less free disk space the journal is full. */
  readonly freeSpaceMin: number;
  /** The size at which a segment on the disk is closed. */
  readonly segmentBytes: number;
  readonly segmentAgeMs: number;
  readonly tiering?: TieringLimits | undefined;
  /** The bytes per second that a lane reads to merge its sealed segments. Without it, or with 0, no batch is merged. */
  readonly mergeRate?: number | undefined;
}

export interface ShardJournalOptions extends Pick<JournalLimits, 'intervalFlushMs' | 'freeSpaceMin' | 'tiering' | 'mergeRate'> {
  /** The lanes of this shard. */
  readonly lanes: readonly LaneParts[];
  /** The log groups and lanes of the whole node. */
  readonly shape: JournalShape;
  readonly shardCount: number;
  /** Where tiered records go. Without it nothing is uploaded, and readers of evicted records wait. */
  readonly remote?: RemoteStorage | undefined;
  /** Without it no checkpoints are written to the remote store. */
  readonly checkpointTarget?: FindCheckpointTarget | undefined;
  /** Without it no batch is merged. */
  readonly merger?: Merger | undefined;
  /** False while a node of the cluster could not read merged batches. */
  readonly mayMerge?: () => boolean;
  /** Replaces the time between two rounds of compaction. The simulator sets it, because its runs last only seconds. */
  readonly compactionRoundMs?: number | undefined;
  /** Names objects. */
  readonly random?: Random;
  /** Whether a stream was deleted; its id is never reused. By default no stream is. */
  readonly isDeleted?: (stream: StreamId) => boolean;
  /** Retention limits and compaction wait while the settings of streams may be outdated. By default they are confirmed. */
  readonly areSettingsConfirmed?: () => boolean;
  readonly clock: Clock;
  /** The event loop of Node.js if not given. */
  readonly loop?: EventLoop;
  readonly log: Logger;
}

export interface LaneParts {
  readonly store: SegmentStore;
  readonly groups: readonly GroupId[];
  readonly limits: LaneLimits;
}
