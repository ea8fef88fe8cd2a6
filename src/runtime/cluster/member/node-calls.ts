import type { NodeId } from '../../../raft/messages.js';
import type { ClusterPlan, PlanNode } from '../formation/ports.js';
import type { ClusterView } from './ports.js';

/* Calls from the main thread of this node to the main threads of the others. operators/answers/peer-requests.ts serves them. */

/** A node answers from the memory of its main thread, so one that needs longer counts as silent. */
export const NODE_ANSWER_MS_MAX = 3000;

export function nameOfNode(plan: ClusterPlan, node: NodeId): string {
  return plan.nodes.find(({ id }) => id === node)?.name ?? String(node);
}

export function otherNodes(plan: ClusterPlan): readonly PlanNode[] {
  return plan.nodes.filter(({ id }) => id !== plan.self);
}

/** @returns the unchecked answer; null if the node is not linked, fails, or does not answer in time. */
export function callNode(cluster: ClusterView, node: NodeId, request: object, msMax: number = NODE_ANSWER_MS_MAX): Promise<unknown> {
  if (!cluster.isLinked(node)) return Promise.resolve(null);
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(null), msMax).unref();
    cluster.askNode(node, request, (answer) => {
      clearTimeout(timer);
      resolve(answer);
    });
  });
}
