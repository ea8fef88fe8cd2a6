import { closeSync } from 'node:fs';
import { finishNow, type Task } from '../../base/task.js';
import { isWhole, isWholeRow } from './checked-value.js';
import { corrupt, type FileMeta, readMeta } from './file-meta.js';
import { isThere, openFile } from './files.js';
import { isEntryKey, isFooterKey, isRemovedMark, SEALED_MARK } from './keys.js';
import { PageTrees } from './page-tree.js';
import { BYTE_ORDER, type LeafNode, NUMBER_ORDER } from './tree-walk.js';

/*
  Looks at an LMDB file before it is mapped. LMDB believes what it finds on a page: one wrong bit in it, or a file that was cut short, and it
  reads behind the end of the map, which ends the process. So every page of both trees is read and checked first, and the checksums of footers
  and rows. Not read are values that have pages of their own: entries have a checksum. It costs a few microseconds a page.
*/

export type FileRole = 'segment' | 'table';

/** An LMDB file, opened for reading and never mapped. */
export class LmdbFile {
  readonly path: string;
  readonly role: FileRole;
  /** Null: it is empty, and new. */
  readonly meta: FileMeta | null;
  readonly #file: number;

  /** @throws StoreError corrupt or busy. */
  constructor(path: string, role: FileRole) {
    this.path = path;
    this.role = role;
    this.#file = openFile(path, 'r');
    try {
      this.meta = readMeta(path, this.#file, role === 'segment');
    } catch (error) {
      closeSync(this.#file);
      throw error;
    }
  }

  /** Checks and visits rows in order until `visit` returns false. @param after skips the keys up to this one. @throws StoreError corrupt. */
  walk(visit: (node: LeafNode) => boolean, after: Uint8Array | null = null): void {
    if (this.meta !== null) finishNow(this.#walkMain(new PageTrees(this.path, this.#file, this.meta), this.meta, visit, after));
  }

  /** Both trees, and that no page which is in use is in the free list: the next commit would write over it. @throws StoreError corrupt. */
  check(): void {
    finishNow(this.checkInSteps());
  }

  /** Like `check`. Nothing may write the file between the steps. */
  *checkInSteps(): Task {
    const { meta } = this;
    if (meta === null) return;
    const trees = new PageTrees(this.path, this.#file, meta);
    yield* this.#walkMain(trees, meta, () => true);
    const free: Uint8Array[] = [];
    trees.walk(meta.free, NUMBER_ORDER, (node) => {
      free.push(node.value());
      return true;
    });
    const isFree = new Uint8Array(meta.lastPage + 1);
    for (const list of free) this.#checkFree(trees, list, isFree);
  }

  /** Whether it was sealed: the mark is the last key. @throws StoreError corrupt. */
  isSealed(): boolean {
    if (this.meta === null) return false;
    const last = new PageTrees(this.path, this.#file, this.meta).lastKey(this.meta.main);
    return last !== null && Buffer.compare(last, SEALED_MARK) === 0;
  }

  close(): void {
    closeSync(this.#file);
  }

  #walkMain(trees: PageTrees, meta: FileMeta, visit: (node: LeafNode) => boolean, after: Uint8Array | null = null): Task {
    const visitChecked = (node: LeafNode): boolean => {
      this.#checkRow(node);
      return visit(node);
    };
    return trees.walkInSteps(meta.main, BYTE_ORDER, visitChecked, after);
  }

  #checkRow(node: LeafNode): void {
    const { page, keyAt, keyEnd } = node;
    if (this.role === 'segment') {
      if (isEntryKey(page, keyAt, keyEnd)) return;
      const { key } = node;
      if (isRemovedMark(key) || Buffer.compare(key, SEALED_MARK) === 0) return;
      if (!isFooterKey(key)) throw corrupt(this.path, 'has a key of an unknown kind');
    }
    const isIntact = node.hasOwnPages ? isWhole(node.key, node.value()) : isWholeRow(page, keyAt, keyEnd, node.valueLength);
    if (!isIntact) throw corrupt(this.path, `a ${this.role === 'segment' ? 'footer' : 'row'} fails its checksum`);
  }

  /** A list: count u64, then page numbers, each u64. 0 is an unused place; a negative one says how many pages the next one begins. */
  #checkFree(trees: PageTrees, list: Uint8Array, isFree: Uint8Array): void {
    const numbers = Buffer.from(list.buffer, list.byteOffset, list.length);
    if (numbers.length < 8 || numbers.length % 8 !== 0) throw corrupt(this.path, 'has a free list of an odd length');
    const count = Number(numbers.readBigInt64LE(0));
    if (count < 0 || count > numbers.length / 8 - 1) throw corrupt(this.path, 'has a free list that exceeds its page');
    let run = 1;
    for (let i = 1; i <= count; i += 1) {
      const number = Number(numbers.readBigInt64LE(i * 8));
      if (number === 0) continue;
      if (number < 0) {
        run = -number;
        continue;
      }
      if (!trees.isKnown(number) || !trees.isKnown(number + run - 1)) throw corrupt(this.path, 'lists a free page outside the file');
      for (let page = number; page < number + run; page += 1) {
        if (trees.isUsed(page) || isFree[page] === 1) throw corrupt(this.path, `has page ${page} in its free list and in use`);
        isFree[page] = 1;
      }
      run = 1;
    }
  }
}

/** Checks that LMDB may map the file. @throws StoreError corrupt. */
export function checkLmdbFile(path: string, role: FileRole): void {
  const file = new LmdbFile(path, role);
  try {
    file.check();
  } finally {
    file.close();
  }
}

/** LMDB maps what it opens, and believes it. @throws StoreError corrupt. */
export function checkIfThere(path: string, role: FileRole): void {
  if (isThere(path)) checkLmdbFile(path, role);
}

/** Costs a few small reads. @throws StoreError corrupt. */
export function isSealedFile(path: string): boolean {
  const file = new LmdbFile(path, 'segment');
  try {
    return file.isSealed();
  } finally {
    file.close();
  }
}
