import type { NodeId } from '../../../raft/messages.js';
import type { ClusterPlan } from '../formation/ports.js';
import type { Directory } from './directory.js';

/**
 * Whether a node lacks a link that one of its neighbours has, beside all of its own. Each of its lanes may have a majority then, but they cannot
 * exchange transaction markers, wills or retained messages with the lanes of the missing node. The neighbour's could.
 * @param journalNodes only these lead lanes. @param linksOf the nodes that one is linked to, with itself; null if that is not known.
 */
export function isPartlyCutOff(
  node: NodeId,
  journalNodes: readonly NodeId[],
  linksOf: (node: NodeId) => readonly NodeId[] | null,
): boolean {
  const links = linksOf(node);
  const linked = journalNodes.filter((other) => links?.includes(other) === true);
  if (linked.length === journalNodes.length) return false;
  return linked.some((neighbour) => {
    const its = linksOf(neighbour)?.filter((other) => journalNodes.includes(other)) ?? [];
    return its.length > linked.length && linked.every((other) => its.includes(other));
  });
}

/** `isPartlyCutOff`, judged by the links that the nodes have announced. */
export function seemsPartlyCutOff(node: NodeId, { nodes }: ClusterPlan, directory: Directory): boolean {
  const journalNodes = nodes.flatMap(({ id, roles }) => (roles.includes('journal') ? [id] : []));
  return isPartlyCutOff(node, journalNodes, (other) => directory.threadsOf(other).at(0)?.[1].linked ?? null);
}
