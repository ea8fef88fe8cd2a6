import { BrokerError } from '../../../base/errors.js';
import { LEVEL_MAX } from '../../../base/features.js';
import type { ResourceRecord } from '../../../metadata/catalogue/resources.js';
import { liveNodes, unionOf } from '../../../metadata/cluster-records.js';
import { levelOf } from '../../../metadata/feature-level.js';
import type { ClusterAnswer } from '../../../metadata/grpc/ports.js';
import { lossByLeaving } from '../../../metadata/membership.js';
import type { NodeAccess } from '../../../metadata/node-access.js';
import type { ClusterQuestion } from '../../cluster/formation/ports.js';

const ANSWER_MS_MAX = 15_000;

/** What operators ask of the cluster. Plain data. @throws BrokerError RMQ-1023, RMQ-1029, RMQ-1034. */
export async function answerCluster(
  access: NodeAccess,
  question: Exclude<ClusterQuestion, { readonly verb: 'cluster-join' } | { readonly verb: 'cluster-begin-anew' }>,
): Promise<object> {
  switch (question.verb) {
    case 'cluster-status': {
      const status = access.status();
      const nameOf = (id: number): string => access.reader.get('node', { id })?.name ?? '';
      return { ...status, nodeName: nameOf(status.nodeId), leaderName: nameOf(status.leader) };
    }
    case 'cluster-members':
      return { members: access.members() };
    case 'cluster-health':
      return healthOf(access);
    case 'cluster-leave':
      return await leave(access, question);
    case 'cluster-transfer': {
      const { id, name } = findNode(access, question.node);
      const isDone = succeeded(await new Promise<ClusterAnswer>((resolve) => access.transfer(id, ANSWER_MS_MAX, resolve)));
      if (!isDone) throw new BrokerError('RMQ-1034', `(${name} did not become the leader in time)`);
      return { text: `node ${name} (${id}) is now the leader` };
    }
  }
}

/** The cluster status from the catalogue. On a node with shards, the main thread adds the node's mode (formation/cluster-commands.ts). */
function healthOf({ reader, node }: NodeAccess): object {
  const { clusterId, nodeId } = node.identity;
  const union = unionOf(reader);
  return {
    ...{ clusterId, nodeId, mode: 'metadata', reason: '', isForming: false },
    ...{ level: levelOf(reader), levelMax: LEVEL_MAX, isOneBroker: union !== null, replicas: union?.replicas ?? 1 },
    nodes: liveNodes(reader).map(({ id, name, roles, state }) => ({ id, name, roles, state })),
  };
}

async function leave(access: NodeAccess, question: Extract<ClusterQuestion, { readonly verb: 'cluster-leave' }>): Promise<object> {
  const node = findNode(access, question.node);
  const { id, name, roles } = node;
  const change = async (verb: 'leave' | 'beginLeaving' | 'cancelLeaving'): Promise<boolean> =>
    succeeded(await new Promise<ClusterAnswer>((resolve) => access[verb](id, ANSWER_MS_MAX, resolve)));
  if (question.cancels === true) {
    if (!(await change('cancelLeaving'))) throw unknownOutcome();
    return { text: `node ${name} (${id}) stays in the cluster` };
  }
  if (roles.includes('journal') && unionOf(access.reader)?.state === 'founded') {
    if (!(await change('beginLeaving'))) throw unknownOutcome();
    return { text: `node ${name} (${id}) is leaving; it is removed when its copies are on other nodes` };
  }
  const loss = question.discardsMessages ? null : lossByLeaving(access.reader, node);
  if (loss !== null) throw new BrokerError('RMQ-1034', `(${loss})`, { cure: 'Pass --discard-messages to accept the loss' });
  const isDone = await change('leave');
  return { text: isDone ? `node ${name} (${id}) has left` : `node ${name} (${id}) is leaving; the leader will complete the removal` };
}

function unknownOutcome(): BrokerError {
  return new BrokerError('RMQ-1029', '(the change may have been applied; check before you retry)');
}

/** Finds a node by number, or by the name of one that is not removed. */
function findNode(access: NodeAccess, wanted: string): ResourceRecord<'node'> {
  const nodes = liveNodes(access.reader);
  const named = nodes.filter(({ name }) => name === wanted);
  const found = nodes.find(({ id }) => String(id) === wanted) ?? named[0];
  if (named.length > 1 && named.includes(found))
    throw new BrokerError('RMQ-1034', `(the nodes ${named.map(({ id }) => id).join(' and ')} have the name "${wanted}")`, {
      cure: 'Pass the id of the node; `robust-ctl cluster members` shows it',
    });
  if (found === undefined)
    throw new BrokerError('RMQ-1023', `(node "${wanted}")`, { cure: 'List the nodes with `robust-ctl cluster members`' });
  return found;
}

/** @returns false if it has begun and its outcome is not known. */
function succeeded(answer: ClusterAnswer): boolean {
  if (answer.kind === 'done') return true;
  if (answer.kind === 'unknown') return false;
  if (answer.kind === 'refused') throw new BrokerError('RMQ-1034', `(${answer.why})`);
  throw new BrokerError(answer.kind === 'busy' ? 'RMQ-1033' : 'RMQ-1029', `(${answer.kind})`);
}
