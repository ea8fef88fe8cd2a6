/** What `robust-ctl backup` and `robust-server restore FILE` report about a backup. */
export interface BackupReport {
  /** The version of the broker that made it. */
  readonly version: string;
  readonly clusterId: string;
  /** Everything that was acknowledged before this time is in the backup, in milliseconds since the epoch. */
  readonly takenAtMs: number;
  readonly bytes: number;
  readonly lanes: number;
  /** Objects of tiered and direct streams. */
  readonly objects: number;
  readonly warnings: readonly string[];
}

/** Called after each piece of a backup. The work waits for the result, and ends if that rejects. */
export type BackupProgress = (phase: 'copying' | 'verifying' | 'restoring', bytes: number, expectedBytes: number) => Promise<void> | void;

export interface SaveRequest {
  /** A path, the URL of a folder in an object store, or `-` for standard output. */
  readonly location: string;
  readonly overwrites: boolean;
  /** The backup as the broker sends it. */
  readonly source: AsyncIterable<Uint8Array>;
  readonly onProgress: BackupProgress;
}

export interface BackupRestoreRequest {
  /** A path, the URL of a folder in an object store, or `-` for standard input. */
  readonly location: string;
  readonly isDryRun: boolean;
}
