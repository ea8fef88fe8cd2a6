import { lanesOfPlan } from '../../../journal/placement.js';
import type { NodeStatus } from '../../../metadata/node-status.js';
import type { ClusterView } from '../member/ports.js';

/**
 * Why stopping this node now would cost more than its own copies; null if waiting would not make it safer.
 * @param cluster is null on a node that has only the role meta.
 */
export function riskOfStopping(
  status: Pick<NodeStatus, 'nodeId' | 'leader' | 'voters'> | null,
  cluster: Pick<ClusterView, 'plan' | 'reportOf' | 'isLinked'> | null,
): string | null {
  const isOneOfVoters = status !== null && status.voters.length > 1 && status.voters.includes(status.nodeId);
  if (isOneOfVoters && status.leader === 0) return 'the catalogue has no leader';
  if (cluster === null || cluster.plan === null) return null;
  const { self, nodes, lanes } = cluster.plan;
  if (status === null) return 'the state of the catalogue is not known yet';

  for (const lane of lanesOfPlan(cluster.plan)) {
    const { replicas } = lanes[lane];
    const report = cluster.reportOf(lane);
    const copies = report?.copies ?? [];
    const holders = new Set([...replicas, ...copies.filter(({ isVoter }) => isVoter).map(({ node }) => node)]);
    if (!holders.delete(self)) continue;
    if (report === null || !report.isServing) return `lane ${lane} has no leader`;
    for (const id of holders) {
      const copy = copies.find(({ node }) => node === id);
      // The second of two copies never votes. A report can be a second old, whereas a closed link is known at once.
      if (copy?.state === 'in-sync' && (copy.isVoter || replicas.length === 2) && cluster.isLinked(id)) continue;
      return `the copy of lane ${lane} on node ${nodes.find((node) => node.id === id)?.name ?? id} is not in sync`;
    }
  }
  const absent = isOneOfVoters ? nodes.find(({ id }) => status.voters.includes(id) && !cluster.isLinked(id)) : undefined;
  return absent === undefined ? null : `node ${absent.name}, which votes in the catalogue, is unreachable`;
}
