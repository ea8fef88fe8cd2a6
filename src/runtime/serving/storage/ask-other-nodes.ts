import type { Sightings } from '../../../storage/objects/probe.js';
import { callNode, otherNodes } from '../../cluster/member/node-calls.js';
import type { ClusterView } from '../../cluster/member/ports.js';

/** Asks the other journal nodes whether their stores have an object. A node that is away, older or cannot reach its store is in neither list. */
export async function askOtherNodes(cluster: ClusterView, name: string): Promise<Sightings> {
  const nodes = cluster.plan === null ? [] : otherNodes(cluster.plan).filter(({ roles }) => roles.includes('journal'));
  const replies = await Promise.all(nodes.map(({ id }) => callNode(cluster, id, { kind: 'has-object', name })));
  const namesWith = (answer: boolean): string[] =>
    nodes.filter((_, at) => Reflect.get(Object(replies[at]), 'body') === answer).map((node) => node.name);
  return { seenBy: namesWith(true), missedBy: namesWith(false) };
}
