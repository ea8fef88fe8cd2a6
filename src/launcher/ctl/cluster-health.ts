import { CLUSTER_HEALTH, type Membership } from '../../admin/questions/cluster.js';
import { CLUSTER_LANES, type ClusterLanes, type LaneCopyRow } from '../../admin/questions/cluster-lanes.js';
import { bytesText, counted, numberText } from './columns.js';
import type { NodeClient } from './node-client.js';

/* What a node says of its place in the cluster, and of the lanes. */

export interface ClusterHealth {
  readonly membership: Membership;
  /** Both lists are empty unless the node is a member. */
  readonly placement: Pick<ClusterLanes, 'nodes' | 'lanes' | 'isSplitDue' | 'isSplitPostponed' | 'isPlanning'>;
}

/** @throws as `NodeClient.ask`. */
export async function askHealth(node: NodeClient): Promise<ClusterHealth> {
  const membership = await node.put(CLUSTER_HEALTH, {});
  return { membership, placement: membership.mode === 'member' ? await node.put(CLUSTER_LANES, {}) : { nodes: [], lanes: [] } };
}

/** The state of a copy, with its progress or lag. */
export function copyText({ state, lagEntries, copiedBytes, totalBytes }: LaneCopyRow): string {
  if (state === 'filling') return `filling, ${bytesText(copiedBytes)} of ${bytesText(totalBytes)}`;
  return state === 'behind' ? `behind by ${numberText(lagEntries ?? 0)} ${lagEntries === 1 ? 'entry' : 'entries'}` : state;
}

/** `lane 3`, `lanes 0, 1, 2`. A long list is cut. */
export function lanesText(lanes: readonly { readonly lane: number }[]): string {
  const shown = lanes.slice(0, 16).map(({ lane }) => lane);
  const more = lanes.length > shown.length ? ` and ${counted(lanes.length - shown.length, 'other')}` : '';
  return `${lanes.length === 1 ? 'lane' : 'lanes'} ${shown.join(', ')}${more}`;
}
