import type { NodeId } from '../raft/messages.js';
import { isBrokerOnly } from './catalogue/apply-nodes.js';
import type { NodeValue } from './catalogue/resources.js';
import { hasStopped, liveNodes } from './cluster-records.js';
import type { CatalogueReader } from './ports.js';

/** Whether the node is a broker without state, which is a member only while it runs. A first voter votes whatever its roles are. */
export function hasLease(node: NodeValue, voters: readonly NodeId[]): boolean {
  if (node.state === 'leaving' || node.state === 'removed') return false;
  return isBrokerOnly(node) && !voters.includes(node.id);
}

/** The leader's view of the leases. A broker renews its lease by staying connected, so renewals write nothing. */
export class BrokerLeases {
  readonly #leaseMs: number;
  readonly #isConnected: (node: NodeId) => boolean;
  /** The time for which each broker has been away, by the revision of its record, which is new when a broker returns. */
  #absentMs = new Map<number, number>();

  constructor(leaseMs: number, isConnected: (node: NodeId) => boolean) {
    this.#leaseMs = leaseMs;
    this.#isConnected = isConnected;
  }

  /** A new leader grants every broker a whole lease. */
  reset(): void {
    this.#absentMs.clear();
  }

  /**
   * Returns the brokers whose leases have ended. An ended lease is not renewed, because the broker's retirement may be in the log already.
   * @param passedMs the time for which the leader has run since the last call.
   */
  advance(reader: CatalogueReader, voters: readonly NodeId[], passedMs: number): NodeId[] {
    const before = this.#absentMs;
    const ended: NodeId[] = [];
    this.#absentMs = new Map();
    for (const node of liveNodes(reader)) {
      if (!hasLease(node, voters)) continue;
      const soFarMs = before.get(node.revision) ?? 0;
      const absentMs = soFarMs < this.#leaseMs && this.#isConnected(node.id) ? 0 : soFarMs + passedMs;
      this.#absentMs.set(node.revision, absentMs);
      if (absentMs >= this.#leaseMs || hasStopped(reader, node.id)) ended.push(node.id);
    }
    return ended;
  }
}
