import { lanesOfPlan } from '../../../journal/placement.js';
import type { ClusterPlan } from '../formation/ports.js';
import type { Directory } from './directory.js';
import { LaneOutages, PAUSE_MS_MIN, reachesMajority } from './lane-outages.js';

/** A node that is cut off waits only for its links to open again. The homes keep its sessions for longer (homes/holders.ts). */
const MINORITY_MS_MAX = 1000;
/** After all lanes were down, they elect their leaders at about the same time. Clients wait this long for the rest, instead of getting refusals. */
const RETURN_MS_MAX = 1000;
/**
 * A node that has had no clients yet waits this long for the lanes that have a majority. When a whole cluster starts on busy machines,
 * opening the lanes takes longer than an election does later.
 */
const FIRST_RETURN_MS_MAX = 30_000;

const STARTING = 'this node has not reached the leaders of all lanes of its cluster yet';
const MINORITY = 'this node cannot reach a majority of its cluster';
const PAUSED = 'this node was paused, and its cluster has gone on without it';
const NO_LANE = 'no lane of the cluster has a leader that this node can reach';
const NO_LANES: readonly number[] = [];

/** Says whether a front should take clients, and which lanes the shards of its thread go on without. */
export class Availability {
  /** Null while the front takes clients. */
  reason: string | null = STARTING;
  /** It is empty while the node is cut off, because the lanes that it misses probably serve the other nodes. */
  downLanes: readonly number[] = NO_LANES;
  readonly #outages = new LaneOutages();
  #minoritySinceMs: number | null = null;
  #lookedMs = Number.POSITIVE_INFINITY;
  #wokeMs = Number.NEGATIVE_INFINITY;
  #hasServed: boolean;
  #allDownMs = Number.NEGATIVE_INFINITY;
  #firstLookMs: number | null = null;

  /** @param hasServed whether the node was running already, as it is for a thread or hub that replaces another. */
  constructor(hasServed = false) {
    this.#hasServed = hasServed;
  }

  /** @returns whether the reason has changed. */
  look(directory: Directory, plan: ClusterPlan, nowMs: number): boolean {
    const outages = this.#outages;
    // A node that comes out of isolation gives every lane the full time to be reached.
    if (this.#minoritySinceMs !== null) outages.clear();
    outages.look(directory, plan, nowMs);
    const { leaderless } = outages;
    const down = leaderless.filter((lane) => outages.isDown(lane));
    const laneCount = down.length === 0 ? plan.lanes.length : lanesOfPlan(plan).length;
    const lacksMajority = leaderless.some((lane) => !reachesMajority(directory, plan, lane));
    const isMinority = lacksMajority && isCutOff(directory, plan);
    this.#minoritySinceMs = isMinority ? (this.#minoritySinceMs ?? nowMs) : null;
    if (down.length === laneCount) this.#allDownMs = nowMs;
    this.#firstLookMs ??= nowMs;
    const isStarting = !this.#hasServed && nowMs - Math.max(this.#firstLookMs, this.#allDownMs) < FIRST_RETURN_MS_MAX;
    const isOpening = isStarting && down.some((lane) => reachesMajority(directory, plan, lane));
    const isReturning = isOpening || (down.length > 0 && nowMs - this.#allDownMs < RETURN_MS_MAX);
    const before = this.reason;
    if (this.#wasLeftBehind(directory, plan, nowMs)) this.reason = PAUSED;
    else if (this.#minoritySinceMs !== null && nowMs - this.#minoritySinceMs >= MINORITY_MS_MAX) this.reason = MINORITY;
    else if (down.length === laneCount) this.reason = NO_LANE;
    else if (down.length === leaderless.length && !isMinority && !isReturning) this.reason = null;
    this.#hasServed ||= this.reason === null;
    this.downLanes = !isMinority && down.length < laneCount ? down : NO_LANES;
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

/** Whether the node reaches fewer than half of the nodes with copies, or the majority of no lane. */
function isCutOff(directory: Directory, plan: ClusterPlan): boolean {
  const nodes = [...new Set(plan.lanes.flatMap(({ replicas }) => replicas))];
  const reached = nodes.filter((node) => directory.threadsOf(node).length > 0);
  return 2 * reached.length < nodes.length || !lanesOfPlan(plan).some((lane) => reachesMajority(directory, plan, lane));
}
