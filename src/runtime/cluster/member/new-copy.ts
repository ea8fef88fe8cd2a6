import type { Clock } from '../../../base/clock.js';
import type { StagedLanes } from '../../core/data-directory/staged-lanes.js';

/** After a split or a start, the lane that splits gets this time to begin the new copy, and at most the longer time to complete it. */
const BEGIN_MS = 3000;
const COMPLETE_MS = 60_000;
/** The time between two checks for a staged copy while none is expected. */
const RARE_CHECK_MS = 10_000;

/** Waits for the copy of a new lane that a split makes on this node, because that is much cheaper than a fill. */
export class NewCopy {
  readonly #lane: number;
  readonly #staged: StagedLanes;
  readonly #clock: Clock;
  readonly #beganMs: number;
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(lane: number, staged: StagedLanes, clock: Clock) {
    this.#lane = lane;
    this.#staged = staged;
    this.#clock = clock;
    this.#beganMs = clock.monotonicMs();
  }

  /** Whether the node should not begin an empty copy yet. */
  get isExpected(): boolean {
    const waitedMs = this.#clock.monotonicMs() - this.#beganMs;
    return waitedMs < BEGIN_MS || (waitedMs < COMPLETE_MS && this.#staged.stateOf(this.#lane) !== 'none');
  }

  /**
   * Adopts a staged copy, or discards it if the node has a copy already.
   * @param isNeeded the lane has no leader, or its leader has called this node. @returns true if one was adopted. @throws StoreError.
   */
  adopt(hasCopy: boolean, isNeeded: boolean): boolean {
    const nowMs = this.#clock.monotonicMs();
    if ((hasCopy || !isNeeded) && nowMs - this.#checkedMs < RARE_CHECK_MS) return false;
    this.#checkedMs = nowMs;
    if (this.#staged.stateOf(this.#lane) !== 'staged') return false;
    if (hasCopy) this.#staged.discard(this.#lane);
    else this.#staged.adopt(this.#lane);
    return !hasCopy;
  }
}
