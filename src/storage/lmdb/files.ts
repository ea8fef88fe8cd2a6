import { close, constants, openSync, statfsSync, statSync, unlinkSync } from 'node:fs';
import { StoreError } from '../ports.js';

export function isThere(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined;
}

export function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

export function freeBytesOf(directory: string): number {
  const { bavail, bsize } = statfsSync(directory);
  return bavail * bsize;
}

export function unlinkIfThere(path: string): void {
  try {
    unlinkSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}

/** Its name is gone at once, its blocks and pages soon. Another thread frees them: for a full segment that takes tens of milliseconds. */
export function unlinkLong(path: string): void {
  let descriptor = -1;
  try {
    descriptor = openSync(path, constants.O_RDONLY);
  } catch {
    // It is not there, or no descriptor is left: then this thread frees them.
  }
  try {
    unlinkIfThere(path);
  } finally {
    if (descriptor >= 0) close(descriptor, () => {});
  }
}

/** @returns the descriptor. @throws StoreError busy if the process has none left; else Error of the system. */
export function openFile(path: string, flags: number | string): number {
  try {
    return openSync(path, flags);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    throw code === 'EMFILE' || code === 'ENFILE' ? new StoreError('busy', `cannot open ${path}: ${String(cause)}`, { cause }) : cause;
  }
}
