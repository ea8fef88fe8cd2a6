import { assert } from '../../../base/assert.js';
import type { SpaceId, Transport } from '../../../transport/ports.js';

const SLAB_BYTES = 1024 * 1024;
/** Slabs kept for reuse. What a burst needed beyond them goes back to the system. */
const SPARE_SLABS_MAX = 16;

/** Memory that the transport's commands can point into. */
export class StagingSlab {
  readonly bytes: Uint8Array;
  readonly space: SpaceId;
  filled = 0;
  /** Runs in it that are not done with. */
  users = 0;

  constructor(bytes: Uint8Array, space: SpaceId) {
    this.bytes = bytes;
    this.space = space;
  }
}

export const NO_SLAB: StagingSlab = new StagingSlab(new Uint8Array(0), -1);

/**
 * Frames that wait for their commit: copied out of the arena once, delivered and acknowledged from here. A slab is used again when the last of
 * its runs is done with and the transport has executed the commands that point into it: not before the next turn.
 */
export class Staging {
  /** Where the frames of the last `take` begin in its slab. */
  offset = 0;
  readonly #transport: Transport;
  readonly #spare: StagingSlab[] = [];
  /** Done with in this turn. */
  readonly #cooling: StagingSlab[] = [];
  #current: StagingSlab | null = null;
  /** Runs of direct streams may wait for seconds. Among the others, a few of them would keep every slab of that time. */
  #currentForDirect: StagingSlab | null = null;
  /** Every slab that the transport knows. */
  readonly #slabs: Map<SpaceId, StagingSlab> = new Map();
  /** Bytes of all slabs in use. */
  #bytes = 0;
  /** The memory and the end of the frames that `expect` has announced. */
  #source: Uint8Array | null = null;
  #sourceEnd = 0;
  /** The copy of those frames from `sourceStart` on, and the distance from a position in the source to that in the copy. */
  #copy: StagingSlab | null = null;
  #sourceStart = 0;
  #shift = 0;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  get bytesInUse(): number {
    return this.#bytes;
  }

  /** Null: the space is not of this staging. */
  bytesOf(space: SpaceId): Uint8Array | null {
    return this.#slabs.get(space)?.bytes ?? null;
  }

  /** Announces that the runs up to `end` will be taken, so that the first of them copies all. The bytes must stay until `endExpected`. */
  expect(bytes: Uint8Array, end: number): void {
    if (bytes === this.#source && end === this.#sourceEnd) return;
    this.endExpected();
    this.#source = bytes;
    this.#sourceEnd = end;
  }

  endExpected(): void {
    if (this.#copy !== null) this.release(this.#copy);
    this.#copy = null;
    this.#source = null;
  }

  /** Copies frames. They begin at `this.offset` of the slab that is returned; `release` it once. */
  take(bytes: Uint8Array, offset: number, length: number, isDirect = false): StagingSlab {
    if (!isDirect && bytes === this.#current?.bytes) return this.#share(this.#current, offset);
    if (isDirect || bytes !== this.#source || offset + length > this.#sourceEnd) return this.#copyIn(bytes, offset, length, isDirect);
    if (this.#copy === null) {
      this.#copy = this.#copyIn(bytes, offset, this.#sourceEnd - offset, false);
      this.#sourceStart = offset;
      this.#shift = this.offset - offset;
    }
    if (offset < this.#sourceStart) return this.#copyIn(bytes, offset, length, false);
    return this.#share(this.#copy, offset + this.#shift);
  }

  /** Takes frames that are staged already. */
  #share(slab: StagingSlab, offset: number): StagingSlab {
    slab.users += 1;
    this.offset = offset;
    return slab;
  }

  #copyIn(bytes: Uint8Array, offset: number, length: number, isDirect: boolean): StagingSlab {
    const slab = this.reserve(length, isDirect);
    slab.bytes.set(bytes.subarray(offset, offset + length), this.offset);
    return slab;
  }

  /** Like `take`, for frames that the caller writes itself. */
  reserve(length: number, isDirect = false): StagingSlab {
    let slab = isDirect ? this.#currentForDirect : this.#current;
    if (slab === null || slab.filled + length > slab.bytes.length) {
      if (slab?.users === 0) this.#cooling.push(slab);
      slab = this.#open(length);
      if (isDirect) this.#currentForDirect = slab;
      else this.#current = slab;
    }
    this.offset = slab.filled;
    slab.filled += length;
    slab.users += 1;
    return slab;
  }

  release(slab: StagingSlab): void {
    slab.users -= 1;
    assert(slab.users >= 0, 'a run is released once');
    if (slab.users === 0 && slab !== this.#current && slab !== this.#currentForDirect) this.#cooling.push(slab);
  }

  /** The commands of the turn before have been executed. */
  beginTurn(): void {
    if (this.#current?.users === 0) this.#current.filled = 0;
    if (this.#currentForDirect?.users === 0) this.#currentForDirect.filled = 0;
    for (let slab = this.#cooling.pop(); slab !== undefined; slab = this.#cooling.pop()) {
      this.#bytes -= slab.bytes.length;
      slab.filled = 0;
      if (slab.bytes.length === SLAB_BYTES && this.#spare.length < SPARE_SLABS_MAX) this.#spare.push(slab);
      else {
        this.#slabs.delete(slab.space);
        this.#transport.unregisterSpace(slab.space);
      }
    }
  }

  #open(length: number): StagingSlab {
    const spare = length <= SLAB_BYTES ? this.#spare.pop() : undefined;
    let slab = spare;
    if (slab === undefined) {
      const bytes = new Uint8Array(Math.max(SLAB_BYTES, length));
      slab = new StagingSlab(bytes, this.#transport.registerSpace(bytes));
      this.#slabs.set(slab.space, slab);
    }
    this.#bytes += slab.bytes.length;
    return slab;
  }
}
