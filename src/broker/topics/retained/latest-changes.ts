import type { BufferPool } from '../../../base/buffer-pool.js';
import { ChangeBatchWriter, type ChangeView } from './change-batch.js';

const SLOTS_FIRST = 64;
/** A client can choose topics with the same hash. After this number of probes a change is added without looking for its predecessor. */
const PROBES_MAX = 16;
const NONE = -1;

/**
 * A batch that leaves out the changes which later ones replace. The limits of the store may refuse a longer message and accept a shorter
 * one, so a change replaces only those of its topic that are at least as long. All changes must have frames.
 */
export class LatestChanges {
  readonly writer: ChangeBatchWriter;
  /** The size of the changes that are not replaced. */
  liveBytes = 0;
  /** These lists have an entry for each change of the writer. */
  readonly #positions: number[] = [];
  readonly #hashes: number[] = [];
  /** The preceding change of the same topic that is not replaced. */
  readonly #earlier: number[] = [];
  readonly #isReplaced: boolean[] = [];
  /** A hash table with the last change of each topic. */
  #slots: Int32Array = new Int32Array(SLOTS_FIRST).fill(NONE);

  constructor(pool: BufferPool | null = null) {
    this.writer = new ChangeBatchWriter(pool);
  }

  /** @param hash of the routing name. */
  add(change: ChangeView, partition: number, hash: number): void {
    const { writer } = this;
    const positions = this.#positions;
    const slot = this.#slotOf(change, hash);
    let earlier = slot === NONE ? NONE : this.#slots[slot];
    if (earlier !== NONE && writer.frameLengthAt(positions[earlier]) === change.length) {
      writer.replace(positions[earlier], change);
      return;
    }
    for (; earlier !== NONE && writer.frameLengthAt(positions[earlier]) >= change.length; earlier = this.#earlier[earlier]) {
      this.#isReplaced[earlier] = true;
      this.liveBytes -= writer.endOf(positions[earlier]) - positions[earlier];
    }
    const position = writer.length;
    if (slot !== NONE) this.#slots[slot] = positions.length;
    positions.push(position);
    this.#hashes.push(hash);
    this.#earlier.push(earlier);
    this.#isReplaced.push(false);
    writer.add(change, partition);
    this.liveBytes += writer.length - position;
    if (2 * positions.length > this.#slots.length) this.#grow();
  }

  /** Returns the batch without the replaced changes. */
  finish(): Uint8Array {
    const { bytes } = this.writer;
    if (this.liveBytes === bytes.length) return bytes;
    const live = Buffer.allocUnsafe(this.liveBytes);
    let end = 0;
    for (const [index, position] of this.#positions.entries()) {
      if (this.#isReplaced[index]) continue;
      const change = bytes.subarray(position, this.writer.endOf(position));
      live.set(change, end);
      end += change.length;
    }
    return live;
  }

  /** Finds the slot that has the topic, or else a free one. */
  #slotOf(change: ChangeView, hash: number): number {
    const slots = this.#slots;
    for (let probe = 0; probe < PROBES_MAX; probe += 1) {
      const slot = (homeOf(hash) + probe) & (slots.length - 1);
      const index = slots[slot];
      if (index === NONE || (this.#hashes[index] === hash && this.writer.hasTopicAt(this.#positions[index], change))) return slot;
    }
    return NONE;
  }

  /**
   * A slot must never point at a change that a later one of its topic follows, because `add` would overwrite it in the wrong place. That
   * later change may have had no slot, so all changes are entered in order, and each takes the slot of its hash.
   */
  #grow(): void {
    const hashes = this.#hashes;
    const slots = new Int32Array(4 * this.#slots.length).fill(NONE);
    for (let index = 0; index < hashes.length; index += 1) {
      const hash = hashes[index];
      for (let probe = 0; probe < PROBES_MAX; probe += 1) {
        const slot = (homeOf(hash) + probe) & (slots.length - 1);
        if (slots[slot] !== NONE && hashes[slots[slot]] !== hash) continue;
        slots[slot] = index;
        break;
      }
    }
    this.#slots = slots;
  }
}

/** The low bits of the hash have chosen the partition, so they are the same in a whole batch. */
function homeOf(hash: number): number {
  return hash >>> 12;
}
