import { randomFillSync } from 'node:crypto';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import type { ResourceKind } from '../../../metadata/catalogue/resources.js';
import { MetadataClient } from '../../../metadata/client/metadata-client.js';
import { lookUpAhead } from '../../../metadata/client/name-resolver.js';
import { liveNodes } from '../../../metadata/cluster-records.js';
import { ClusterService, type JoinRequest as JoinCall, Membership } from '../../../metadata/grpc/generated/robustmq/v1/cluster.js';
import { NODE_ROLE } from '../../../metadata/grpc/wire-words.js';
import type { MetadataNode } from '../../../metadata/metadata-node.js';
import { sendsTokenWithoutTls } from '../../../metadata/peers/known-peers.js';
import type { PeerTls } from '../../../metadata/peers/peer-transport.js';
import type { SelfDescription } from '../../../metadata/registration.js';
import type { NodeIdentity } from '../../../metadata/store/identity.js';
import type { NodeId } from '../../../raft/messages.js';
import { countFromSettings } from '../connectors/settings-origin.js';
import { countUnchangedAccounts } from './bootstrap-marks.js';

/** What an operator made, and would lose. */
const OWN_KINDS: readonly ResourceKind[] = [
  'user',
  'acl-rule',
  'ban',
  'offset',
  'retained-settings',
  'auto-subscription',
  'topic-rewrite',
  'connector',
  'rule',
  'secret',
  'schema',
  'client-quota',
  'operator',
  'api-token',
  'vhost',
  'permission',
];
const STREAMS_MAX = 1_000_000;

export interface JoinRequest {
  readonly address: string;
  readonly token: string;
  /** `metadata.token` of this node. */
  readonly ownToken: string;
  readonly self: SelfDescription;
  /** The cluster that the node is in: it gives that up, and could not come back to it. */
  readonly ownClusterId: string;
  /** A broker that returns must not register with any other cluster than this one. */
  readonly onlyClusterId?: string;
  /** A request with the UUID of an earlier one gets the same node id. */
  readonly uuid: string;
  readonly tls: PeerTls | null;
  readonly clock: Clock;
}

export interface Joined {
  readonly identity: NodeIdentity;
  readonly peers: ReadonlyMap<NodeId, string>;
}

/** Why this node may not give up its own metadata, in words; null if there is nothing to lose. */
export function faultOfJoining(node: MetadataNode, hasMessages: boolean): string | null {
  if (!node.isAlone || liveNodes(node.reader).length > 1) return 'this node is already in a cluster with other nodes; it must leave first';
  if (node.address === '') return 'cluster nodes need grpc.enabled = true';
  const { reader } = node;
  const [stream] = reader
    .list('stream', { limit: STREAMS_MAX })
    .filter(({ origin }) => origin === 'command' || (origin === 'settings' && hasMessages));
  if (stream !== undefined)
    return `this node has the stream "${stream.name}", whose records would be mistaken for those of another stream; start it with an empty data_path`;
  if (reader.count('tenant') > 1) return 'this node has its own tenants; start it with an empty data_path';
  const kind = OWN_KINDS.find((it) => reader.count(it) > countUnchangedAccounts(reader, it) + countFromSettings(reader, it));
  return kind === undefined ? null : `this node has its own objects of the kind ${kind}; start it with an empty data_path`;
}

/** Why this node may not go on without the others, in words; null if they are lost as far as it can see. */
export function faultOfGoingOnAlone(node: MetadataNode, hasLostLanes: boolean): string | null {
  if (hasLostLanes) return null;
  if (node.isAlone) return 'this node is already a single-node cluster';
  if (node.leader !== 0)
    return 'the cluster has a leader, so a majority of its voters is available; remove lost nodes with `cluster leave`';
  return null;
}

/** Asks any node of the cluster; its leader allocates the number. @throws BrokerError RMQ-1029, RMQ-1032, RMQ-1034. */
export async function askToJoin(request: JoinRequest): Promise<Joined> {
  const { address, token, ownToken, self, ownClusterId, onlyClusterId, uuid, tls, clock } = request;
  await lookUpAhead(address);
  const client = clientOfMember({ address, token, tls, clock });
  try {
    const there = await client.call(ClusterService.status, {});
    if (onlyClusterId !== undefined && there.clusterId !== onlyClusterId)
      throw new BrokerError('RMQ-1034', `(${address} belongs to another cluster)`);
    if (there.clusterId === ownClusterId)
      throw new BrokerError('RMQ-1034', `(${address} is this node itself, or a member of its cluster)`, {
        cure: 'Pass the address of a node in the cluster to join',
      });
    if (ownToken !== '' && ownToken !== token)
      throw new BrokerError(
        'RMQ-1034',
        '(metadata.token of this node is not the token of the cluster, so other nodes would refuse its links)',
        {
          cure: 'Set metadata.token to the token of the cluster, and restart this node',
        },
      );
    // Without a catalogue, this node could not tell an old leader from any other local program.
    if (tls === null && onlyClusterId === undefined) {
      const { members } = await client.call(ClusterService.members, {});
      const old = members.filter(({ membership, version }) => membership === Membership.VOTER && !sendsTokenWithoutTls(version));
      if (old.length > 0)
        throw new BrokerError('RMQ-1034', '(without grpc.tls, nodes before version 0.12 do not send the token of the cluster)', {
          cure: `Upgrade these nodes first: ${old.map(({ name }) => name).join(', ')}`,
        });
    }
    const call: JoinCall = {
      uuid,
      name: self.name,
      address: self.address,
      roles: self.roles.map((role) => NODE_ROLE.toWire(role)),
      version: self.version,
    };
    const { clusterId, nodeId, peers } = await client.call(ClusterService.join, call);
    return { identity: { clusterId, nodeId, uuid }, peers: new Map(peers.map(({ id, address: at }) => [id, at])) };
  } finally {
    client.close();
  }
}

export function clientOfMember({ address, token, tls, clock }: Pick<JoinRequest, 'address' | 'token' | 'tls' | 'clock'>): MetadataClient {
  return new MetadataClient({
    addresses: [address],
    token,
    tls: tls === null ? null : { ca: tls.ca, peerName: tls.peerName, own: { cert: tls.cert, key: tls.key } },
    clock,
    fillRandom: (bytes) => void randomFillSync(bytes),
  });
}
