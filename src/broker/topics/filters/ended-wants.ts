import { isClusterFront } from '../../../base/shard-numbers.js';
import type { Front, FrontRequests } from '../../core/peers/ports.js';
import { whenLeftoversCounted } from '../catch-up.js';
import type { Want } from './wants.js';

/** The fronts are asked at most once in this number of ticks, because every shard with ended wants asks them. */
export const ASK_TICKS = 5;
/** The wants are released after this number of ticks without all answers, because a front may be stuck. */
export const ANSWER_TICKS_MAX = 300;

/** A want whose end is committed, with its count of ends at that time, or the filter of a session that has left its shape. */
export type Ended = readonly [want: Want, ends: number] | string;

/** Holds ended wants back until the fronts of their last sessions have counted the messages that waited in their indexes. */
export class EndedWants {
  readonly #host: { readonly peers: FrontRequests };
  readonly #onCounted: (ended: readonly Ended[]) => void;
  #collected: Ended[] = [];
  /** The wants for which the fronts have been asked. Null means that no request is open. */
  #asked: readonly Ended[] | null = null;
  #requests = 0;
  /** The fronts that have saved sessions here since they were last asked. The end of a session is a save too. */
  readonly #savers = new Set<Front>();
  #ticks = 0;

  constructor(host: { readonly peers: FrontRequests }, onCounted: (ended: readonly Ended[]) => void) {
    this.#host = host;
    this.#onCounted = onCounted;
  }

  add(ended: Ended): void {
    this.#collected.push(ended);
  }

  noteSave(front: Front): void {
    this.#savers.add(front);
  }

  onTick(): void {
    if (this.#asked === null && this.#collected.length === 0) return;
    this.#ticks += 1;
    if (this.#asked === null && this.#ticks >= ASK_TICKS) this.#ask();
    else if (this.#asked !== null && this.#ticks >= ANSWER_TICKS_MAX) this.#release();
  }

  #ask(): void {
    this.#asked = this.#collected;
    this.#collected = [];
    this.#ticks = 0;
    this.#requests += 1;
    const request = this.#requests;
    const { peers } = this.#host;
    // Asking every front would make the end of a session cost more with each node of the cluster.
    const fronts = peers.fronts.filter((front) => !isClusterFront(front) || this.#savers.has(front));
    this.#savers.clear();
    whenLeftoversCounted(peers, fronts, () => {
      if (request === this.#requests) this.#release();
    });
  }

  #release(): void {
    const asked = this.#asked;
    if (asked === null) return;
    this.#asked = null;
    this.#ticks = 0;
    this.#onCounted(asked);
  }
}
