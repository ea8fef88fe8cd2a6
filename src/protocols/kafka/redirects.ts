import type { GroupId } from '../../journal/ports.js';
import type { KafkaNode } from './ports.js';

const NO_REDIRECTS = (): boolean => false;

/**
 * Says which log groups a client must ask another broker about. Normally a broker passes such requests on, so the client gets no error and
 * may never learn of other brokers. A broker that is leaving answers NOT_LEADER_OR_FOLLOWER instead, which makes every client ask for
 * metadata. Closing the connection is not enough: librdkafka does not ask when it reconnects to the only broker that it knows.
 */
export function redirectsOf(node: KafkaNode, listener: number): (group: GroupId) => boolean {
  if (!node.isLeaving) return NO_REDIRECTS;
  const { self, placementOf } = node.clusterFor(listener);
  return (group) => placementOf(group).leader !== self;
}
