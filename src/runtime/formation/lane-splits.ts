import type { Clock } from '../../base/clock.js';
import { BrokerError } from '../../base/errors.js';
import { levelHas } from '../../base/features.js';
import type { Logger } from '../../base/logger.js';
import { lanesAfterSplit } from '../../journal/split/lane-count.js';
import { putUnion, unionOf } from '../../metadata/cluster-records.js';
import type { CatalogueReader } from '../../metadata/ports.js';
import type { ClusterView } from '../cluster/ports.js';
import type { Propose } from '../operators/stream-catalogue.js';
import { takesCopies } from './placement.js';
import type { ClusterPlan } from './ports.js';

/** All copies must have been in sync for this time before the lanes split. */
export const STEADY_MS = 1500;
/** One split makes at most this many lanes of each, so that the pause stays short. */
const FACTOR_MAX = 8;

type View = Pick<ClusterView, 'plan' | 'reportOf' | 'health'>;

export interface LaneSplitOptions {
  readonly cluster: () => View;
  readonly reader: CatalogueReader;
  readonly propose: Propose;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Logger;
}

/** The number of lanes after the next split. It is the present number if every thread that can lead has a lane. */
export function nextLaneCount({ level, splitsLanes, nodes, lanes, groups, replicas }: ClusterPlan): number {
  if (!levelHas(level, 'lane-splits') || splitsLanes !== true) return lanes.length;
  const hosts = nodes.filter(takesCopies);
  // Of two nodes with copies, only the first leads.
  const leaders = hosts.length === 2 && replicas > 1 ? hosts.slice(0, 1) : hosts;
  const writers = leaders.reduce((sum, { threads = 1 }) => sum + threads, 0);
  return lanesAfterSplit(lanes.length, groups, Math.min(writers, FACTOR_MAX * lanes.length));
}

export function isSplitDue(plan: ClusterPlan): boolean {
  return nextLaneCount(plan) > plan.lanes.length;
}

/** Whether every lane serves, and has exactly its planned copies, all in sync and on disks with room. Each can then split by itself. */
export function canSplit(view: View): boolean {
  return (
    view.plan?.lanes.every(({ replicas }, lane) => {
      const { isServing = false, copies = [] } = view.reportOf(lane) ?? {};
      return (
        isServing &&
        copies.length === replicas.length &&
        copies.every(({ node, state }) => replicas.includes(node) && state === 'in-sync' && view.health.roomOf(node) !== 0)
      );
    }) === true
  );
}

/** Raises the number of lanes in the catalogue when the cluster has more threads than lanes. Every member does this, and the first one succeeds. */
export class LaneSplits {
  readonly #options: LaneSplitOptions;
  #steadySinceMs: number | null = null;

  constructor(options: LaneSplitOptions) {
    this.#options = options;
  }

  /** Every 100 ms. */
  tick(): void {
    const { cluster, clock } = this.#options;
    const view = cluster();
    const { plan } = view;
    // A plan that has a new node but not yet its copies would split without that node, which then needs a fill for each new lane.
    if (plan === null || plan.isPlanning === true || !isSplitDue(plan) || !canSplit(view)) {
      this.#steadySinceMs = null;
      return;
    }
    this.#steadySinceMs ??= clock.monotonicMs();
    if (clock.monotonicMs() - this.#steadySinceMs < STEADY_MS) return;
    this.#steadySinceMs = null;
    this.#propose(plan);
  }

  #propose(plan: ClusterPlan): void {
    const { reader, propose, log } = this.#options;
    const union = unionOf(reader);
    if (union?.state !== 'founded' || union.lanes !== plan.lanes.length) return;
    const lanes = nextLaneCount(plan);
    log.info('cluster.splitting', 'the lanes will split, because the cluster has more threads than lanes', {
      from: union.lanes,
      to: lanes,
    });
    propose([putUnion(reader, { ...union, lanes, firstLanes: plan.firstLanes })]).catch((error: unknown) => {
      if (!(error instanceof BrokerError)) throw error; // Without a leader it is proposed again after the next wait.
    });
  }
}
