import { CLUSTER_LANES } from '../../src/admin/questions/cluster-lanes.js';
import { NodeClient } from '../../src/launcher/ctl/node-client.js';
import { type ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { eventually } from '../resilience/deadline.js';

/** Waits until every lane has three copies in sync. @returns the name of each lane's leader. */
export async function leadersSeenBy({ dataPath }: ClusterNode): Promise<string[]> {
  let leaders: string[] = [];
  const isWhole = async (): Promise<boolean> => {
    const { lanes } = await new NodeClient(dataPath).put(CLUSTER_LANES, {});
    leaders = lanes.map(({ leader }) => leader ?? '');
    return lanes.length > 0 && lanes.every(({ copies }) => copies.filter(({ state }) => state === 'in-sync').length === 3);
  };
  await eventually('all copies are in sync', isWhole, DEADLINE_MS);
  return leaders;
}
