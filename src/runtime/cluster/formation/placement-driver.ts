import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import { unionOf } from '../../../metadata/cluster-records.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterView, LaneReport } from '../member/ports.js';
import { LaneLoads } from './lane-loads.js';
import { NodeConditions, type Sighting } from './node-conditions.js';
import { basisOf, hostsOf, placementOfPlan, putPlacement, type StoredPlacement } from './placement-record.js';
import { beginMoves, type PlannerFacts, planPlacement } from './planner.js';
import type { ClusterPlan, Propose } from './ports.js';

const LOOK_MS = 1000;
/** The planner also runs without a cause in the catalogue, because the room on the disks changes and lanes regain their leaders. */
const REPLAN_MS = 30_000;
/** Moves would pause further lanes during a split. They wait for it, unless it has made no step in this time and may need their room. */
const SPLIT_WAIT_MS = 10_000;

export interface PlacementDriverOptions {
  /** The plan that follows from `reader` as it is now; null unless this node is a member. */
  readonly plan: () => ClusterPlan | null;
  readonly cluster: () => Pick<ClusterView, 'isLinked' | 'reportOf' | 'health'>;
  readonly reader: CatalogueReader;
  readonly propose: Propose;
  readonly rebuildAfterMs: () => number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Logger;
}

/**
 * Runs the planner and stores its result. Every journal node observes the cluster, and the healthy one with the lowest id plans. The
 * catalogue's leader could not, because it may have only the role meta. If two nodes plan at once, the later write is refused.
 */
export class PlacementDriver {
  readonly #options: PlacementDriverOptions;
  readonly #conditions = new NodeConditions();
  readonly #loads = new LaneLoads();
  #lookedAt: ClusterPlan | null = null;
  #lookedMs = 0;
  #plannedMs = 0;
  #isProposing = false;
  /** The latest step of a split that is under way. */
  #splitStep: { readonly begun: number | undefined; readonly sinceMs: number } | null = null;

  constructor(options: PlacementDriverOptions) {
    this.#options = options;
  }

  /** Every 100 ms. */
  tick(): void {
    const { cluster, reader, clock } = this.#options;
    const plan = this.#options.plan();
    if (plan === null) return;
    const nowMs = clock.monotonicMs();
    if (this.#isProposing || (plan === this.#lookedAt && nowMs - this.#lookedMs < LOOK_MS)) return;
    if (unionOf(reader)?.state !== 'founded') return;
    this.#lookedAt = plan;
    this.#lookedMs = nowMs;
    if (!hostsOf(plan.nodes).some(({ id }) => id === plan.self)) return;

    const stored = placementOfPlan(reader, plan);
    const reports = stored.lanes.map((_, lane) => cluster().reportOf(lane));
    const sightings = this.#sightings(plan, reports);
    const running = [...sightings.keys()].filter((id) => sightings.get(id) !== 'away');
    const expected = [...sightings.keys()].filter((id) => running.includes(id) || stored.conditions[id] !== 'lost');
    // A node that sees no majority may be the one that is cut off, so it judges no other.
    this.#conditions.observe(2 * running.length > expected.length ? sightings : new Map(), nowMs);
    this.#loads.observe(reports, nowMs);
    const well = running.filter((id) => sightings.get(id) === 'well');
    if (Math.min(...(well.length > 0 ? well : running)) !== plan.self) return;
    if (this.#waitsForSplit(plan, reports, nowMs)) return;
    const next = this.#next(plan, stored, reports, nowMs);
    if (!isDeepStrictEqual(next, stored)) void this.#store(stored, next);
  }

  #waitsForSplit({ split }: ClusterPlan, reports: readonly (LaneReport | null)[], nowMs: number): boolean {
    const step = this.#splitStep;
    // The catalogue no longer has the progress while the last lane splits.
    if (split === undefined && (step === null || reports.every((report) => report?.isServing === true))) this.#splitStep = null;
    else if (step === null || step.begun !== split?.begun) this.#splitStep = { begun: split?.begun, sinceMs: nowMs };
    return this.#splitStep !== null && nowMs - this.#splitStep.sinceMs < SPLIT_WAIT_MS;
  }

  /** A node counts as running if this node or any leader reaches it. */
  #sightings({ self, nodes }: ClusterPlan, reports: readonly (LaneReport | null)[]): Map<NodeId, Sighting> {
    const cluster = this.#options.cluster();
    const sightingOf = (id: NodeId): Sighting => {
      const isReached = (report: LaneReport | null): boolean =>
        report?.copies.some(({ node, state }) => node === id && state !== 'unreachable') === true;
      if (id !== self && !cluster.isLinked(id) && !reports.some(isReached)) return 'away';
      const fault = cluster.health.faultOf(id);
      return fault === null || fault === 'clock-disputed' ? 'well' : 'sick';
    };
    return new Map(hostsOf(nodes).map(({ id }) => [id, sightingOf(id)]));
  }

  #next(plan: ClusterPlan, stored: StoredPlacement, reports: readonly (LaneReport | null)[], nowMs: number): StoredPlacement {
    const { cluster, rebuildAfterMs } = this.#options;
    const { nodes, groups, replicas, split } = plan;
    const facts: PlannerFacts = {
      nodes,
      groups,
      replicas,
      split,
      reportOf: (lane) => reports[lane],
      roomOf: (id) => cluster().health.roomOf(id),
    };
    const observed: StoredPlacement = {
      ...stored,
      basis: basisOf(nodes, stored.lanes.length, replicas),
      conditions: this.#conditions.update(stored.conditions, rebuildAfterMs(), nowMs),
      loads: this.#loads.update(stored.loads),
    };
    // A node that has just started knows neither the sizes of lanes nor the room on disks, so it plans only if it must.
    if (reports.every((report) => report === null)) this.#plannedMs = nowMs;
    if (isDeepStrictEqual(observed, stored) && nowMs - this.#plannedMs < REPLAN_MS) return beginMoves(stored, facts);
    this.#plannedMs = nowMs;
    return planPlacement(observed, facts);
  }

  async #store(before: StoredPlacement, next: StoredPlacement): Promise<void> {
    const { reader, propose, log } = this.#options;
    this.#isProposing = true;
    try {
      const [outcome] = await propose([putPlacement(reader, next)]);
      if (!outcome.isOk) log.debug('cluster.not-recorded', 'the catalogue refused a placement', { why: outcome.detail });
      else
        log.info('cluster.placement', 'the placement of the lanes was updated', {
          changed: next.lanes.filter((lane, at) => !isDeepStrictEqual(lane, before.lanes[at])).length,
          waiting: next.lanes.filter((lane) => lane.next !== undefined).length,
          conditions: JSON.stringify(next.conditions),
        });
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      log.debug('cluster.not-recorded', 'a placement did not reach the catalogue', { why: error.message });
    } finally {
      this.#isProposing = false;
    }
  }
}
