import type { NodeSample } from '../../../admin/ports.js';
import { laneHealth } from '../../cluster/formation/lane-health.js';
import { splitStateOf } from '../../cluster/formation/lane-splits.js';
import { nameOfNode } from '../../cluster/member/node-calls.js';
import type { ClusterView, CopyReport, LaneReport } from '../../cluster/member/ports.js';
import { one } from './process-samples.js';

/** The metrics of a cluster. Only the leader of a lane exports the series of the lane and its copies, so each exists once. */
export class ClusterSamples {
  readonly #cluster: ClusterView;
  /** The highest term seen of each lane. */
  readonly #terms = new Map<number, number>();
  #leaderChanges = 0;

  constructor(cluster: ClusterView) {
    this.#cluster = cluster;
  }

  /** Counts new leaders. Call once a second. */
  look(): void {
    for (const { lane, term } of this.#reports()) {
      const known = this.#terms.get(lane) ?? term;
      if (term > known) this.#leaderChanges += 1;
      this.#terms.set(lane, Math.max(term, known));
    }
  }

  samples(): NodeSample[] {
    const cluster = this.#cluster;
    const { plan } = cluster;
    if (plan === null) return [];
    const verdicts = laneHealth(plan, (lane) => cluster.reportOf(lane), splitStateOf(cluster)).map(({ verdict }) => verdict);
    const lanesWith = (wanted: (typeof verdicts)[number]): number => verdicts.filter((verdict) => verdict === wanted).length;
    const led = this.#reports().filter(({ leader }) => leader === plan.self);
    const byLane = (value: (report: LaneReport) => number): NodeSample['samples'] =>
      led.map((report) => [{ lane: String(report.lane) }, value(report)]);
    const byCopy = (value: (copy: CopyReport) => number): NodeSample['samples'] =>
      led.flatMap(({ lane, copies }) =>
        copies.map((copy) => [{ lane: String(lane), node: nameOfNode(plan, copy.node) }, value(copy)] as const),
      );
    return [
      one('robustmq_cluster_nodes', 'gauge', 'Nodes of the cluster that have the role broker or journal', plan.nodes.length),
      gauge(
        'robustmq_cluster_node_linked',
        '1 if this node has a link to that node, or is that node',
        plan.nodes.map(({ id, name }) => [{ node: name }, cluster.isLinked(id) ? 1 : 0]),
      ),
      one('robustmq_cluster_lanes', 'gauge', 'Lanes of the cluster', verdicts.length),
      one('robustmq_cluster_lanes_led', 'gauge', 'Lanes that this node leads', led.length),
      one('robustmq_cluster_lanes_without_leader', 'gauge', 'Lanes whose leader this node cannot reach', lanesWith('no-leader')),
      one(
        'robustmq_cluster_lanes_under_replicated',
        'gauge',
        'Lanes with a leader and too few copies in sync',
        lanesWith('under-replicated'),
      ),
      one(
        'robustmq_cluster_leader_changes_total',
        'counter',
        'Elections and hand-overs of lanes that this node has seen',
        this.#leaderChanges,
      ),
      gauge(
        'robustmq_lane_term',
        'Raft term of each lane that this node leads',
        byLane(({ term }) => term),
      ),
      gauge(
        'robustmq_lane_bytes',
        'Size of one copy of each lane that this node leads',
        byLane(({ bytes }) => bytes),
      ),
      gauge(
        'robustmq_lane_copy_in_sync',
        '1 if the copy is reachable and has caught up',
        byCopy(({ state }) => (state === 'in-sync' ? 1 : 0)),
      ),
      gauge(
        'robustmq_lane_copy_lag_entries',
        'Committed Raft entries that the copy lacks',
        byCopy(({ lagEntries }) => lagEntries),
      ),
      gauge(
        'robustmq_lane_copy_fill_ratio',
        'Share of the segments that a new copy has fetched; 1 unless it is being filled',
        byCopy(fillRatioOf),
      ),
    ];
  }

  #reports(): LaneReport[] {
    return this.#cluster.plan?.lanes.flatMap((_, lane) => this.#cluster.reportOf(lane) ?? []) ?? [];
  }
}

function fillRatioOf({ state, copiedBytes, totalBytes }: CopyReport): number {
  if (state !== 'filling') return 1;
  return totalBytes === 0 ? 0 : Math.min(1, copiedBytes / totalBytes);
}

function gauge(name: string, help: string, samples: NodeSample['samples']): NodeSample {
  return { name, kind: 'gauge', help, samples };
}
