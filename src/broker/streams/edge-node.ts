/** spBv1.0/<group>/<message type>/<edge node>[/<device>] (Sparkplug 3.0 §4.1). The STATE topics of host applications have three levels. */
const SPARKPLUG_TOPIC = /^(spBv1\.0\/[^/]+)\/[^/]+(\/[^/]+)(?:\/[^/]+)?$/;

/**
 * Names the Sparkplug edge node that a topic belongs to, or returns null for any other topic. Births, data and deaths of an edge node have
 * different topics but one sequence of numbers, so they have to share a partition to stay in order.
 */
export function edgeNodeOf(topic: string): string | null {
  const match = SPARKPLUG_TOPIC.exec(topic);
  return match === null ? null : match[1] + match[2];
}
