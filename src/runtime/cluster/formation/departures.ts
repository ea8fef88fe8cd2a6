import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import { lanesOfPlan } from '../../../journal/placement.js';
import { dataNodes, isDraining, putDrained } from '../../../metadata/cluster-records.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterView } from '../member/ports.js';
import type { Propose } from './ports.js';

/** Reports are a second old, and a leader may have begun a copy just before it heard of the departure. */
export const SETTLE_MS = 3000;

export interface DepartureOptions {
  readonly cluster: () => Pick<ClusterView, 'plan' | 'reportOf'>;
  readonly reader: CatalogueReader;
  readonly propose: Propose;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** Tells the catalogue when no lane has a copy on a leaving node any more. Its leader then removes the node. Every member does this. */
export class Departures {
  readonly #options: DepartureOptions;
  /** For each leaving node, since when it has had no copy. */
  readonly #emptySinceMs = new Map<NodeId, number>();

  constructor(options: DepartureOptions) {
    this.#options = options;
  }

  /** Every 100 ms. */
  tick(): void {
    const { cluster, reader, propose, clock } = this.#options;
    if (cluster().plan === null) {
      this.#emptySinceMs.clear();
      return;
    }
    for (const id of this.#emptySinceMs.keys()) if (!this.#isLeavingAndEmpty(id)) this.#emptySinceMs.delete(id);
    for (const node of dataNodes(reader)) {
      if (!isDraining(reader, node) || !this.#isLeavingAndEmpty(node.id)) continue;
      const nowMs = clock.monotonicMs();
      const sinceMs = this.#emptySinceMs.get(node.id) ?? nowMs;
      const isSettled = nowMs - sinceMs >= SETTLE_MS;
      this.#emptySinceMs.set(node.id, isSettled ? nowMs : sinceMs);
      if (!isSettled) continue;
      propose([putDrained(node)]).catch((error: unknown) => {
        if (!(error instanceof BrokerError)) throw error; // Without a leader it is proposed again after the next wait.
      });
    }
  }

  /** A lane without a report may still need the node. */
  #isLeavingAndEmpty(id: NodeId): boolean {
    const { cluster, reader } = this.#options;
    if (reader.get('node', { id })?.state !== 'leaving') return false;
    const { plan } = cluster();
    if (plan === null) return false;
    return lanesOfPlan(plan).every((lane) => {
      const { replicas } = plan.lanes[lane];
      const report = cluster().reportOf(lane);
      return report !== null && report.leader !== id && !replicas.includes(id) && report.copies.every(({ node }) => node !== id);
    });
  }
}
