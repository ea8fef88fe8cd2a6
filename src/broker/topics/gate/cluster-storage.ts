import type { Front, FrontKind, FrontRequests } from '../../core/peers/ports.js';

/** The KiB that one lane stores for each tenant with a storage quota. */
type LaneUse = readonly (readonly [tenant: string, kib: number])[];

const STORED: FrontKind<readonly [lane: Front, use: LaneUse], never> = { name: 'tenant-storage' };

/** Sums the storage of tenants over the lanes of a cluster, which share no memory. The last report of a lane counts while it has no leader. */
export class ClusterStorage {
  readonly #fronts: FrontRequests;
  readonly #byLane = new Map<Front, ReadonlyMap<string, number>>();

  constructor(fronts: FrontRequests) {
    this.#fronts = fronts;
    fronts.serveFront(STORED, ([lane, use]) => this.#byLane.set(lane, new Map(use)));
  }

  /** Tells all shards, including this one, what this lane stores. */
  report(use: LaneUse): void {
    const fronts = this.#fronts;
    for (const front of fronts.fronts) fronts.askFront(STORED, front, [fronts.self, use]);
  }

  kibOf(tenant: string): number {
    let sum = 0;
    for (const use of this.#byLane.values()) sum += use.get(tenant) ?? 0;
    return sum;
  }
}
