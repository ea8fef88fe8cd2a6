import { isDeepStrictEqual } from 'node:util';
import type { SplitProgress } from '../../../../src/journal/placement.js';
import { NodeConditions } from '../../../../src/runtime/cluster/formation/node-conditions.js';
import {
  basisOf,
  firstPlacement,
  hostsOf,
  type StoredPlacement,
  withLaneCount,
} from '../../../../src/runtime/cluster/formation/placement-record.js';
import { beginMoves, planPlacement } from '../../../../src/runtime/cluster/formation/planner.js';
import type { LanePlacement, PlanNode } from '../../../../src/runtime/cluster/formation/ports.js';
import type { ClusterView } from '../../../../src/runtime/cluster/member/ports.js';

/** The conditions of nodes change this many times faster than in the product. */
const CONDITION_SPEED = 15;

/** The placement in the simulated catalogue, which the product's planner changes. */
export class SimulatedPlacement {
  readonly #groups: number;
  readonly #split: () => SplitProgress | undefined;
  readonly #replicas: number;
  readonly #view: () => ClusterView | undefined;
  readonly #conditions = new NodeConditions();
  #stored: StoredPlacement | null = null;
  #knowsRoom = false;

  /** @param view that of a node which serves, if there is one. */
  constructor(groups: number, replicas: number, view: () => ClusterView | undefined, split: () => SplitProgress | undefined) {
    this.#groups = groups;
    this.#replicas = replicas;
    this.#view = view;
    this.#split = split;
  }

  /** Runs the planner if the nodes or the number of lanes have changed. @param isSplitting it waits for the split, unless the nodes change. */
  lanesOf(nodes: readonly PlanNode[], lanes: number, isSplitting: boolean): readonly LanePlacement[] {
    const replicas = this.#replicas;
    if (this.#stored?.basis === basisOf(nodes, lanes, replicas)) return this.#stored.lanes;
    const before = withLaneCount(this.#stored ?? firstPlacement(nodes, lanes, replicas), lanes);
    if (isSplitting && before.basis === basisOf(nodes, this.#stored?.lanes.length ?? lanes, replicas)) return before.lanes;
    this.#stored = planPlacement(before, {
      nodes,
      groups: this.#groups,
      replicas,
      split: this.#split(),
      reportOf: this.#reportOf,
      roomOf: this.#roomOf,
    });
    return this.#stored.lanes;
  }

  /** Plans again with the room and the faults of the disks, as the product does from time to time. @returns whether the plan has changed. */
  review(nodes: readonly PlanNode[], nowMs: number): boolean {
    const before = this.#stored;
    const view = this.#view();
    if (before === null || view === undefined || before.lanes.every((_, lane) => view.reportOf(lane) === null)) return false;
    this.#knowsRoom = true;
    const sightings = hostsOf(nodes).map(({ id }) => [id, view.health.faultOf(id) === 'disk-full' ? 'sick' : 'well'] as const);
    this.#conditions.observe(new Map(sightings), nowMs * CONDITION_SPEED);
    const conditions = this.#conditions.update(before.conditions, 0, nowMs * CONDITION_SPEED);
    const facts = {
      nodes,
      groups: this.#groups,
      replicas: this.#replicas,
      split: this.#split(),
      reportOf: this.#reportOf,
      roomOf: this.#roomOf,
    };
    this.#stored = planPlacement({ ...before, conditions }, facts);
    return !isDeepStrictEqual(before.lanes, this.#stored.lanes);
  }

  /** Drains a node in place of the last one, if the others can take its copies. */
  drain(nodes: readonly PlanNode[], node: number): void {
    if (this.#stored !== null && hostsOf(nodes).length > this.#replicas) this.#stored = { ...this.#stored, basis: '', drained: [node] };
  }

  /** @returns whether a waiting move has begun. */
  advance(): boolean {
    const before = this.#stored;
    if (before === null || before.lanes.every(({ next }) => next === undefined)) return false;
    this.#stored = beginMoves(before, { split: this.#split(), reportOf: this.#reportOf });
    return !isDeepStrictEqual(before, this.#stored);
  }

  readonly #roomOf = (node: number): number | null => (this.#knowsRoom ? (this.#view()?.health.roomOf(node) ?? null) : null);
  readonly #reportOf: ClusterView['reportOf'] = (lane) => this.#view()?.reportOf(lane) ?? null;
}
