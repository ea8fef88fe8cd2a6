import type { Clock } from '../../../base/clock.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterPlan } from '../formation/ports.js';
import type { DirectoryEvents } from './directory.js';
import { CLOCK_TOLERANCE_MS } from './node-health.js';

/** A correction ends only below this difference, so that the time does not jump back and forth near the tolerance. */
const RECOVERED_MS = 10_000;

/**
 * The machine's clock, or the time of most journal nodes while the machine's clock is wrong. A node with a wrong clock leads no lane, but it
 * still has clients and operators. It turns their delays and lifetimes into deadlines that other nodes act on, and it acts on the deadlines
 * of other nodes. With the machine's time it would release delayed messages early, withhold retained ones, and end bans and tokens.
 *
 * Each thread that has links keeps one. The other threads follow the main thread's (threads/corrected-clock.ts).
 */
export class ClusterClock implements Clock {
  /** The uncorrected clock. A node announces this one and is judged by it. */
  readonly machine: Clock;
  /** Each node's wall clock minus this thread's monotonic clock. An entry outlasts its link, so that a node which is down still has a say. */
  readonly #zerosMs = new Map<NodeId, number>();
  /** The same difference for the time on which a majority last agreed. It stays while the clocks are in dispute. */
  #agreedZeroMs: number | null = null;
  #isCorrecting = false;

  constructor(machine: Clock) {
    this.machine = machine;
  }

  /** The amount that is added to the machine's time now; 0 while that is right. */
  get correctionMs(): number {
    return this.#correctionAt(this.machine.nowMs());
  }

  nowMs(): number {
    const machineMs = this.machine.nowMs();
    return machineMs + this.#correctionAt(machineMs);
  }

  monotonicMs(): number {
    return this.machine.monotonicMs();
  }

  /** A journal node, which may be this one, has announced its wall clock. */
  onWallClock(node: NodeId, wallMs: number, { nodes }: Pick<ClusterPlan, 'nodes'>): void {
    this.#zerosMs.set(node, wallMs - this.machine.monotonicMs());
    const voters = nodes.filter(({ roles }) => roles.includes('journal'));
    const zerosMs = voters.flatMap(({ id }) => this.#zerosMs.get(id) ?? []).sort((left, right) => left - right);
    const medianMs = zerosMs[zerosMs.length >> 1];
    if (2 * zerosMs.filter((zeroMs) => Math.abs(zeroMs - medianMs) <= CLOCK_TOLERANCE_MS).length > voters.length)
      this.#agreedZeroMs = medianMs;
  }

  /** The node is no longer a member, so its own clock counts. */
  reset(): void {
    this.#zerosMs.clear();
    this.#agreedZeroMs = null;
    this.#isCorrecting = false;
  }

  /** Compares at every reading, so that no deadline is computed from a clock that has just been set. */
  #correctionAt(machineMs: number): number {
    if (this.#agreedZeroMs === null) return 0;
    const correctionMs = Math.floor(this.#agreedZeroMs + this.machine.monotonicMs()) - machineMs;
    this.#isCorrecting = Math.abs(correctionMs) > (this.#isCorrecting ? RECOVERED_MS : CLOCK_TOLERANCE_MS);
    return this.#isCorrecting ? correctionMs : 0;
  }
}

/** Passes the vitals that a directory receives to the clock as well. */
export function withClock(health: DirectoryEvents['health'], clock: ClusterClock, plan: () => ClusterPlan): DirectoryEvents['health'] {
  return {
    onVitals: (node, thread, vitals) => {
      health.onVitals(node, thread, vitals);
      clock.onWallClock(node, vitals.wallMs, plan());
    },
    onThreadGone: (node, thread) => health.onThreadGone(node, thread),
  };
}
