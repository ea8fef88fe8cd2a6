import { type EvacuationRow, NODE_EVACUATE, NODE_EVACUATION_CANCEL, NODE_EVACUATION_LIST } from '../../../../admin/questions/evacuation.js';
import type { Question } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import type { NodeEvacuation } from '../node-evacuation.js';
import { noShards } from '../shard-poll.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';

/** A change of one node's evacuation. `here` serves other nodes, and `anywhere` passes the request on to the node that it names. */
function changeOf<A extends { readonly node: string }>(
  question: Question<A, EvacuationRow>,
  change: (evacuation: NodeEvacuation, ask: A) => void,
): { readonly here: Answerer; readonly anywhere: Answerer } {
  const changeHere = async ({ evacuation }: AskedNode, ask: A): Promise<EvacuationRow> => {
    if (evacuation === undefined) throw noShards();
    change(evacuation, ask);
    return evacuation.describe();
  };
  const changeAnywhere = async (node: AskedNode, ask: A): Promise<EvacuationRow> => {
    if (ask.node === '' || ask.node === node.about().settings.node.id) return await changeHere(node, ask);
    const { plan } = node.shards;
    const target = plan?.nodes.find(({ name }) => name === ask.node) ?? plan?.nodes.find(({ id }) => String(id) === ask.node);
    if (target === undefined) throw new BrokerError('RMQ-1023', `(node "${ask.node}")`);
    return await (target.id === plan?.self ? changeHere(node, ask) : node.others.askOne(target, question, ask));
  };
  return { here: answerer(question, changeHere), anywhere: answerer(question, changeAnywhere) };
}

function ownRows({ evacuation }: AskedNode): EvacuationRow[] {
  return evacuation === undefined ? [] : [evacuation.describe()];
}

const CHANGES = [
  changeOf(NODE_EVACUATE, (evacuation, ask) => evacuation.begin(ask)),
  changeOf(NODE_EVACUATION_CANCEL, (evacuation) => evacuation.cancel()),
];

export const EVACUATION_ANSWERS: readonly Answerer[] = [
  ...CHANGES.map(({ anywhere }) => anywhere),
  answerer(NODE_EVACUATION_LIST, async (node) => {
    const { bodies, silent } = await node.others.askAll(NODE_EVACUATION_LIST, {});
    const nodes = [...ownRows(node), ...bodies.flatMap(([, body]) => body.nodes)];
    return { nodes: nodes.sort((left, right) => left.node.localeCompare(right.node)), silent: [...silent] };
  }),
];

export const OWN_EVACUATION_ANSWERS: readonly Answerer[] = [
  ...CHANGES.map(({ here }) => here),
  answerer(NODE_EVACUATION_LIST, async (node) => ({ nodes: ownRows(node), silent: [] })),
];
