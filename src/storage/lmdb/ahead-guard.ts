import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { StoreError } from '../ports.js';
import { HALF_BYTES, readFrames } from '../wal/read-frames.js';
import { corrupt } from './file-meta.js';
import { isThere, sizeOf, unlinkIfThere } from './files.js';
import type { LaneDirectory } from './lane-directory.js';
import { AHEAD_FILE, AHEAD_MARKER_FILE } from './names.js';

/**
 * Makes a lost write-ahead log detectable. A missing log looks like an orderly stop, and a short one like a crash while it was created.
 * So an empty marker file exists from before the log's first append until all of its entries are in their segments.
 */
export class AheadGuard {
  readonly #markerPath: string;
  readonly #directory: LaneDirectory;

  constructor(path: string, directory: LaneDirectory) {
    this.#markerPath = join(path, AHEAD_MARKER_FILE);
    this.#directory = directory;
  }

  /** The log is completely on the disk. Its name must be durable before the marker's is. */
  onUsable(): void {
    try {
      this.#flushNames();
      writeFileSync(this.#markerPath, '');
      this.#flushNames();
    } catch {
      // Without space or a descriptor for the marker, the log is unguarded until the store is opened again.
    }
  }

  /** The log is no longer needed. @returns false if it must stay, because the marker may still exist. */
  release(): boolean {
    try {
      unlinkIfThere(this.#markerPath);
      this.#flushNames();
      return true;
    } catch {
      return false;
    }
  }

  #flushNames(): void {
    this.#directory.noteChange();
    this.#directory.flush();
  }
}

/** Refuses a write-ahead log that has lost writes. It changes no file, so every start finds the same damage. @throws StoreError. */
export function checkAhead(directory: string): void {
  const path = join(directory, AHEAD_FILE);
  const isExpected = isThere(join(directory, AHEAD_MARKER_FILE));
  if (sizeOf(path) < 2 * HALF_BYTES) {
    if (isExpected) throw corrupt(path, 'is missing or truncated');
    return;
  }
  const { salt, isDamaged } = readFrames(readLog(path));
  if (isDamaged || (isExpected && salt === 0)) throw corrupt(path, 'has lost frames');
}

function readLog(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (cause) {
    throw new StoreError('io-error', `cannot read ${path}: ${String(cause)}`, { cause });
  }
}
