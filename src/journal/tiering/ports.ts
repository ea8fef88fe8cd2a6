import type { StoredObject } from '../../storage/objects/ports.js';
import type { CheckpointStatus } from '../checkpoints/ports.js';
import type { StreamId } from '../ports.js';

/* What the runtime and operators see of tiering, for the log groups that one journal leads. See README.md. */

/** These settings can change while the journal is open. */
export interface TieringLimits {
  /** A log group uploads when this many bytes wait, and no object is much longer. */
  readonly objectBytes: number;
  /** It also uploads when a record has waited this long. */
  readonly uploadIntervalMs: number;
  /** A lane collects the batches of direct streams for this long before it uploads them. */
  readonly directIntervalMs: number;
  /** An object that has left the manifest is deleted after this time. */
  readonly deleteGraceMs: number;
  /** An object that never got into the manifest is deleted at this age. */
  readonly orphanGraceMs: number;
  /** With less free disk space, verified records are evicted whatever their stream's local retention says. */
  readonly evictBelowBytes: number;
  /** A log group that has changed writes a checkpoint this often. Without it, or with 0, none is written. */
  readonly checkpointIntervalMs?: number;
}

/** A stream that is tiered, or has records in the store. */
export interface StreamTierStatus {
  readonly stream: StreamId;
  readonly localBytes: number;
  /** Records that are in both places count in both. */
  readonly remoteBytes: number;
  /** Bytes that wait for their upload, and for how long the oldest of them has waited. */
  readonly lagBytes: number;
  readonly lagMs: number;
}

export interface TieringStatus {
  readonly streams: readonly StreamTierStatus[];
  /** Objects that the manifests name, and those that wait for their deletion. */
  readonly objects: number;
  readonly expiredObjects: number;
  /** The next three count since this journal was opened. */
  readonly uploadedBytes: number;
  readonly evictedBytes: number;
  readonly deletedObjects: number;
  /** Why the last upload failed; null if it did not. */
  readonly uploadFault: string | null;
  /** Undefined if this journal writes no checkpoints. */
  readonly checkpoint?: CheckpointStatus | undefined;
}

export interface Collected {
  /** Objects whose records have expired or were gathered from direct objects, and objects that no manifest ever named. */
  readonly expired: number;
  readonly orphans: number;
  readonly bytes: number;
  /** Objects of both kinds whose grace period has not ended. */
  readonly waiting: number;
}

export interface Tiering {
  status(): TieringStatus;
  /** Makes the records that are committed now due for upload. `lagBytes` shows the progress. @param stream null for all. */
  hurry(stream: StreamId | null): void;
  /** Gives up the local copies of verified records in closed segments, whatever the local retention says. @returns their bytes. */
  evict(stream: StreamId | null, isDryRun: boolean): number;
  /** The objects that the manifests name, in order of their names. @param after a name, or '' for the first page. */
  objects(stream: StreamId | null, after: string, countMax: number): readonly StoredObject[];
  /** Lists the store, and deletes what is past its grace period. It rejects with an ObjectError. */
  collect(isDryRun: boolean): Promise<Collected>;
}

export const TIERING_LIMITS_DEFAULT: TieringLimits = {
  objectBytes: 32 * 2 ** 20,
  uploadIntervalMs: 15 * 60_000,
  directIntervalMs: 200,
  deleteGraceMs: 60 * 60_000,
  orphanGraceMs: 24 * 60 * 60_000,
  evictBelowBytes: 1024 * 2 ** 20,
  checkpointIntervalMs: 60_000,
};
