import { lanesOfPlan } from '../../../journal/placement.js';
import type { ClusterPlan } from '../formation/ports.js';
import type { Directory } from './directory.js';

/** Requests wait this long for an election. */
const LEADERLESS_MS_MAX = 8000;
/** No election can succeed while most voters are out of reach, so requests wait only for links to open again. */
const NO_MAJORITY_MS_MAX = 3000;
/** A thread that has not looked for so long was paused, and hears within as much time which links the other nodes have given up. */
export const PAUSE_MS_MIN = 1500;

interface Outage {
  readonly sinceMs: number;
  /** The last time at which most of the lane's voters could be reached. */
  majorityAtMs: number;
  isDown: boolean;
}

/** Tells a lane that is changing its leader from one that is *down*. A lane stays down until this thread reaches a leader of it. */
export class LaneOutages {
  readonly #outages = new Map<number, Outage>();
  /** The times of an outage leave out the pauses of this thread, which may have a new leader among its unread messages. */
  #runningMs = 0;
  #lookedMs = Number.NEGATIVE_INFINITY;

  /** The lanes without a leader that this thread can reach. */
  get leaderless(): number[] {
    return [...this.#outages.keys()];
  }

  isDown(lane: number): boolean {
    return this.#outages.get(lane)?.isDown === true;
  }

  clear(): void {
    this.#outages.clear();
  }

  look(directory: Directory, plan: ClusterPlan, monotonicMs: number): void {
    if (monotonicMs - this.#lookedMs < PAUSE_MS_MIN) this.#runningMs += monotonicMs - this.#lookedMs;
    this.#lookedMs = monotonicMs;
    const nowMs = this.#runningMs;
    for (const lane of lanesOfPlan(plan)) {
      if (directory.lanes.has(lane)) {
        this.#outages.delete(lane);
        continue;
      }
      const outage = this.#outages.get(lane) ?? { sinceMs: nowMs, majorityAtMs: nowMs, isDown: false };
      this.#outages.set(lane, outage);
      if (reachesMajority(directory, plan, lane)) outage.majorityAtMs = nowMs;
      outage.isDown ||= nowMs - outage.sinceMs >= LEADERLESS_MS_MAX || nowMs - outage.majorityAtMs >= NO_MAJORITY_MS_MAX;
    }
  }
}

/** Whether this thread reaches most voters of the lane. */
export function reachesMajority(directory: Directory, plan: ClusterPlan, lane: number): boolean {
  const voters = directory.lastVotersOf(lane) ?? plan.lanes[lane].replicas;
  return 2 * voters.filter((node) => directory.threadsOf(node).length > 0).length > voters.length;
}
