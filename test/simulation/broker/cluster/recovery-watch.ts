import { isInLane } from '../../../../src/journal/placement.js';
import type { ClusterPlan } from '../../../../src/runtime/cluster/formation/ports.js';
import type { History } from '../history.js';
import type { Actor } from '../scheduler.js';
import { differenceOf } from './copies.js';
import type { ClusterNode } from './node.js';

/* What must hold some time after the last fault. The time limits make these checks of liveness. */

const LOOK_MS = 130;
/** The cluster must be healthy for this time without an election, and must get there within the second time. */
const REST_MS = 1000;
const RECOVERY_MS_MAX = 30_000;
const EQUAL_MS_MAX = 6500;

interface Watched {
  readonly isHealthy: boolean;
  readonly nodes: readonly ClusterNode[];
}

/** Waits until every lane has served with all its copies, and without a change of leader, for a time. @returns null, or why it has not. */
export async function awaitRest(cluster: Watched, actor: Actor, restMs: number = REST_MS): Promise<string | null> {
  let terms = '';
  let why = '';
  for (let sinceMs = actor.nowMs, untilMs = sinceMs + RECOVERY_MS_MAX; actor.nowMs < untilMs; await actor.sleep(LOOK_MS)) {
    const view = cluster.nodes[0].process.shards.cluster;
    const reports = (view.plan?.lanes ?? []).map((_, lane) => view.reportOf(lane));
    const before = terms;
    terms = reports.map((report) => report?.term).join();
    if (cluster.isHealthy && terms === before) {
      if (actor.nowMs - sinceMs >= restMs) return null;
      continue;
    }
    sinceMs = actor.nowMs;
    const copies = reports.map((report) => report?.copies.map(({ node, state, obstacle }) => `n${node} ${obstacle ?? state}`).join(', '));
    why = cluster.isHealthy ? 'leads keep moving' : `lanes do not become healthy: ${copies.map((text) => text ?? 'no leader').join('; ')}`;
  }
  return why;
}

export async function checkRecovery(cluster: Watched, plan: () => ClusterPlan, actor: Actor, history: History): Promise<void> {
  const awaitNone = async (look: () => string | null, msMax: number): Promise<string[]> => {
    for (const untilMs = actor.nowMs + msMax; actor.nowMs < untilMs && look() !== null;) await actor.sleep(LOOK_MS);
    return [look()].flatMap((text) => text ?? []);
  };
  const restlessness = await awaitRest(cluster, actor);
  if (restlessness !== null) history.unrecovered.push(restlessness);
  history.unrecovered.push(...(await awaitNone(() => leftoverOf(cluster.nodes), RECOVERY_MS_MAX)));
  for (const lane of plan().lanes.keys())
    history.unequalCopies.push(...(await awaitNone(() => differenceInLane(cluster.nodes, plan(), lane), EQUAL_MS_MAX)));
}

function leftoverOf(nodes: readonly ClusterNode[]): string | null {
  const left = nodes.flatMap(({ id, lanes }) =>
    [...lanes.keys()].filter((name) => name.startsWith('stag')).map((name) => `n${id} ${name}`),
  );
  return left.length === 0 ? null : `files of a split are left: ${left.join(', ')}`;
}

function differenceInLane(nodes: readonly ClusterNode[], plan: ClusterPlan, lane: number): string | null {
  const stray = nodes.find(({ id, lanes }) => lanes.has(`lane-${lane}`) !== plan.lanes[lane].replicas.includes(id));
  if (stray !== undefined) return `lane ${lane}: n${stray.id} has a copy or lacks one, against the plan`;
  const [first, ...rest] = nodes.flatMap(({ lanes }) => lanes.get(`lane-${lane}`) ?? []);
  const isOwn = (group: number): boolean => isInLane(group, lane, plan.lanes.length);
  const difference = rest.map((other) => differenceOf(first, other, isOwn)).find((text) => text !== null);
  return difference === undefined ? null : `lane ${lane}: ${difference}`;
}
