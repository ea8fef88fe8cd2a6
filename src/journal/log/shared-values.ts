import { checksum } from '../../storage/checksum.js';
import { BLOCK, type BlockSink, type EntryPlace } from '../keeper.js';
import { writeU32 } from './entry.js';
import { LINK_BYTES, VALUE_HEAD_BYTES, writeLink } from './value-links.js';

/** The memory for recent values. The newest value stays even if it is larger. */
const RECENT_BYTES_MAX = 32 * 2 ** 20;
/** A value is forgotten when no record has used it for this many ticks. */
const IDLE_TICKS = 20;

interface LostCommits {
  readonly commitsLost: number;
}

/** A value that several records of one lane have. It is written once to each segment that gets one of these records. */
export class SharedValue {
  readonly bytes: Buffer;
  usedAtTick = 0;
  /** A batch has counted the bytes as pending. */
  isCounted = false;
  readonly id: number;
  readonly #lane: LostCommits;
  #place: EntryPlace | null = null;
  /** The lane's count when the value was written. After a further loss, another entry may have that place. */
  #commitsLost = 0;

  constructor(bytes: Buffer, id: number, lane: LostCommits) {
    this.bytes = bytes;
    this.id = id;
    this.#lane = lane;
  }

  /** Writes the link for the batch that the entry has just got, and then the value unless the segment has it. */
  collect(sink: BlockSink): void {
    const { commitsLost } = this.#lane;
    const stored = this.#place?.segment === sink.place.segment && this.#commitsLost === commitsLost ? this.#place : null;
    const linkAt = sink.begin(BLOCK.link, LINK_BYTES);
    writeLink(sink.bytes, linkAt, stored ?? sink.place, this.id);
    if (stored !== null) return;
    const at = sink.begin(BLOCK.value, VALUE_HEAD_BYTES + this.bytes.length);
    writeU32(sink.bytes, at, this.id);
    sink.bytes.set(this.bytes, at + VALUE_HEAD_BYTES);
    this.#place = sink.place;
    this.#commitsLost = commitsLost;
  }
}

/** Recognises the values that a lane was given recently. Forgetting one only costs another copy on the disk. */
export class SharedValues {
  readonly #lane: LostCommits;
  /** The keys are checksums. The least recently used value comes first. */
  readonly #recent = new Map<number, SharedValue>();
  /** The views that were interned. One that comes again, for another partition, is neither read nor copied again. */
  readonly #views = new WeakMap<Uint8Array, SharedValue>();
  #bytes = 0;
  #lastId = 0;
  #ticks = 0;

  constructor(lane: LostCommits) {
    this.#lane = lane;
  }

  /** Finds an equal value, or copies the bytes. The same view must always have the same bytes. */
  intern(bytes: Uint8Array): SharedValue {
    const seen = this.#views.get(bytes);
    if (seen !== undefined) return seen;
    const key = checksum(bytes, 0, bytes.length);
    let value = this.#recent.get(key);
    if (value !== undefined) this.#forget(key, value);
    if (value === undefined || !value.bytes.equals(bytes)) {
      this.#lastId = (this.#lastId + 1) >>> 0;
      value = new SharedValue(Buffer.from(bytes), this.#lastId, this.#lane);
      this.#shrink(RECENT_BYTES_MAX - bytes.length);
    }
    this.#views.set(bytes, value);
    value.usedAtTick = this.#ticks;
    this.#recent.set(key, value);
    this.#bytes += bytes.length;
    return value;
  }

  onTick(): void {
    this.#ticks += 1;
    if (this.#recent.size > 0) this.#shrink(Number.POSITIVE_INFINITY);
  }

  #shrink(bytesMax: number): void {
    for (const [key, value] of this.#recent) {
      if (this.#bytes <= bytesMax && this.#ticks - value.usedAtTick < IDLE_TICKS) return;
      this.#forget(key, value);
    }
  }

  #forget(key: number, { bytes }: SharedValue): void {
    this.#recent.delete(key);
    this.#bytes -= bytes.length;
  }
}
