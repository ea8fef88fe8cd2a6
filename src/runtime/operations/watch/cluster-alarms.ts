import type { NodeFault } from '../../../journal/replication/node-faults.js';
import type { CopyObstacle } from '../../../journal/replication/ports.js';
import type { NodeId } from '../../../raft/messages.js';
import { type LaneHealth, laneHealth } from '../../cluster/formation/lane-health.js';
import type { ClusterPlan } from '../../cluster/formation/ports.js';
import { nameOfNode } from '../../cluster/member/node-calls.js';
import type { ClusterView, CopyReport } from '../../cluster/member/ports.js';
import type { AlarmName } from './alarm-kinds.js';
import type { Alarms } from './alarms.js';

/** An election or a hand-over takes a few seconds. Nothing shorter than this raises an alarm, however low `alarms.hold` is. */
export const CLUSTER_HOLD_MS_MIN = 8000;
/** Lanes that a message names. */
const NAMED_MAX = 16;

interface NodeProblem {
  readonly alarm: AlarmName;
  readonly text: string;
}

const NODE_PROBLEMS: Readonly<Record<NodeFault | 'unreachable', NodeProblem>> = {
  unreachable: { alarm: 'node-unreachable', text: 'does not answer' },
  'disk-full': { alarm: 'node-disk-full', text: 'has a full disk' },
  'disk-slow': { alarm: 'node-disk-slow', text: 'has a slow disk' },
  'clock-wrong': { alarm: 'node-clock-wrong', text: 'has a clock that differs from that of most journal nodes' },
  'clock-disputed': { alarm: 'node-clock-wrong', text: 'disagrees with another node about the time, and no majority decides' },
};
const NODE_ALARMS = new Set(Object.values(NODE_PROBLEMS).map(({ alarm }) => alarm));

const OBSTACLE_TEXTS: Readonly<Record<CopyObstacle, string>> = {
  'no-room': 'no room on',
  'too-slow': 'written faster than it is copied to',
};

/** Raises the alarms about lanes and nodes, as this node sees them. One alarm covers all lanes, because a lost node affects most of them. */
export class ClusterAlarms {
  readonly #alarms: Alarms;
  readonly #cluster: ClusterView;
  /** The time since which each lane has been without a leader, short of copies, or with a copy that does not catch up. */
  #leaderless = new Map<number, number>();
  #short = new Map<number, number>();
  #stalled = new Map<number, number>();
  /** The same for the nodes that each alarm is about. */
  readonly #nodes = new Map<AlarmName, Map<NodeId, number>>();
  /** The subjects that may have an alarm. A node that has left the cluster stays here until its alarms are resolved. */
  readonly #subjects = new Map<NodeId, string>();

  constructor(alarms: Alarms, cluster: ClusterView) {
    this.#alarms = alarms;
    this.#cluster = cluster;
  }

  /** Call once a second, with the time since the epoch. */
  look(nowMs: number): void {
    const { plan } = this.#cluster;
    const health = plan === null ? [] : laneHealth(plan, (lane) => this.#cluster.reportOf(lane));
    const lanesWith = (wanted: LaneHealth['verdict']): number[] =>
      health.filter(({ verdict }) => verdict === wanted).map(({ lane }) => lane);
    this.#leaderless = renewed(this.#leaderless, lanesWith('no-leader'), nowMs);
    this.#short = renewed(this.#short, lanesWith('under-replicated'), nowMs);
    this.#judge('lane-no-leader', '', this.#leaderless, (lanes) => `${lanesText(lanes)} no leader that this node can reach`, nowMs);
    const shortText = (lanes: readonly number[]): string =>
      `${lanesText(lanes)} too few copies in sync${plan === null ? '' : causesText(plan, health, lanes)}`;
    this.#judge('lane-under-replicated', '', this.#short, shortText, nowMs);
    this.#lookAtObstacles(plan, nowMs);
    this.#lookAtNodes(plan, nowMs);
  }

  #lookAtObstacles(plan: ClusterPlan | null, nowMs: number): void {
    const copiesOf = (lane: number): readonly CopyReport[] => this.#cluster.reportOf(lane)?.copies ?? [];
    const stalled = (plan?.lanes ?? []).flatMap((_, lane) => (copiesOf(lane).some(({ obstacle }) => obstacle !== undefined) ? [lane] : []));
    this.#stalled = renewed(this.#stalled, stalled, nowMs);
    const message = (lanes: readonly number[]): string => {
      const causes = Object.entries(OBSTACLE_TEXTS).flatMap(([wanted, text]) => {
        const nodes = new Set(lanes.flatMap(copiesOf).flatMap(({ node, obstacle }) => (obstacle === wanted ? [node] : [])));
        return plan === null || nodes.size === 0 ? [] : [`${text} ${[...nodes].map((node) => nameOfNode(plan, node)).join(', ')}`];
      });
      return `${lanesText(lanes)} a copy that does not catch up (${causes.join('; ')})`;
    };
    this.#judge('copy-stalled', '', this.#stalled, message, nowMs);
  }

