import type { Offset } from '../../../journal/ports.js';
import type { PartitionAddress } from '../../streams/partitions/ports.js';
import type { OffsetsOfShard } from '../../topics/groups/ports.js';

/*
  The records of Kafka's share groups (KIP-932). See README.md.

  Everything works from any shard of any node. Call it within a turn. Callbacks come within a turn, possibly within the call.
*/

/** Names a share-partition: one share group on one partition. */
export interface ShareName {
  readonly group: string;
  readonly address: PartitionAddress;
}

/** The settings that the leader of a partition needs. Rows store them, so their shape is part of the data format. */
export interface ShareSettings {
  /** Where a share group without an offset begins. A number is the age of the first record in milliseconds. */
  readonly start: 'earliest' | 'latest' | number;
  readonly readsCommitted: boolean;
  readonly lockMs: number;
  readonly deliveriesMax: number;
  /** No new batch is acquired once this many offsets lie between the start offset and the first unread record. */
  readonly inFlightMax: number;
  readonly allowsRenewal: boolean;
}

/** Kafka's numbers of the types of acknowledgement. */
export const ACKNOWLEDGE = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;

export interface AcknowledgementBatch {
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
  /** One type for the whole batch, or one for each offset. */
  readonly acknowledgeTypes: readonly number[];
}

export interface AcquiredRange {
  readonly firstOffset: Offset;
  lastOffset: Offset;
  readonly deliveryCount: number;
}

export interface Acquired {
  /** Whole stored batches. They may contain records outside the ranges. */
  readonly records: Uint8Array;
  readonly ranges: readonly AcquiredRange[];
}

/** After `unavailable` it is unknown whether an acknowledgement has taken effect. The other faults change nothing. */
export type ShareFault = 'unavailable' | 'unknown' | 'no-room' | 'unreadable' | 'not-held' | 'never-acquired' | 'no-renewal';

/** A member of a share group in one share session. */
export interface ShareReader {
  readonly memberId: string;
  /** Distinguishes the sessions of one shard. */
  readonly id: number;
  /** Counts the acquisitions of the session from a random number. The port increases it. */
  serial: number;
  /** The lock duration of the share group. The port updates it from the responses of leaders. */
  lockMs: number;
}

export interface AcquireLimits {
  readonly recordsMax: number;
  /** The first batch may be larger. */
  readonly bytesMax: number;
  /** The preferred number of records that are delivered again together. */
  readonly batchSize: number;
  /** Unless this is set, `recordsMax` is rounded up to the end of a batch (KIP-1206). */
  readonly isExact: boolean;
}

export interface SharePoll extends AcquireLimits {
  readonly reader: ShareReader;
  /** Earlier partitions are served first. */
  readonly names: readonly ShareName[];
  /** The leaders first ask the home of the share group for changes of its offsets and settings. */
  readonly needsRefresh: boolean;
  readonly bytesMin: number;
  readonly waitMs: number;
  /** Once this returns false, the poll gives back its records and ends. */
  readonly isWanted: () => boolean;
}

export type PolledShares = ReadonlyMap<ShareName, Acquired | ShareFault>;

/** `startOffset` and `lag` are -1 if the share group has no offset in the partition. */
export interface ShareProgress {
  readonly startOffset: Offset;
  /** The records that are neither accepted nor archived. */
  readonly lag: number;
  readonly acquired: number;
}

/** The share groups whose homes this shard leads, by sessionKey of tenant-names.ts. */
export interface ShareHomes {
  readonly offsets: OffsetsOfShard;
  /** Returns null unless the key names a share group. */
  shareSettingsOf(key: string): ShareSettings | null;
}

export interface Shares {
  /** Every shard calls it once before it starts. */
  serveHomes(homes: ShareHomes): void;
  /** Acquires records. Partitions with neither records nor a fault are not in the result. */
  poll(poll: SharePoll, done: (polled: PolledShares) => void): void;
  /** Applies all batches or none, and calls back when that is durable. The batches must be in order and must not overlap. */
  acknowledge(
    reader: ShareReader,
    name: ShareName,
    batches: readonly AcknowledgementBatch[],
    done: (fault: ShareFault | null) => void,
  ): void;
  /** Releases all records that the member holds. Their deliveries count. */
  release(reader: ShareReader, name: ShareName, done: () => void): void;
  /** Applies changes of the share group's offset and settings first. @param done gets null if the lane is down or the stream is deleted. */
  inspect(name: ShareName, done: (progress: ShareProgress | null) => void): void;
}
