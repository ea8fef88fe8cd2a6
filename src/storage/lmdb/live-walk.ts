import { closeSync, readSync } from 'node:fs';
import { StoreError } from '../ports.js';
import { type FileRole, LmdbFile } from './file-check.js';
import { PAGE_BYTES_MAX } from './file-meta.js';
import { openFile } from './files.js';

/** Bounds the time for which one step holds the thread. */
const STEP_BYTES = 128 * 1024;
/** A row counts as at least this size, so that a step of small rows is short too. */
const ROW_BYTES_MIN = 256;

export type Row = readonly [key: Uint8Array, value: Uint8Array];

/*
  Walks over an LMDB file in short steps while other threads commit to it. The file is not mapped, because a damaged page in a map can end
  the process. Each step starts again at the current root. LMDB overwrites no page of the latest commit, so a step is valid if the meta
  pages are the same before and after it. An error in any other step is ignored, and the step is repeated.
*/
export class LiveWalk {
  isDone = false;
  /** The cost of the last step, in bytes. */
  stepBytes = 0;
  readonly #path: string;
  readonly #role: FileRole;
  readonly #before = Buffer.alloc(2 * PAGE_BYTES_MAX);
  readonly #after = Buffer.alloc(2 * PAGE_BYTES_MAX);
  #lastKey: Uint8Array | null = null;

  constructor(path: string, role: FileRole) {
    this.#path = path;
    this.#role = role;
  }

  /** @returns the next rows; none if a commit interfered. @throws StoreError, or Error of the system. */
  step(): readonly Row[] {
    const rows: Row[] = [];
    this.stepBytes = ROW_BYTES_MIN;
    this.#readHead(this.#before);
    try {
      this.#readRows(rows);
    } catch (error) {
      if (error instanceof StoreError && this.#hasChanged()) return [];
      throw error;
    }
    // The rows of a table have passed their checksums already. Keeping them lets the walk advance in a table that changes all the time.
    if (this.#role === 'segment' && this.#hasChanged()) return [];
    this.isDone = this.stepBytes < STEP_BYTES;
    this.#lastKey = rows.at(-1)?.[0] ?? this.#lastKey;
    return rows;
  }

  #readRows(rows: Row[]): void {
    const file = new LmdbFile(this.#path, this.#role);
    try {
      file.walk((node) => {
        rows.push([new Uint8Array(node.key), node.value()]);
        this.stepBytes += Math.max(ROW_BYTES_MIN, node.valueLength);
        return this.stepBytes < STEP_BYTES;
      }, this.#lastKey);
    } finally {
      file.close();
    }
  }

  #hasChanged(): boolean {
    this.#readHead(this.#after);
    return !this.#before.equals(this.#after);
  }

  /** Reads enough to have both meta pages at any page size. */
  #readHead(target: Buffer): void {
    const descriptor = openFile(this.#path, 'r');
    try {
      target.fill(0, readSync(descriptor, target, 0, target.length, 0));
    } finally {
      closeSync(descriptor);
    }
  }
}
