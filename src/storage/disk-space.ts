import { statfsSync } from 'node:fs';

export interface DiskSpace {
  /** Bytes that a process without privileges may still write. */
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** A measurement is reused for this long if at least MARGIN_BYTES stay free. Other writers cannot use up the margin in that time. */
const REUSE_MS = 100;
const MARGIN_BYTES = 4 * 2 ** 30;

/**
 * Measures the file system of a directory. statfs(2) counts blocks in units of `frsize`. `bsize` is only the preferred size of a write,
 * and 256 times larger on the bind mounts of Docker Desktop.
 */
export class DiskMeter {
  readonly #directory: string;
  /** The free bytes at the last call of `hasRoom` that measured, less the writes since then. */
  #estimatedBytes = 0;
  #estimatedAtMs = 0;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** @throws Error of the system. */
  measure(): DiskSpace {
    const { bavail, blocks, frsize } = statfsSync(this.#directory);
    return { freeBytes: bavail * frsize, totalBytes: blocks * frsize };
  }

  /** Whether a write of this size fits. Far from a full disk, most calls need no system call. @throws Error of the system. */
  hasRoom(bytes: number): boolean {
    const nowMs = performance.now();
    if (this.#estimatedBytes - bytes < MARGIN_BYTES || nowMs - this.#estimatedAtMs >= REUSE_MS) {
      this.#estimatedBytes = this.measure().freeBytes;
      this.#estimatedAtMs = nowMs;
    }
    this.#estimatedBytes -= bytes;
    return this.#estimatedBytes >= 0;
  }
}
