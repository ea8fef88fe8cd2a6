import type { CommitNumber, OpenBatch, Sequence, SequenceIndex } from '../ports.js';
import type { IndexParts } from './index-parts.js';
import { NO_RUN, type PendingList, type PendingRuns } from './pending-runs.js';
import { countKeptFrom, countLost, lastOf, mergeKept } from './remains.js';

/** Where an index says that the open commit adds to it. */
export interface PendingIndexes {
  readonly pending: PendingRuns;
  /** The oldest commit with index entries that is under way; infinite if there is none. */
  readonly oldestFlight: CommitNumber;
  noteAdded(index: KeyIndex): void;
  /** The row of remains.ts, if the index has one. */
  remainsOf(key: string): Uint8Array | undefined;
}

/** An index as others see it. It ends with `dropIndex`; whoever holds it then sees nothing more come. */
export class KeyIndex implements SequenceIndex, PendingList {
  readonly key: string;
  readonly parts: IndexParts;
  isDropped = false;
  head: number = NO_RUN;
  tail: number = NO_RUN;
  /** The last commit that added to the index. */
  lastCommit: CommitNumber = -1;
  readonly #owner: PendingIndexes;

  constructor(key: string, parts: IndexParts, owner: PendingIndexes) {
    this.key = key;
    this.parts = parts;
    this.#owner = owner;
  }

  get count(): number {
    return this.countFrom(0);
  }

  countFrom(from: Sequence, isExact = false): number {
    const remains = this.#remains;
    return this.parts.countFrom(from, isExact) + (remains === undefined ? 0 : countKeptFrom(remains, from));
  }

  countLost(from: Sequence, to: Sequence): number {
    const remains = this.#remains;
    return remains === undefined ? 0 : countLost(remains, from, to);
  }

  /** After a crash, a removed segment may have been the only place where the parts could have found their last sequence. */
  get last(): Sequence {
    const remains = this.#remains;
    return remains === undefined ? this.parts.last : Math.max(this.parts.last, lastOf(remains));
  }

  get isEmpty(): boolean {
    if (this.head !== NO_RUN || this.lastCommit >= this.#owner.oldestFlight) return false;
    return this.parts.firstWanted === Number.POSITIVE_INFINITY && this.#remains === undefined;
  }

  add(batch: OpenBatch, from: number, count: number): void {
    if (this.head === NO_RUN) this.#owner.noteAdded(this);
    this.#owner.pending.add(this, batch, from, count);
  }

  read(from: Sequence, into: Float64Array): number {
    const count = this.parts.read(from, into);
    const remains = this.#remains;
    return remains === undefined ? count : mergeKept(remains, from, into, count);
  }

  trim(below: Sequence): void {
    this.parts.trim(below);
  }

  get #remains(): Uint8Array | undefined {
    return this.isDropped ? undefined : this.#owner.remainsOf(this.key);
  }
}
