import { assert } from '../../../base/assert.js';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import { lanesOfPlan } from '../../../journal/placement.js';
import { newLanesOf } from '../../../journal/replication/split-row.js';
import { lanesAfterSplit } from '../../../journal/split/lane-count.js';
import { putUnion, type Union, unionOf } from '../../../metadata/cluster-records.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterView } from '../member/ports.js';
import { takesCopies } from './placement.js';
import { EMPTY_COPY_BYTES } from './placement-draft.js';
import type { ClusterPlan, Propose } from './ports.js';

/** All copies must have been in sync for this time before the lanes split. */
export const STEADY_MS = 1500;
/** One split makes at most this many lanes of each, so that the pause stays short. */
const FACTOR_MAX = 8;
/** After one lane has split, all lanes serve for this time before the next one pauses. */
export const STEP_MS = 200;

type View = Pick<ClusterView, 'plan' | 'reportOf' | 'health' | 'isServing'>;

/** `due`: the lanes are splitting, or will as soon as all copies are in sync. `postponed`: they should, and a node has no room for that. */
export type SplitState = 'none' | 'due' | 'postponed';

/** The part of the catalogue's record that a split changes. */
export type SplitStep = Pick<Union, 'lanes' | 'split'>;

export interface LaneSplitOptions {
  readonly cluster: () => View;
  readonly reader: CatalogueReader;
  readonly propose: Propose;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Logger;
}

/** The number of lanes after the next split. It is the present number if every thread that can lead has a lane. */
export function nextLaneCount({ splitsLanes, nodes, lanes, groups, replicas }: ClusterPlan): number {
  if (splitsLanes !== true) return lanes.length;
  const hosts = nodes.filter(takesCopies);
  // Of two nodes with copies, only the first leads.
  const leaders = hosts.length === 2 && replicas > 1 ? hosts.slice(0, 1) : hosts;
  const writers = leaders.reduce((sum, { threads = 1 }) => sum + threads, 0);
  return lanesAfterSplit(lanes.length, groups, Math.min(writers, FACTOR_MAX * lanes.length));
}

export function isSplitDue(plan: ClusterPlan): boolean {
  return plan.split !== undefined || nextLaneCount(plan) > plan.lanes.length;
}

export function splitStateOf(view: Omit<View, 'isServing'>): SplitState {
  const { plan } = view;
  if (plan === null || !isSplitDue(plan)) return 'none';
  return nodesWithoutRoom(view, plan).length > 0 ? 'postponed' : 'due';
}

/**
 * The nodes whose reserve the split would have to use. Before a split this counts all lanes, so that it rarely has to stop halfway.
 * During a split it counts the next lane.
 */
export function nodesWithoutRoom(view: Omit<View, 'isServing'>, plan: ClusterPlan, to: number = nextLaneCount(plan)): NodeId[] {
  const { split, lanes } = plan;
  const row = split === undefined ? { from: lanes.length, to } : { from: split.from, to: lanes.length };
  const needs = new Map<NodeId, number>();
  for (const lane of split === undefined ? lanesOfPlan(plan) : [split.begun]) {
    const { copies = [], openBytes = 0 } = view.reportOf(lane) ?? {};
    const bytes = openBytes + newLanesOf(lane, row).length * EMPTY_COPY_BYTES;
    for (const { node, state } of copies) if (state !== 'unreachable') needs.set(node, (needs.get(node) ?? 0) + bytes);
  }
  return [...needs].flatMap(([node, bytes]) => (bytes > (view.health.roomOf(node) ?? bytes) ? [node] : []));
}

/** The first step of a split that ends with `to` lanes. */
export function firstStepOf({ lanes }: ClusterPlan, to: number): SplitStep {
  return stepOf(lanes.length, to, 1);
}

/** @returns null unless a split is under way, and its next lane may pause now. Copies need not be in sync, because a split should end. */
export function nextStepOf(view: View): SplitStep | null {
  const { plan } = view;
  if (plan?.split === undefined || !lanesOfPlan(plan).every((lane) => view.isServing(lane) && view.reportOf(lane)?.isServing === true))
    return null;
  return nodesWithoutRoom(view, plan).length > 0 ? null : stepOf(plan.split.from, plan.lanes.length, plan.split.begun + 1);
}

function stepOf(from: number, to: number, begun: number): SplitStep {
  assert(from < to && begun >= 1 && begun <= from, 'a split adds lanes, and takes each former lane once');
  return { lanes: to, split: begun < from ? { from, begun } : undefined };
}

/** Whether every lane serves, and has exactly its planned copies, all in sync and on disks with room. Each can then split by itself. */
export function canSplit(view: Omit<View, 'isServing'>): boolean {
  return (
    view.plan?.split === undefined &&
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

/**
 * Splits the lanes when the cluster has more threads than lanes, by changing the catalogue step by step. Every member proposes each step,
 * and the first one succeeds.
 */
export class LaneSplits {
  readonly #options: LaneSplitOptions;
  #steadySinceMs: number | null = null;
  #isPostponed = false;

  constructor(options: LaneSplitOptions) {
    this.#options = options;
  }

  /** Every 100 ms. */
  tick(): void {
    const { cluster, clock } = this.#options;
    const view = cluster();
    const { plan } = view;
    const step = plan === null || !isSplitDue(plan) ? null : this.#possibleStep(view, plan);
    if (plan === null || step === null) {
      this.#steadySinceMs = null;
      return;
    }
    this.#steadySinceMs ??= clock.monotonicMs();
    if (clock.monotonicMs() - this.#steadySinceMs < (plan.split === undefined ? STEADY_MS : STEP_MS)) return;
    this.#steadySinceMs = null;
    this.#propose(plan, step);
  }

  #possibleStep(view: View, plan: ClusterPlan): SplitStep | null {
    const full = nodesWithoutRoom(view, plan);
    if (full.length > 0) {
      const nodes = plan.nodes.flatMap(({ id, name }) => (full.includes(id) ? [name] : [])).join(', ');
      if (!this.#isPostponed)
        this.#options.log.warn('cluster.split-postponed', 'the lanes will split when these nodes have room for that', { nodes });
      this.#isPostponed = true;
      return null;
    }
    if (plan.split !== undefined) return nextStepOf(view);
    // A plan that has a new node but not yet its copies would split without that node, which then needs a fill for each new lane.
    return plan.isPlanning !== true && canSplit(view) ? firstStepOf(plan, nextLaneCount(plan)) : null;
  }

  #propose(plan: ClusterPlan, step: SplitStep): void {
    const { reader, propose, log } = this.#options;
    const union = unionOf(reader);
    if (union?.state !== 'founded' || union.lanes !== plan.lanes.length || union.split?.begun !== plan.split?.begun) return;
    this.#isPostponed = false;
    if (plan.split === undefined)
      log.info('cluster.splitting', 'the lanes will split, because the cluster has more threads than lanes', {
        from: union.lanes,
        to: step.lanes,
      });
    propose([putUnion(reader, { ...union, ...step, firstLanes: plan.firstLanes })]).catch((error: unknown) => {
      if (!(error instanceof BrokerError)) throw error; // Without a leader it is proposed again after the next wait.
    });
  }
}
