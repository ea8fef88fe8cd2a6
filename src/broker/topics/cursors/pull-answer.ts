import type { Sequence } from '../../../journal/ports.js';
import { FrameSink } from '../../../wire/frame/frame-sink.js';
import type { LargeRecord, Pulled } from './requests.js';

type PulledGroup = Pulled['groups'][number];

const FRAMES_FIRST = 1024;
/** Frames and their sequences on the way to a session. One serves all questions of a shard: it is empty between them. */
export class PullAnswer {
  groups: PulledGroup[] = [];
  large: LargeRecord[] = [];
  /** For each frame two numbers: its sequence, and when it was published. */
  #places: Float64Array = new Float64Array(FRAMES_FIRST * 2);
  #own: number[] = [];
  #count = 0;
  /** Records that expired before the session came for them. */
  expired = 0;
  /** Records that left the log before the session came for them. */
  losses: NonNullable<Pulled['losses']>[number][] = [];
  readonly frames: FrameSink = new FrameSink();

  get count(): number {
    return this.#count;
  }

  /** The frame of this record has been added to `frames`. */
  added(sequence: Sequence, order: number, isOwn: boolean): void {
    const at = this.#count * 2;
    if (at === this.#places.length) {
      const grown = new Float64Array(at * 2);
      grown.set(this.#places);
      this.#places = grown;
    }
    this.#places[at] = sequence;
    this.#places[at + 1] = order;
    if (isOwn) this.#own.push(this.#count);
    this.#count += 1;
  }

  /** What was collected is not sent: the log could not be read to the end. */
  clear(): void {
    this.large = [];
    this.groups = [];
    this.#own = [];
    this.#count = 0;
    this.expired = 0;
    this.losses = [];
    this.frames.length = 0;
  }

  /** Returns what was collected, and starts afresh. */
  take(): Pulled {
    const { groups, expired, losses, large } = this;
    const own = this.#own;
    const sequences = this.#column(0);
    const orders = this.#column(1);
    const frames = this.frames.cut();
    this.groups = [];
    this.#own = [];
    this.#count = 0;
    this.expired = 0;
    if (large.length + losses.length === 0) return { groups, sequences, orders, own, expired, frames };
    this.large = [];
    this.losses = [];
    return { groups, sequences, orders, own, expired, frames, ...(large.length > 0 && { large }), ...(losses.length > 0 && { losses }) };
  }

  #column(which: 0 | 1): Uint8Array {
    const column = new Float64Array(this.#count);
    for (let i = 0; i < column.length; i += 1) column[i] = this.#places[i * 2 + which];
    return new Uint8Array(column.buffer);
  }
}
