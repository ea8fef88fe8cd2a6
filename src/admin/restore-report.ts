import type { KeyTrial } from '../base/key-trial.js';

/* What `robust-server restore` is asked, and what it reports. Times are milliseconds since the epoch. */

export interface RestoreRequest {
  readonly isDryRun: boolean;
  /** Checkpoints that were written after this time are ignored. Null: the newest count, unless the store has several histories. */
  readonly beforeMs: number | null;
  /** Missing objects and unreadable checkpoints are given up instead of refusing the restore. */
  readonly skipsMissing: boolean;
  /** The path of a copy of the original's encryption key. */
  readonly keyFile: string | null;
}

export interface RestoredPartition {
  readonly partition: number;
  /** The records from `start` to before `end` are back. */
  readonly start: number;
  readonly end: number;
  /** Offsets after `end` that existed at the checkpoint, but were not in the store. Later ones are not known. */
  readonly lostOffsets: number;
  /** When the partition's log group wrote its checkpoint. */
  readonly checkpointMs: number;
}

export interface RestoredStream {
  readonly tenant: string;
  readonly name: string;
  readonly records: number;
  readonly bytes: number;
  /** The timestamp of the newest record that is back; null if there is none. */
  readonly newestMs: number | null;
  /** The partitions that had records. */
  readonly partitions: readonly RestoredPartition[];
}

export interface RestoreReport {
  readonly isDryRun: boolean;
  readonly url: string;
  readonly dataPath: string;
  readonly oldClusterId: string;
  /** Null in a dry run. */
  readonly clusterId: string | null;
  /** When the catalogue's checkpoint was written. */
  readonly catalogueMs: number;
  readonly tenants: number;
  readonly users: number;
  /** Streams that are or were tiered. */
  readonly streams: readonly RestoredStream[];
  /** The number of other streams. They come back without records. */
  readonly emptyStreams: number;
  /** Committed offsets of consumer groups, and how many of them were moved to the end of their partition. */
  readonly offsets: number;
  readonly movedOffsets: number;
  readonly encryptionKeys: readonly KeyTrial[];
  readonly contacts: readonly Contact[];
  /** Sentences about whatever was not as it should be. */
  readonly warnings: readonly string[];
}

/** A connector or bridge of a restored broker. It waits for `robust-ctl node resume`. */
export interface Contact {
  readonly kind: 'sink' | 'source' | 'bridge';
  readonly tenant: string;
  readonly name: string;
  /** The other system, without credentials. */
  readonly target: string;
}
