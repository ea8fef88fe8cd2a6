import { readSync } from 'node:fs';
import { finishNow, type Task } from '../../base/task.js';
import { corrupt, type FileMeta, type TreeRoot } from './file-meta.js';
import { type KeyOrder, type LeafNode, TreeWalk } from './tree-walk.js';

/*
  A B-tree of an LMDB file, read page by page with read(2) and checked before it is believed: no page number leads out of the file, no node out
  of its page, no key out of its order. What LMDB itself would do with such a page is read somewhere else, and end the process.

    page   0 number u64 | 8 transaction u64 | 16 pad u16 | 18 flags u16 | 20 lower u16 | 22 upper u16 | 24 place of each node u16* | nodes
           places, lower and upper count from byte 24
    node   0 low u16 | 2 high u16 | 4 flags u16 | 6 key length u16 | 8 key | value
           branch: low, high and flags are the number of the child. Leaf: low and high are the length of the value
           leaf with flag 1: instead of the value  first page u64 | transaction u64 | pages u64;  the value begins 24 bytes into the first
*/

const HEADER_BYTES = 24;
const NODE_BYTES = 8;
const OVERFLOW_BYTES = 24;
const PAGE_FLAG_BRANCH = 0x01;
const PAGE_FLAG_LEAF = 0x02;
const PAGE_FLAG_OVERFLOW = 0x04;
const NODE_FLAG_OVERFLOW = 0x01;
/** A walk in steps pauses at the end of a leaf page once it has seen this many pages. */
const STEP_PAGES = 64;

/** Walks over trees of one file, and knows afterwards which pages they have. */
export class PageTrees {
  readonly #path: string;
  readonly #file: number;
  readonly #meta: FileMeta;
  /** A byte for each page: 1 if a tree has it. */
  readonly #used: Uint8Array;
  readonly #levels: Buffer[] = [];
  readonly #overflowHead = Buffer.alloc(HEADER_BYTES);
  #stepPages = 0;

  constructor(path: string, file: number, meta: FileMeta) {
    this.#path = path;
    this.#file = file;
    this.#meta = meta;
    this.#used = new Uint8Array(meta.lastPage + 1);
  }

  /** All nodes in order of their keys, or those after a key, until `visit` returns false. @throws StoreError corrupt. */
  walk(root: TreeRoot, order: KeyOrder, visit: (node: LeafNode) => boolean, after: Uint8Array | null = null): void {
    finishNow(this.walkInSteps(root, order, visit, after));
  }

