import type { Clock } from '../../../base/clock.js';
import type { NodeFault } from '../../../journal/replication/node-faults.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterPlan } from '../formation/ports.js';
import type { Vitals } from './forms.js';

/** Clocks that differ by no more than this agree. An announcement is never this late: its link or its thread is replaced sooner. */
export const CLOCK_TOLERANCE_MS = 15_000;

interface Heard {
  /** The node's wall clock minus this thread's monotonic clock. It outlasts the link, so that a node which is down still has a say. */
  zeroMs: number;
  roomBytes: number | null;
  freeBytes: number | null;
  /** The threads whose writes are late. */
  readonly speeds: Map<number, Vitals['speed']>;
}

/** Judges the disk and the clock of each journal node by the vitals that its threads announce. Every thread has one. */
export class NodeHealth {
  readonly #clock: Clock;
  readonly #plan: () => ClusterPlan | null;
  readonly #heard = new Map<NodeId, Heard>();

  constructor(clock: Clock, plan: () => ClusterPlan | null) {
    this.#clock = clock;
    this.#plan = plan;
  }

  onVitals(node: NodeId, thread: number, { wallMs, speed, roomBytes, freeBytes }: Vitals): void {
    const heard: Heard = this.#heard.get(node) ?? { zeroMs: 0, roomBytes: null, freeBytes: null, speeds: new Map() };
    this.#heard.set(node, heard);
    heard.zeroMs = wallMs - this.#clock.monotonicMs();
    heard.roomBytes = roomBytes ?? heard.roomBytes;
    if (roomBytes !== null) heard.freeBytes = freeBytes ?? null;
    if (speed === 'normal') heard.speeds.delete(thread);
    else heard.speeds.set(thread, speed);
  }

  onThreadGone(node: NodeId, thread: number): void {
    this.#heard.get(node)?.speeds.delete(thread);
  }

  /** Whether every journal node has told its time, so that waiting cannot settle a dispute about clocks. */
  get knowsAllClocks(): boolean {
    const plan = this.#plan();
    return plan !== null && journalNodesOf(plan).every((node) => this.#heard.has(node));
  }

  /** The bytes that the node can store before its disk counts as full; null if it has not said. */
  roomOf(node: NodeId): number | null {
    return this.#heard.get(node)?.roomBytes ?? null;
  }

  /** All of the node's free space; null if it has not said. */
  freeBytesOf(node: NodeId): number | null {
    return this.#heard.get(node)?.freeBytes ?? null;
  }

  /** The worst fault of a node. */
  faultOf(node: NodeId): NodeFault | null {
    const plan = this.#plan();
    const heard = this.#heard.get(node);
    if (plan === null || heard === undefined) return null;
    const clockFault = this.#clockFaultOf(plan, heard);
    if (clockFault === 'clock-wrong') return clockFault;
    if (heard.roomBytes === 0) return 'disk-full';
    return this.#isSlow(plan, heard) ? 'disk-slow' : clockFault;
  }

  /** If most disks are strained, the cluster is overloaded or its nodes share a machine, and moving leads would not help. */
  #isSlow(plan: ClusterPlan, { speeds }: Heard): boolean {
    if (speeds.size === 0 || ![...speeds.values()].includes('slow')) return false;
    const nodes = journalNodesOf(plan);
    return 2 * nodes.filter((node) => this.#heard.get(node)?.speeds.size === 0).length >= nodes.length;
  }

  #clockFaultOf(plan: ClusterPlan, heard: Heard): NodeFault | null {
    // This node's own clock counts as it is now, so that a leader stops as soon as the clock is set.
    const own = this.#heard.get(plan.self);
    if (own !== undefined) own.zeroMs = this.#clock.nowMs() - this.#clock.monotonicMs();
    if (plan.nodes.every(({ id }) => agree(heard.zeroMs, (this.#heard.get(id) ?? heard).zeroMs))) return null;
    const nodes = journalNodesOf(plan);
    const clocks = nodes.flatMap((node) => this.#heard.get(node)?.zeroMs ?? []).sort((left, right) => left - right);
    const median = clocks[clocks.length >> 1];
    if (2 * clocks.filter((zeroMs) => agree(zeroMs, median)).length <= nodes.length) return 'clock-disputed';
    return agree(heard.zeroMs, median) ? null : 'clock-wrong';
  }
}

function agree(leftMs: number, rightMs: number): boolean {
  return Math.abs(leftMs - rightMs) <= CLOCK_TOLERANCE_MS;
}

function journalNodesOf({ nodes }: ClusterPlan): NodeId[] {
  return nodes.flatMap(({ id, roles }) => (roles.includes('journal') ? [id] : []));
}
