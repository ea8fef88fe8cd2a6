import type { SegmentId } from '../../storage/ports.js';
import { BLOCK } from '../keeper.js';
import type { GroupId } from '../ports.js';
import { checkEntry, forEachBlock, readU32 } from './entry.js';
import { rewriteEntry, type Sieve } from './rewritten-entry.js';
import type { Segments } from './segments.js';
import { nameOfValue } from './value-links.js';

/** The thread does other work after this much of a segment. */
const PORTION_BYTES = 256 * 1024;
const PORTION_ENTRIES = 256;

export interface SurveyTools {
  readonly segments: Segments;
  /** It is awaited between portions. */
  readonly pause: () => Promise<void>;
}

export interface Survey {
  /** The bytes of all entries, and the bytes that a rewrite would keep of them. */
  readonly bytes: number;
  readonly keptBytes: number;
  /** The names of the shared values that the kept records link to. */
  readonly linked: ReadonlySet<string>;
}

/** Reads the entries of a sealed segment in portions, and checks them. */
export class PortionReader {
  readonly #segments: Segments;
  readonly #id: SegmentId;
  #group: GroupId = 0;
  #index = 0;
  readonly #share: number;

  /** @param share makes the portions smaller. */
  constructor(segments: Segments, id: SegmentId, share = 1) {
    this.#share = share;
    this.#segments = segments;
    this.#id = id;
  }

  /** @param take returns false to leave the entry for the next portion. @throws StoreError busy. */
  next(take: (group: GroupId, index: number, entry: Uint8Array) => boolean): 'more' | 'end' | 'damaged' {
    let bytes = 0;
    let seen = 0;
    let isIntact = true;
    const visit = (group: GroupId, index: number, entry: Uint8Array): boolean => {
      seen += 1;
      bytes += entry.length;
      isIntact = checkEntry(entry, group, index) === null;
      if (!isIntact || !take(group, index, entry)) return false;
      this.#group = group;
      this.#index = index + 1;
      return seen < PORTION_ENTRIES * this.#share && bytes < PORTION_BYTES * this.#share;
    };
    const scan = (): boolean => {
      this.#segments.reader(this.#id).scan(visit, this.#group, this.#index);
      return isIntact;
    };
    if (!this.#segments.guarded(this.#id, this.#group, scan, false)) return 'damaged';
    return seen === 0 ? 'end' : 'more';
  }
}

/** Finds out what a rewrite would keep, without writing. @returns null if the segment is damaged. @throws StoreError busy. */
export async function surveySegment({ segments, pause }: SurveyTools, id: SegmentId, sieve: Sieve): Promise<Survey | null> {
  const reader = new PortionReader(segments, id);
  const linked = new Set<string>();
  const valueBytes = new Map<string, number>();
  const values = { onLink: (name: string) => linked.add(name), keeps: () => false };
  let bytes = 0;
  let keptBytes = 0;
  const take = (group: GroupId, index: number, entry: Uint8Array): boolean => {
    bytes += entry.length;
    keptBytes += rewriteEntry(entry, group, index, sieve, values)?.length ?? 0;
    forEachBlock(entry, (kind, from, to) => {
      if (kind === BLOCK.value) valueBytes.set(nameOfValue({ group, index, id: readU32(entry, from) }), to - from);
    });
    return true;
  };
  for (let status = reader.next(take); status !== 'end'; status = reader.next(take)) {
    if (status === 'damaged') return null;
    await pause();
  }
  for (const name of linked) keptBytes += valueBytes.get(name) ?? 0;
  return { bytes, keptBytes, linked };
}