  #lookAtNodes(plan: ClusterPlan | null, nowMs: number): void {
    const problems = new Map<NodeId, NodeProblem>();
    for (const { id, name } of plan?.nodes ?? []) {
      const fault = id === plan?.self || this.#cluster.isLinked(id) ? this.#cluster.health.faultOf(id) : 'unreachable';
      if (fault === null) continue;
      problems.set(id, NODE_PROBLEMS[fault]);
      if (!this.#subjects.has(id)) this.#subjects.set(id, `node ${name}`);
    }
    for (const name of NODE_ALARMS) {
      const affected = [...problems].flatMap(([id, { alarm }]) => (alarm === name ? [id] : []));
      const nodes = renewed(this.#nodes.get(name) ?? new Map(), affected, nowMs);
      this.#nodes.set(name, nodes);
      for (const [id, subject] of this.#subjects) {
        const since = new Map([...nodes].filter(([node]) => node === id));
        this.#judge(name, subject, since, () => `${subject} ${problems.get(id)?.text}`, nowMs);
      }
    }
    for (const [id, subject] of this.#subjects)
      if (!problems.has(id) && !this.#alarms.active.some((alarm) => alarm.subject === subject)) this.#subjects.delete(id);
  }

  /** Each lane or node is timed by itself, so that elections in one lane after another do not add up to an alarm. */
  #judge(name: AlarmName, subject: string, since: ReadonlyMap<number, number>, message: (keys: number[]) => string, nowMs: number): void {
    const lasting = [...since].filter(([, sinceMs]) => nowMs - sinceMs >= CLUSTER_HOLD_MS_MIN);
    const state = lasting.length > 0 ? 'bad' : since.size > 0 ? 'between' : 'good';
    const firstMs = Math.min(nowMs, ...lasting.map(([, sinceMs]) => sinceMs));
    this.#alarms.look(name, subject, state, () => message(lasting.map(([key]) => key)), nowMs, firstMs);
  }
}

function renewed(since: ReadonlyMap<number, number>, keys: readonly number[], nowMs: number): Map<number, number> {
  return new Map(keys.map((key) => [key, since.get(key) ?? nowMs]));
}

/** Begins a sentence: `lane 3 has`, or `lanes 0, 3 have`. */
function lanesText(lanes: readonly number[]): string {
  if (lanes.length === 1) return `lane ${lanes[0]} has`;
  const more = lanes.length > NAMED_MAX ? ` and ${lanes.length - NAMED_MAX} more` : '';
  return `lanes ${lanes.slice(0, NAMED_MAX).join(', ')}${more} have`;
}

function causesText(plan: ClusterPlan, health: readonly LaneHealth[], lanes: readonly number[]): string {
  const causes = (['unreachable', 'behind', 'filling'] as const).flatMap((cause) => {
    const nodes = [...new Set(health.flatMap((found) => (lanes.includes(found.lane) ? found[cause] : [])))].map((node) =>
      nameOfNode(plan, node),
    );
    return nodes.length === 0 ? [] : [`${cause}: ${nodes.join(', ')}`];
  });
  return causes.length === 0 ? '' : ` (${causes.join('; ')})`;
}
