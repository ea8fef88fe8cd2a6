import { assert } from '../../base/assert.js';
import type { Entry } from '../../raft/messages.js';
import { isBusy, type SegmentId, type SegmentStore, StoreError, type WritableSegment } from '../../storage/ports.js';
import type { ReplicaLimits } from './limits.js';
import { segmentOf } from './operation.js';
import { type Lender, largeLendersOf } from './write-once.js';

/** On a low disk the segments are this many times smaller, because only whole segments give their space back. */
const LOW_DISK_DIVISOR = 8;
/** An active segment is not worth replacing below this share of its usual size. */
const WASTE_SHARE_MIN = 1 / 64;

/** The segments of a Raft log: which one takes the next write, and which ones keep space that the lane no longer needs. */
export class LogSegments {
  /** The number of bytes in the newest segment. */
  activeBytes = 0;
  isDiskLow = false;
  readonly #store: SegmentStore;
  readonly #limits: ReplicaLimits;
  readonly #lender: Lender | null;
  /** Oldest first. */
  readonly #all: WritableSegment[] = [];

  constructor(store: SegmentStore, limits: ReplicaLimits, lender: Lender | null) {
    this.#store = store;
    this.#limits = limits;
    this.#lender = lender;
  }

  get count(): number {
    return this.#all.length;
  }

  get oldest(): SegmentId {
    return this.#all[0].id;
  }

  /** Whether a segment before the active one keeps a large data file on the disk that the lane's store has removed. */
  get holdsRemovedFile(): boolean {
    return this.#all.slice(0, -1).some((segment) => this.#holdsRemoved(segment, this.#limits.logSegmentBytes));
  }

  /** Whether replacing all segments with an empty one would free space. */
  get hasWaste(): boolean {
    const isLarge = this.activeBytes >= this.#limits.logSegmentBytes * WASTE_SHARE_MIN;
    return this.count > 1 || isLarge || this.#holdsRemoved(this.#all.at(-1), 0);
  }

  add(segment: WritableSegment): void {
    this.#all.push(segment);
    this.activeBytes = segment.bytes;
  }

  find(id: SegmentId): WritableSegment | undefined {
    return this.#all.find((segment) => segment.id === id);
  }

  removeOldest(): void {
    assert(this.#all.length > 1, 'the active segment of a Raft log is never removed');
    this.#store.remove((this.#all.shift() as WritableSegment).id);
  }

  /** Whether the entry removes a large data file that the active segment has borrowed. That segment must end, so that it can go too. */
  removesBorrowedFile({ data }: Entry): boolean {
    const id = segmentOf('remove', data);
    return id !== null && largeLendersOf(this.#all.at(-1), this.#limits.logSegmentBytes).includes(id);
  }

  /** The segment for the next write. @param endsEarly asks for a new one although the active one has room. @throws StoreError. */
  active(endsEarly: boolean): WritableSegment {
    const last = this.#all.at(-1);
    const hasRoom = this.activeBytes < this.#limits.logSegmentBytes / (this.isDiskLow ? LOW_DISK_DIVISOR : 1);
    if (last !== undefined && hasRoom && !endsEarly) return last;
    try {
      const segment = this.#store.create((last?.id ?? 0) + 1);
      this.#all.push(segment);
      this.activeBytes = 0;
      return segment;
    } catch (error) {
      // A small write may still fit into the last segment.
      if (last !== undefined && error instanceof StoreError && (isBusy(error) || error.fault === 'disk-full')) return last;
      throw error;
    }
  }

  #holdsRemoved(segment: WritableSegment | undefined, bytesMin: number): boolean {
    return largeLendersOf(segment, bytesMin).some((id) => this.#lender?.has(id) === false);
  }
}
