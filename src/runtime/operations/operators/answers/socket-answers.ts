import type { VerbName, VerbRequest } from '../../../../admin/questions/socket-verbs.js';
import type { ClusterQuestion } from '../../../cluster/formation/ports.js';
import type { RecordLook } from '../../../serving/shard/questions.js';
import type { AskedNode } from './answerer.js';

const askCluster = (node: AskedNode, request: ClusterQuestion): Promise<object> => node.askCluster(request);

/** Translates the verbs of the control socket into the calls that the registry's answers use too. */
const ANSWERS: { readonly [Name in VerbName]: (node: AskedNode, request: VerbRequest<Name>) => Promise<object> } = {
  'stream-list': ({ streams }, { tenant }) => streams.list(tenant),
  'stream-describe': ({ streams }, { name, tenant }) => streams.describe(name, tenant),
  'stream-create': ({ streams }, { stream, tenant }) => streams.create(stream, tenant),
  'stream-change': ({ streams }, { name, changes, tenant }) => streams.change(name, changes, tenant),
  'stream-delete': ({ streams }, { name, tenant }) => streams.delete(name, tenant),
  'stream-read': ({ streams }, { stream, from, key, search }) => streams.read(stream, from, recordFilter(key, search)),
  'stream-seek': ({ streams }, { stream, timestampMs }) => streams.seek(stream, timestampMs),
  'session-list': ({ sessions }, { after, limit, match }) =>
    sessions.list({ after, limit, match, sort: 'name', afterValue: 0, tenant: '' }),
  'session-show': ({ sessions }, { clientId }) => sessions.show(clientId),
  'session-delete': ({ sessions }, { clientId }) => sessions.delete(clientId),
  'journal-status': journalStatus,
  'cluster-status': askCluster,
  'cluster-members': askCluster,
  'cluster-health': askCluster,
  'cluster-begin-anew': askCluster,
  'cluster-join': askCluster,
  'cluster-transfer': askCluster,
  'cluster-leave': askCluster,
  'cluster-unite': askCluster,
};

export function answerVerb<Name extends VerbName>(node: AskedNode, name: Name, request: VerbRequest<Name>): Promise<object> {
  return ANSWERS[name](node, request);
}

async function journalStatus(node: AskedNode): Promise<object> {
  const { bodies, silent } = await node.askShards({ kind: 'journal' });
  return { shards: bodies.map(([shard, report]) => ({ shard, ...node.shards.nodeField(shard), ...report })), silent };
}

/** @returns null if all records are wanted. */
function recordFilter(key = '', search = ''): RecordLook | null {
  if (key === '' && search === '') return null;
  return { key, search, fieldBytesMax: Number.POSITIVE_INFINITY, recordsMax: Number.POSITIVE_INFINITY };
}
