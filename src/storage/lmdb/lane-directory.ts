import { closeSync, constants, fsyncSync, openSync } from 'node:fs';
import { makeDurableDirectory } from '../../base/durable-file.js';

/**
 * Keeps the names in a lane's directory durable. The store flushes changed names before it starts any write, so nothing is acknowledged
 * while it depends on a file that a power cut could remove. The directory stays open, because clients may use up all descriptors.
 */
export class LaneDirectory {
  #descriptor: number;
  /** True at first: the store creates files when it opens, and a killed process may have left names that were not flushed. */
  #hasChanges = true;

  /** Creates the directory if it is missing. @throws Error of the system. */
  constructor(path: string) {
    makeDurableDirectory(path);
    this.#descriptor = openSync(path, constants.O_RDONLY | constants.O_DIRECTORY);
  }

  /** A file was created, renamed or removed. */
  noteChange(): void {
    this.#hasChanges = true;
  }

  /** Makes no system call unless a change was noted. @throws Error of the system; the next call tries again. */
  flush(): void {
    if (!this.#hasChanges) return;
    fsyncSync(this.#descriptor);
    this.#hasChanges = false;
  }

  close(): void {
    closeSync(this.#descriptor);
    this.#descriptor = -1;
    this.#hasChanges = false;
  }
}
