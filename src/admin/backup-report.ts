import type { KeyTrial, NeededKey } from '../base/key-trial.js';
import type { Contact } from './restore-report.js';

/** The warning in the header of a backup that lacks the messages of other nodes. */
export const ONE_NODE_ONLY = 'The nodes of the cluster are separate brokers, so the backup has the messages of one node only.';

/** What `robust-ctl backup` and `robust-server restore FILE` report about a backup. */
export interface BackupReport {
  readonly id: string;
  /** The name of the backup that it builds on; null for a full backup. */
  readonly base: string | null;
  /** The version of the broker that made it. */
  readonly version: string;
  readonly clusterId: string;
  /** Everything that was acknowledged before this time is in the backup, in milliseconds since the epoch. */
  readonly takenAtMs: number;
  readonly bytes: number;
  readonly lanes: number;
  /** Objects of tiered and direct streams. */
  readonly objects: number;
  /** How often it went on after an interruption. */
  readonly resumes: number;
  readonly warnings: readonly string[];
}

export interface SavedBackupReport extends BackupReport {
  /** The keys that the secrets in the backup need. Null if a newer version wrote them, so that they cannot be listed. */
  readonly encryptionKeys: readonly NeededKey[] | null;
  /** Why the chain could not be followed back to its full backup. Null if it could. */
  readonly chainGap: string | null;
}

/** `bytes` is the size of all links. */
export interface BackupRestoreReport extends BackupReport {
  /** The backups that were read, oldest first. */
  readonly links: readonly string[];
  readonly encryptionKeys: readonly KeyTrial[];
  readonly contacts: readonly Contact[];
}

/** Called after each piece of a backup. The work waits for the result, and ends if that rejects. */
export type BackupProgress = (phase: 'copying' | 'verifying' | 'restoring', bytes: number, expectedBytes: number) => Promise<void> | void;

export interface SaveRequest {
  /** A path, the URL of a folder in an object store, or `-` for standard output. */
  readonly location: string;
  readonly overwrites: boolean;
  /** The location of the backup to build on; null for a full backup. */
  readonly base: string | null;
  /** The operator keeps earlier links of the chain where this command cannot read them. */
  readonly hasBasesElsewhere: boolean;
  /** How long to try to go on after each interruption. */
  readonly retryForMs: number;
  /** Sends an order of runtime/operations/backup/backup-order.ts to the broker, and yields the bytes of its response. */
  readonly connect: (order: object) => AsyncIterable<Uint8Array>;
  /** Waits before the next attempt. The backup ends if it rejects. */
  readonly onInterrupted: (why: string, waitMs: number) => Promise<void>;
  readonly onProgress: BackupProgress;
}

export interface BackupRestoreRequest {
  /** A path, the URL of a folder in an object store, or `-` for standard input. */
  readonly location: string;
  /** Earlier links that are not where their increments expect them. */
  readonly bases: readonly string[];
  readonly isDryRun: boolean;
  /** The path of a copy of the original's encryption key. */
  readonly keyFile: string | null;
}
