/** Where one backup is kept. Methods reject with a BrokerError, an ObjectError, or an error of the system. */
export interface BackupLocation {
  read(): AsyncIterable<Uint8Array>;
  /** Whether a backup is stored here that can be read more than once. It is false for a pipe. */
  exists(): Promise<boolean>;
  /** The last bytes of the backup; null if it is shorter, or cannot be read from its end. */
  readonly readTail: (length: number) => Promise<Buffer | null>;
  create(overwrites: boolean): Promise<BackupDraft>;
  close(): void;
}

/** A backup that is being written. Nobody can take it for a whole one before `publish`. */
export interface BackupDraft {
  /** The pieces of one frame. They stay unchanged. */
  write(pieces: readonly Uint8Array[]): Promise<void>;
  /** Makes all bytes durable. @returns them as they are stored, or null if they cannot be read back. */
  finish(): Promise<AsyncIterable<Uint8Array> | null>;
  publish(): Promise<void>;
  discard(): Promise<void>;
}
