import { levelHas, levelOfVersion } from '../../base/features.js';
import type { ConfigurationState, NodeId } from '../../raft/messages.js';
import { isBrokerOnly, isRetired } from '../catalogue/apply-nodes.js';
import { mayBeSameCluster } from '../cluster-id.js';
import { liveNodes } from '../cluster-records.js';
import { hasFeature } from '../feature-level.js';
import type { CatalogueReader } from '../ports.js';
import type { NodeIdentity } from '../store/identity.js';
import type { Hello, Refusal } from './frames.js';

/**
 * Why another node may not connect to this one; null: it may. A refusal must not reveal the cluster's id or a node's UUID: while
 * `hasPeerWithoutToken` holds, a caller who knows both passes for that node.
 * @param introduced the members that this node knows from joining, while its own copy of the catalogue is behind.
 */
export function refusalOf(
  { clusterId, nodeId, uuid }: Hello,
  self: NodeIdentity,
  { voters, learners }: ConfigurationState,
  reader: CatalogueReader,
  introduced: ReadonlyMap<NodeId, string> = new Map(),
): Refusal | null {
  if (!mayBeSameCluster(clusterId, self.clusterId)) return { code: 'wrong-cluster', text: 'the nodes belong to different clusters' };
  const known = reader.get('node', { id: nodeId });
  if (known === null) {
    const mayBe = voters.includes(nodeId) || learners.includes(nodeId) || introduced.has(nodeId) || reader.get('cluster', {}) === null;
    return mayBe ? null : { code: 'unknown', text: `node ${nodeId} does not exist` };
  }
  if (isRetired(known) || (known.uuid !== uuid && !voters.includes(nodeId) && isBrokerOnly(known)))
    return introduced.has(nodeId) ? null : { code: 'retired', text: `the lease of node ${nodeId} has ended` };
  if (known.uuid !== uuid) return { code: 'identity', text: `node id ${nodeId} belongs to a node with another UUID` };
  if (known.state === 'removed') return { code: 'removed', text: `node ${nodeId} was removed from the cluster` };
  if (nodeId === self.nodeId) return { code: 'unknown', text: `node ${nodeId} is the node that was called` };
  return null;
}

export function sendsTokenWithoutTls(version: string): boolean {
  return levelHas(levelOfVersion(version), 'plain-peer-token');
}

/** Whether a rolling upgrade has still to reach another member. It is false for a single node, and for one without a catalogue. */
export function hasPeerWithoutToken(self: NodeId, reader: CatalogueReader): boolean {
  if (hasFeature(reader, 'plain-peer-token')) return false;
  return liveNodes(reader).some(({ id, version }) => id !== self && !sendsTokenWithoutTls(version));
}

/** Where the other members are. @param firstPeers those of the settings, as long as the catalogue does not say. */
export function peerAddresses(
  self: NodeId,
  { voters, votersOutgoing, learners }: ConfigurationState,
  reader: CatalogueReader,
  firstPeers: ReadonlyMap<NodeId, string>,
): ReadonlyMap<NodeId, string> {
  const addresses = new Map<NodeId, string>();
  for (const id of [...voters, ...votersOutgoing, ...learners]) {
    const address = reader.get('node', { id })?.address ?? firstPeers.get(id);
    if (id !== self && address !== undefined) addresses.set(id, address);
  }
  // A node that joins knows no member yet; the one that it asked to join is the way in.
  if (addresses.size === 0) for (const [id, address] of firstPeers) if (id !== self) addresses.set(id, address);
  return addresses;
}
