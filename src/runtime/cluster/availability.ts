import type { ClusterPlan } from '../formation/ports.js';
import type { Directory } from './directory.js';

/** Clients wait so long for an election before they are sent away. */
const LEADERLESS_MS_MAX = 8000;
/** A node that cannot reach most copies of a lane waits only for a link to open again. */
const MINORITY_MS_MAX = 400;
/** A thread that has not looked for so long was paused, and hears within as much time which links the other nodes have given up. */
const PAUSE_MS_MIN = 1500;

const STARTING = 'this node has not reached the leaders of all lanes of its cluster yet';
const MINORITY = 'this node cannot reach a majority of its cluster';
const PAUSED = 'this node was paused, and its cluster has gone on without it';
const LEADERLESS = 'a lane of the cluster has no leader that this node can reach';

/**
 * Says whether a front should take clients. Subscriptions and sessions need every lane, so a front that lacks one for long sends its clients to
 * other nodes instead of letting their requests pile up.
 */
export class Availability {
  /** Null while the front takes clients. */
  reason: string | null = STARTING;
  /** Since when each lane has had no leader, and since when most of its copies have been out of reach. */
  readonly #leaderlessMs = new Map<number, number>();
  #minoritySinceMs: number | null = null;
  #lookedMs = Number.POSITIVE_INFINITY;
  #wokeMs = Number.NEGATIVE_INFINITY;

  /** @returns whether the reason has changed. */
  look(directory: Directory, plan: ClusterPlan, nowMs: number): boolean {
    let isMinority = false;
    let longestMs = -1;
    for (const [lane, { replicas }] of plan.lanes.entries()) {
      if (directory.lanes.has(lane)) {
        this.#leaderlessMs.delete(lane);
        continue;
      }
      const sinceMs = this.#leaderlessMs.get(lane) ?? nowMs;
      this.#leaderlessMs.set(lane, sinceMs);
      longestMs = Math.max(longestMs, nowMs - sinceMs);
      const voters = directory.lastVotersOf(lane) ?? replicas;
      isMinority ||= 2 * voters.filter((node) => directory.threadsOf(node).length > 0).length <= voters.length;
    }
    this.#minoritySinceMs = isMinority ? (this.#minoritySinceMs ?? nowMs) : null;
    const before = this.reason;
    if (this.#wasLeftBehind(directory, plan, nowMs)) this.reason = PAUSED;
    else if (longestMs < 0) this.reason = null;
    else if (this.#minoritySinceMs !== null && nowMs - this.#minoritySinceMs >= MINORITY_MS_MAX) this.reason = MINORITY;
    else if (longestMs >= LEADERLESS_MS_MAX) this.reason = LEADERLESS;
    return this.reason !== before;
  }

  /**
   * The clients of a paused node go on through other nodes, and leave old packets in its sockets. Its links come back sooner than a minority
   * would be noticed, so those packets would be served before the homes of their sessions could end the connections.
   */
  #wasLeftBehind(directory: Directory, { self, nodes }: ClusterPlan, nowMs: number): boolean {
    if (nowMs - this.#lookedMs >= PAUSE_MS_MIN) this.#wokeMs = nowMs;
    this.#lookedMs = nowMs;
    if (this.reason !== null || nowMs - this.#wokeMs >= PAUSE_MS_MIN) return false;
    return nodes.length > 1 && nodes.every(({ id }) => id === self || directory.threadsOf(id).length === 0);
  }
}
