import { closeSync, constants, fchmodSync, fstatSync, fsyncSync, mkdirSync, openSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { systemCodeOf } from './errors.js';

/*
  Files and directories that survive a power cut. A new or changed name is durable only after its directory was flushed (fsync(2)).
  ext4 and XFS often keep the name without that flush; btrfs does not. All functions throw the errors of the system.
*/

/** The parent of a directory may be unreadable, or on a file system that cannot be flushed, such as the root of a container. */
const CANNOT_FLUSH = new Set(['EACCES', 'EPERM', 'EINVAL', 'EROFS']);

/** Flushes the content of a file, or the names in a directory. */
export function flushPath(path: string): void {
  const descriptor = openSync(path, constants.O_RDONLY);
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Creates a directory and its missing parents, by default for their owner alone. An existing one is flushed too: the process that created
 * it may have been killed.
 */
export function makeDurableDirectory(path: string, mode = 0o700): void {
  const target = resolve(path);
  const topmost = mkdirSync(target, { recursive: true, mode }) ?? target;
  for (let directory = target; directory.length >= topmost.length && directory !== dirname(directory); directory = dirname(directory)) {
    try {
      flushPath(dirname(directory));
    } catch (error) {
      if (!CANNOT_FLUSH.has(systemCodeOf(error))) throw error;
    }
  }
}

/** Renames a file within its directory. */
export function renameDurably(from: string, to: string): void {
  renameSync(from, to);
  // Windows cannot flush a directory. Only robust-ctl runs there.
  if (process.platform !== 'win32') flushPath(dirname(to));
}

/** Opens a file for writing that only its owner may read, whatever mode it had before. A pipe or device keeps its mode. */
export function openPrivateFile(path: string): number {
  const descriptor = openSync(path, 'w', 0o600);
  try {
    if (fstatSync(descriptor).isFile()) fchmodSync(descriptor, 0o600);
    return descriptor;
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}

/** Writes a file that only its owner may read. After a power cut the path has either the old content or all of the new. */
export function writeDurableFile(path: string, text: string): void {
  const temporary = `${path}.new`;
  const descriptor = openPrivateFile(temporary);
  try {
    writeFileSync(descriptor, text);
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
  renameDurably(temporary, path);
}
