/** Limits of sessions and publishes that hold for every protocol. Times in milliseconds, sizes in bytes, unless the name says otherwise. */
export interface ShardLimits {
  readonly packetBytesMax: number;
  /** QoS 1 and 2 deliveries in flight per client; the client's own window may lower it. */
  readonly inflightMax: number;
  readonly queueMessagesMax: number;
  readonly queueBytesMax: number;
  /** Of more than that the oldest are dropped, else the newest. */
  readonly queueDropsOldest: boolean;
  /** Take the place of those two limits for a reader that is active (ACTIVE_MS). They may be infinite. */
  readonly activeMessagesMax: number;
  readonly activeBytesMax: number;
  /** The budget of the node for kept records (kept/README.md), and of each tenant. 0 lets a tenant use that of the node. */
  readonly keptBytesMax: number;
  readonly keptTenantBytesMax: number;
  /** An offline session leaves the memory after this time, or sooner if many do. */
  readonly sleepAfterMs: number;
  /** The homes of a shard use a shape once they watch this many of its filters with wildcards (filters/README.md). */
  readonly filterShapesFrom: number;
  /** See `indexesMaxOf` in filters/filter-indexes.ts. */
  readonly filterIndexesMax: number;
  readonly topicLevelsMax: number;
  /** Waiting in the output of a connection: from there on it is congested. */
  readonly outputHighMarkBytes: number;
  readonly outputBytesMax: number;
  readonly retainsMessages: boolean;
  /** From this rate of retained publishes per second on, their batches linger (retained/README.md). 0 means never. */
  readonly retainedCollectRate: number;
  /** See publish/report-unretained.ts. */
  readonly reportsUnretained: boolean;
  /** The memory in which a shard notes where the last message of each topic is. */
  readonly lastValuesBytesMax: number;
  /** The memory in which a shard keeps the values of `$latest/` subscriptions. */
  readonly latestBytesMax: number;
  /** Longest time that a message may wait to be published. */
  readonly delayedMaxMs: number;
  /** The sequence numbers of an idempotent producer are kept for at least this long after its last batch. */
  readonly producerIdleMsMax: number;
  /** The offsets of a consumer group without members are kept for this long. */
  readonly offsetsRetentionMs: number;
  /** Bytes on their way to the disk from which publishers are not read. */
  readonly journalPendingBytesMax: number;
  /** A test's proof that it can fail: nothing waits for its commit. */
  readonly acknowledgesBeforeFlush: boolean;
}

/** A reader is active for this long after its last acknowledgement, and a session for this long after its client has left. */
export const ACTIVE_MS = 60_000;

/**
 * Bytes in flight that a session keeps for a resend. A resend puts all of them into the output at once, and what follows them needs
 * room there too.
 */
export function keptBytesMaxOf(limits: ShardLimits): number {
  return limits.outputBytesMax >>> 1;
}
