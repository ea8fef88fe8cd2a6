import type { GroupId } from '../../journal/ports.js';
import type { KafkaNode } from './ports.js';

/**
 * Whether a client must take its requests about a log group to another broker. Normally a broker passes such requests on, so the client gets
 * no error and may never learn of other brokers. A broker that is leaving answers NOT_LEADER_OR_FOLLOWER instead, which makes every client ask
 * for metadata. Closing the connection is not enough: librdkafka does not ask when it reconnects to the only broker that it knows.
 */
export function isRedirected(node: KafkaNode, listener: number, group: GroupId): boolean {
  if (!node.isLeaving) return false;
  const { self, placementOf } = node.clusterFor(listener);
  return placementOf(group).leader !== self;
}