  /** Like `walk`. Nothing may write the file between the steps. */
  *walkInSteps(root: TreeRoot, order: KeyOrder, visit: (node: LeafNode) => boolean, after: Uint8Array | null = null): Task {
    if (root.depth === 0) return;
    const walk = new TreeWalk((page, length) => this.readOverflow(page, length), order, visit, after);
    if ((yield* this.#descend(root.page, root.depth, walk)) && after === null && walk.entries !== root.entries)
      throw corrupt(this.#path, `has ${walk.entries} entries of ${root.entries}`);
  }

  /** Null if the tree is empty. @throws StoreError corrupt. */
  lastKey(root: TreeRoot): Uint8Array | null {
    let number = root.page;
    for (let depth = root.depth; depth > 0; depth -= 1) {
      const page = this.#read(number, depth);
      const count = this.#checkHead(page, number, depth === 1 ? PAGE_FLAG_LEAF : PAGE_FLAG_BRANCH);
      const at = this.#nodeAt(page, number, count - 1);
      const keyEnd = keyEndOf(page, at);
      if (keyEnd > page.length) throw this.#bad(number, 'a key extends beyond the page');
      if (depth === 1) return new Uint8Array(page.subarray(at + NODE_BYTES, keyEnd));
      number = childOf(page, at);
    }
    return null;
  }

  isUsed(page: number): boolean {
    return this.#used[page] === 1;
  }

  /** It may be in a free list. */
  isKnown(page: number): boolean {
    return page >= 2 && page <= this.#meta.lastPage;
  }

  /** It may be in a tree. */
  #isInside(page: number): boolean {
    return this.isKnown(page) && page < this.#meta.filePages;
  }

  /** A value that has pages of its own. @throws StoreError corrupt. */
  readOverflow(page: number, length: number): Uint8Array {
    const bytes = Buffer.alloc(length);
    const at = page * this.#meta.pageBytes + HEADER_BYTES;
    if (readSync(this.#file, bytes, 0, length, at) !== length) throw corrupt(this.#path, `ends within page ${page}`);
    return bytes;
  }

  /** @returns false if the visitor ended it. */
  *#descend(number: number, depth: number, walk: TreeWalk): Task<boolean> {
    const page = this.#read(number, depth);
    const count = this.#checkHead(page, number, depth === 1 ? PAGE_FLAG_LEAF : PAGE_FLAG_BRANCH);
    if (depth === 1) return this.#leafPage(page, number, count, walk);
    for (let i = 0; i < count; i += 1) {
      const at = this.#nodeAt(page, number, i);
      const keyEnd = keyEndOf(page, at);
      if (keyEnd > page.length) throw this.#bad(number, 'a key extends beyond the page');
      if (i > 0 && !walk.enter(page, at + NODE_BYTES, keyEnd)) throw this.#bad(number, 'keys are out of order');
      // All keys of a child are below the key of the next one.
      const next = i + 1 < count ? this.#nodeAt(page, number, i + 1) : -1;
      if (next >= 0 && walk.skips(page, next + NODE_BYTES, Math.min(page.length, keyEndOf(page, next)))) continue;
      if (!(yield* this.#descend(childOf(page, at), depth - 1, walk))) return false;
      if (this.#stepPages < STEP_PAGES) continue;
      this.#stepPages = 0;
      yield;
    }
    return true;
  }

  #leafPage(page: Buffer, number: number, count: number, walk: TreeWalk): boolean {
    for (let i = 0; i < count; i += 1) if (!this.#leafNode(page, number, this.#nodeAt(page, number, i), walk)) return false;
    walk.leave();
    return true;
  }

  #leafNode(page: Buffer, number: number, at: number, walk: TreeWalk): boolean {
    const flags = wordAt(page, at + 4);
    const length = wordAt(page, at) + wordAt(page, at + 2) * 2 ** 16;
    const keyEnd = keyEndOf(page, at);
    if (flags !== 0 && flags !== NODE_FLAG_OVERFLOW) throw this.#bad(number, 'a node is of an unknown kind');
    if (keyEnd + (flags === 0 ? length : OVERFLOW_BYTES) > page.length) throw this.#bad(number, 'a node extends beyond the page');
    let overflow = 0;
    if (flags !== 0) {
      overflow = this.#pageNumber(page, keyEnd);
      const pages = this.#pageNumber(page, keyEnd + 16);
      if (pages < Math.floor((HEADER_BYTES - 1 + length) / page.length) + 1) throw this.#bad(number, 'a value has too few pages');
      if (!this.#isInside(overflow) || !this.#isInside(overflow + pages - 1)) throw this.#bad(number, 'a value extends beyond the file');
      this.#checkOverflow(page, keyEnd, overflow);
      for (let i = 0; i < pages; i += 1) this.#use(overflow + i);
    }
    if (!walk.take(page, at + NODE_BYTES, keyEnd)) throw this.#bad(number, 'keys are out of order');
    return walk.skips(page, at + NODE_BYTES, keyEnd) || walk.visit(length, overflow);
  }

  #read(number: number, depth: number): Buffer {
    if (!this.#isInside(number)) throw this.#bad(number, 'beyond the end of the file');
    this.#use(number);
    let page = this.#levels[depth];
    if (page === undefined) {
      page = Buffer.alloc(this.#meta.pageBytes);
      this.#levels[depth] = page;
    }
    if (readSync(this.#file, page, 0, page.length, number * page.length) !== page.length) throw this.#bad(number, 'truncated');
    return page;
  }

  /** @returns how many nodes it has. */
  #checkHead(page: Buffer, number: number, kind: number): number {
    const lower = page.readUInt16LE(20);
    const upper = page.readUInt16LE(22);
    this.#checkIdentity(page, number, kind);
    if (lower === 0 || lower % 2 !== 0 || lower > upper || upper + HEADER_BYTES > page.length) throw this.#bad(number, 'invalid bounds');
    return lower / 2;
  }

  /** A page that seems to be of a later transaction would be written in place, where the map is read-only. */
  #checkIdentity(head: Buffer, number: number, kind: number): void {
    if (this.#pageNumber(head, 0) !== number || head.readUInt16LE(18) !== kind) throw this.#bad(number, 'unexpected page number or type');
    if (head.readBigUInt64LE(8) > this.#meta.transaction) throw this.#bad(number, 'belongs to a transaction that was never committed');
  }

  #checkOverflow(page: Buffer, at: number, number: number): void {
    const head = this.#overflowHead;
    if (readSync(this.#file, head, 0, HEADER_BYTES, number * page.length) !== HEADER_BYTES) throw this.#bad(number, 'truncated');
    this.#checkIdentity(head, number, PAGE_FLAG_OVERFLOW);
    // The node repeats number, transaction and length of what it points to.
    if (head.compare(page, at, at + 16, 0, 16) !== 0 || head.readUInt32LE(20) !== page.readUInt32LE(at + 16))
      throw this.#bad(number, 'unexpected overflow page');
  }

  #nodeAt(page: Buffer, number: number, i: number): number {
    const at = wordAt(page, HEADER_BYTES + i * 2) + HEADER_BYTES;
    if (at < wordAt(page, 22) + HEADER_BYTES || at + NODE_BYTES > page.length) throw this.#bad(number, 'a node is out of place');
    return at;
  }

  #use(number: number): void {
    if (this.#used[number] === 1) throw this.#bad(number, 'referenced twice');
    this.#used[number] = 1;
    this.#stepPages += 1;
  }

  /** Beyond 2^48 it is no page of ours, whatever the rest says. */
  #pageNumber(page: Buffer, at: number): number {
    return page.readUInt16LE(at + 6) === 0 ? page.readUIntLE(at, 6) : Number.MAX_SAFE_INTEGER;
  }

  #bad(number: number, what: string): Error {
    return corrupt(this.#path, `page ${number}: ${what}`);
  }
}

/** Unlike `readUInt16LE`, it checks no bounds. The caller has checked them. */
function wordAt(page: Buffer, at: number): number {
  return page[at] | (page[at + 1] << 8);
}

function keyEndOf(page: Buffer, nodeAt: number): number {
  return nodeAt + NODE_BYTES + wordAt(page, nodeAt + 6);
}

function childOf(page: Buffer, at: number): number {
  return page.readUInt32LE(at) + page.readUInt16LE(at + 4) * 2 ** 32;
}
