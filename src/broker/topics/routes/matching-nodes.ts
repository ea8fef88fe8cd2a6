import { levelHash } from './level-hash.js';
import { type LevelTree, levelEnd, NO_NODE, PLUS, POUND, ROOT } from './level-tree.js';

const DOLLAR = 0x24;

/**
 * Finds the nodes that a filter matches in a tree of topic names, by following only the branches that fit. Some may have no value.
 * @returns null if that takes more than `nodesMax` nodes, or the filter is deeper than the tree. The caller then looks at all nodes, in steps.
 */
export function matchingNodes<V>(tree: LevelTree<V>, filter: string, nodesMax: number): number[] | null {
  let nodesLeft = nodesMax;
  const add = (into: number[], node: number): boolean => {
    into.push(node);
    nodesLeft -= 1;
    return nodesLeft >= 0;
  };
  const addChildren = (into: number[], parent: number): boolean => {
    for (let child = tree.firstChildOf(parent); child !== NO_NODE; child = tree.nextSiblingOf(child))
      if ((parent !== ROOT || tree.firstUnitOf(child) !== DOLLAR) && !add(into, child)) return false; // MQTT-4.7.2-1.
    return true;
  };
  // All branches that fit so far, level by level: no recursion however deep the topics are.
  let frontier: number[] = [ROOT];
  for (let start = 0, depth = 1; depth < tree.depthMax; depth += 1) {
    const end = levelEnd(filter, start);
    const wildcard = end === start + 1 ? filter.charCodeAt(start) : 0;
    const next: number[] = [];
    if (wildcard === POUND) {
      // It matches the parent level too.
      const tops = start === 0 ? [] : frontier;
      if (start === 0 && !addChildren(tops, ROOT)) return null;
      for (const top of tops) {
        next.push(top);
        for (const node of tree.nodesBelow(top)) if (!add(next, node)) return null;
      }
      return next;
    }
    const hash = levelHash(filter, start, end, tree.seed);
    for (const node of frontier) {
      const child = wildcard === PLUS ? NO_NODE : tree.child(node, filter, start, end, hash);
      if (wildcard === PLUS ? !addChildren(next, node) : child !== NO_NODE && !add(next, child)) return null;
    }
    if (end === filter.length || next.length === 0) return next;
    frontier = next;
    start = end + 1;
  }
  return null;
}
