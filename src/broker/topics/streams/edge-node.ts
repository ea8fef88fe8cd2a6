import type { KeyTemplate } from '../../core/model.js';
import { parseTemplate } from './key-template.js';

const NAMESPACE = new TextEncoder().encode('spBv1.0/');
const SLASH = 0x2f;

/**
 * Names the Sparkplug edge node that a topic belongs to. Births, data and deaths of an edge node have different topics but one sequence
 * of numbers, so they have to share a partition to stay in order.
 */
export const EDGE_NODE_KEY: KeyTemplate = parseTemplate('{level:1}/{level:2}/{level:4}');

/** Recognizes spBv1.0/<group>/<message type>/<edge node>[/<device>] (Sparkplug 3.0 §4.1). The STATE topics of hosts have three levels. */
export function isOfEdgeNode(topic: Uint8Array, from: number, to: number): boolean {
  for (let at = 0; at < NAMESPACE.length; at += 1) if (from + at === to || topic[from + at] !== NAMESPACE[at]) return false;
  let levels = 2;
  for (let at = from + NAMESPACE.length; at < to; at += 1) {
    if (topic[at] !== SLASH) continue;
    if (topic[at - 1] === SLASH || at === to - 1) return false;
    levels += 1;
  }
  return levels === 4 || levels === 5;
}
