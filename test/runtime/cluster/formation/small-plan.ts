import type { ClusterPlan } from '../../../../src/runtime/cluster/formation/ports.js';

/** A plan with one lane, whose copies belong on the nodes 1 to 3 and which node 1 should lead. @param zones one for each node. */
export function planOf(zones: readonly string[] = ['', '', '', '']): ClusterPlan {
  return {
    ...{ clusterId: 'c', self: 3, firstLanes: 1, groups: 2, replicas: 3, lanes: [{ replicas: [1, 2, 3], leader: 1 }] },
    nodes: zones.map((zone, at) => ({
      ...{ id: at + 1, uuid: `u${at + 1}`, name: `n${at + 1}`, zone, linkAddress: '' },
      ...{ roles: ['broker', 'journal'], state: 'active' },
    })),
  };
}
