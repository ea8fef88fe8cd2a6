import type { Clock } from '../base/clock.js';
import type { EventLoop } from '../base/event-loop.js';
import type { Logger } from '../base/logger.js';
import type { Random } from '../base/random.js';
import type { RemoteStorage } from '../storage/objects/ports.js';
import type { SegmentStore } from '../storage/ports.js';
import type { LaneLimits } from './log/lane.js';
import type { JournalShape } from './placement.js';
import type { GroupId, StreamId } from './ports.js';
import type { TieringLimits } from './tiering/ports.js';

/** What may be other while it is open. */
export interface JournalLimits {
  readonly intervalFlushMs: number;
  /** With less the journal is full. */
  readonly freeSpaceMin: number;
  /** Of lanes on a disk. */
  readonly segmentBytes: number;
  readonly segmentAgeMs: number;
  readonly tiering?: TieringLimits | undefined;
}

export interface ShardJournalOptions {
  /** The lanes of this shard. */
  readonly lanes: readonly LaneParts[];
  /** Of the node. */
  readonly shape: JournalShape;
  readonly shardCount: number;
  readonly intervalFlushMs: number;
  /** With less the journal is full. */
  readonly freeSpaceMin: number;
  readonly tiering?: TieringLimits | undefined;
  /** Where tiered records go. Without it nothing is uploaded, and readers of evicted records wait. */
  readonly remote?: RemoteStorage | undefined;
  /** Names objects. */
  readonly random?: Random;
  /** For good: its number is never used again. Without it, none is. */
  readonly isDeleted?: (stream: StreamId) => boolean;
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
