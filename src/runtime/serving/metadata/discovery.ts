import { setTimeout as delay } from 'node:timers/promises';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import { lookUpAhead } from '../../../metadata/client/name-resolver.js';
import { mayBeSameCluster } from '../../../metadata/cluster-id.js';
import { ClusterService } from '../../../metadata/grpc/generated/robustmq/v1/cluster.js';
import type { PeerTls } from '../../../metadata/peers/peer-transport.js';
import type { SelfDescription } from '../../../metadata/registration.js';
import type { NodeIdentity } from '../../../metadata/store/identity.js';
import { askToJoin, clientOfMember, type Joined } from './joining.js';

/* `metadata.join`: a node without metadata looks for its cluster before it serves, so that it never acknowledges a message by itself. */

const ANSWER_MS_MAX = 3000;
const RETRY_MS = 1000;

export interface Discovery {
  readonly addresses: readonly string[];
  readonly token: string;
  readonly self: SelfDescription;
  /** Every attempt uses this UUID, so that a lost response does not register a second node. */
  readonly uuid: string;
  /** The identity that `metadata.peers` gives this node; null if it is not one of the peers. */
  readonly asFounder: NodeIdentity | null;
  readonly tls: PeerTls | null;
  readonly clock: Clock;
  readonly log: Logger;
}

interface FoundCluster {
  readonly address: string;
  readonly clusterId: string;
  /** The ids of all nodes that ever registered, removed ones included. */
  readonly takenIds: readonly number[];
}

/** Retries until the node has joined. @returns null if the node should instead start as an initial member. */
export async function discoverCluster(discovery: Discovery): Promise<Joined | null> {
  const { addresses, self, token, asFounder, log } = discovery;
  const others = addresses.filter((address) => address !== self.address);
  let mayFound = asFounder !== null;
  for (;;) {
    const answers = await Promise.all(others.map((address) => findCluster(address, discovery)));
    const found = answers.filter((answer) => typeof answer !== 'string');
    const reasons = answers.filter((answer) => typeof answer === 'string');
    // An initial member that starts late finds its own cluster, in which its id is still free.
    mayFound &&= found.every(
      ({ clusterId, takenIds }) =>
        asFounder !== null && mayBeSameCluster(clusterId, asFounder.clusterId) && !takenIds.includes(asFounder.nodeId),
    );
    if (mayFound) return null;
    for (const { address } of found) {
      try {
        const joined = await askToJoin({ ...discovery, address, ownToken: token, ownClusterId: '' });
        log.info('metadata.joined', 'joined the cluster', { address, id: joined.identity.nodeId });
        return joined;
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error;
        reasons.push(`${address}: ${error.message}`);
      }
    }
    const why = others.length === 0 ? 'metadata.join names no other node' : reasons.join('; ');
    log.warn('metadata.not-joined', 'this node has no data and waits until it can join its cluster', { why });
    await delay(RETRY_MS);
  }
}

/** @returns the reason, as text, if there is no cluster at the address. */
async function findCluster(address: string, { token, tls, clock }: Discovery): Promise<FoundCluster | string> {
  // A slow name server must not make a running cluster look absent.
  await lookUpAhead(address);
  const client = clientOfMember({ address, token, tls, clock });
  try {
    const { clusterId } = await client.call(ClusterService.status, {}, ANSWER_MS_MAX);
    const { members } = await client.call(ClusterService.members, {}, ANSWER_MS_MAX);
    if (members.length === 0) return `${address}: its cluster has not formed yet`;
    return { address, clusterId, takenIds: members.map(({ id }) => id) };
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    return `${address}: ${error.message}`;
  } finally {
    client.close();
  }
}
