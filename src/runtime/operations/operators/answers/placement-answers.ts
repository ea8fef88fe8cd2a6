import {
  CLUSTER_DRAIN,
  CLUSTER_MOVE,
  CLUSTER_REPLICAS,
  CLUSTER_UNDRAIN,
  CLUSTER_UNPIN,
} from '../../../../admin/questions/cluster-placement.js';
import { BrokerError } from '../../../../base/errors.js';
import type { Command } from '../../../../metadata/catalogue/commands.js';
import { putUnion, type Union, unionOf } from '../../../../metadata/cluster-records.js';
import { drainNode, moveLane, undrainNode, unpinLane } from '../../../cluster/formation/placement-changes.js';
import { placementOfPlan, putPlacement, type StoredPlacement } from '../../../cluster/formation/placement-record.js';
import type { ClusterPlan } from '../../../cluster/formation/ports.js';
import type { ClusterView } from '../../../cluster/member/ports.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';

/** The planner writes the same records, so a change can meet a newer revision. */
const ATTEMPTS_MAX = 5;

interface Current {
  readonly cluster: ClusterView;
  readonly plan: ClusterPlan;
  readonly union: Union;
  readonly placement: StoredPlacement;
}

export const PLACEMENT_ANSWERS: readonly Answerer[] = [
  answerer(CLUSTER_MOVE, async (node, move) => {
    await record(node, ({ placement, plan, cluster }) => putPlacement(node.catalogue, moveLane(placement, plan, cluster, move)));
    return { text: `${move.from === undefined ? 'the lead' : 'a copy'} of lane ${move.lane} is moving to node ${move.to}` };
  }),
  answerer(CLUSTER_UNPIN, async (node, { lane }) => {
    await record(node, ({ placement }) => putPlacement(node.catalogue, unpinLane(placement, lane)));
    return { text: `lane ${lane} is no longer pinned` };
  }),
  answerer(CLUSTER_DRAIN, async (node, { node: wanted }) => {
    await record(node, ({ placement, plan }) => putPlacement(node.catalogue, drainNode(placement, plan, wanted)));
    return { text: `node ${wanted} is being drained` };
  }),
  answerer(CLUSTER_UNDRAIN, async (node, { node: wanted }) => {
    await record(node, ({ placement, plan }) => putPlacement(node.catalogue, undrainNode(placement, plan, wanted)));
    return { text: `node ${wanted} takes leads and copies again` };
  }),
  answerer(CLUSTER_REPLICAS, async (node, { count }) => {
    await record(node, ({ union }) => putUnion(node.catalogue, { ...union, replicas: count }));
    return { text: `the number of copies is set to ${count}` };
  }),
];

async function record(node: AskedNode, commandOf: (current: Current) => Command): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    const [outcome] = await node.changeCatalogue([commandOf(currentOf(node))]);
    if (outcome.isOk) return;
    if (attempt === ATTEMPTS_MAX) throw new BrokerError('RMQ-1031', `(${outcome.detail})`);
  }
}

function currentOf({ cluster, catalogue }: AskedNode): Current {
  const plan = cluster?.plan ?? null;
  const union = unionOf(catalogue);
  if (cluster === null || plan === null || union?.state !== 'founded')
    throw new BrokerError('RMQ-1031', '(this node has no replicated lanes)', {
      cure: 'Ask a member of a cluster that has the role broker or journal',
    });
  return { cluster, plan, union, placement: placementOfPlan(catalogue, plan) };
}
