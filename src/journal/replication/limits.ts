const MIB = 2 ** 20;

/** Bounds of one copy of a lane. Tests and the simulator make them small, so that they are reached. */
export interface ReplicaLimits {
  /** The size of a segment of the Raft log. */
  readonly logSegmentBytes: number;
  /** The number of segments of the Raft log that a leader keeps for a copy that is behind, and for one that is being filled. */
  readonly logSegmentsMax: number;
  readonly logSegmentsWhileFilling: number;
  /** Entries of the Raft log that stay in memory. */
  readonly cacheBytes: number;
  /** Appends are gathered until they have so many bytes, or for so long, before they go to the lane's store. */
  readonly applyBytes: number;
  readonly applyDelayMs: number;
  /** Committed operations that may wait for the lane's store. Beyond that a leader acknowledges nothing more. */
  readonly unappliedBytesMax: number;
  /** The size of a part that fills a copy, and of the entries of one Raft message. */
  readonly partBytes: number;
  /** A copy that lacks no more entries than this has caught up. */
  readonly lagEntriesMax: number;
  /** A lead moves to the planned leader when that node has been in sync for so long. */
  readonly balanceAfterMs: number;
  /** The longest time for which a restarted copy waits to hear from all voters before it votes (vote-guard.ts). */
  readonly voteWaitMs: number;
}

export const REPLICA_LIMITS: ReplicaLimits = {
  logSegmentBytes: 32 * MIB,
  logSegmentsMax: 8,
  logSegmentsWhileFilling: 64,
  cacheBytes: 32 * MIB,
  applyBytes: MIB,
  applyDelayMs: 200,
  unappliedBytesMax: 32 * MIB,
  partBytes: MIB,
  lagEntriesMax: 256,
  balanceAfterMs: 5000,
  voteWaitMs: 3000,
};
