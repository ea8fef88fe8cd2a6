/**
 * Mosquitto's topics do not say which node they describe, so the values of several nodes would mix. In a cluster, every front of a node
 * therefore delivers them to its own subscribers, and to no other shard.
 */
export function namesNoNode(topic: string): boolean {
  return topic.startsWith('$SYS/broker/');
}
