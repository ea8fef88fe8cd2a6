import {
  CLIENT_DISCONNECT,
  CLIENT_LIST,
  CLIENT_SHOW,
  type ClientAsk,
  type ClientListAsk,
  type ClientRow,
} from '../../../../admin/questions/mqtt-clients.js';
import type { CountedPage, Done } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import { sessionKey } from '../../../../base/tenant-names.js';
import type { ShardId } from '../../../../broker/core/model.js';
import type { ClientFacts } from '../../../../broker/operator/ports.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorInOrder, mergePages, placeInOrder } from './pages.js';

async function listClients(node: AskedNode, { after, limit, ...wanted }: ClientListAsk): Promise<CountedPage<ClientRow>> {
  const { sort } = wanted;
  const rankOf = (facts: ClientFacts): number => (sort === 'name' ? 0 : facts[sort]);
  const { bodies, silent } = await node.askAll('clients', { ...placeInOrder(after, sort === 'name'), limit, ...wanted });
  const pages = bodies.map(([shard, { clients, isCut }]) => ({ rows: clients.map((facts) => ({ facts, shard })), isCut }));
  const { rows, isCut } = mergePages(
    pages,
    limit,
    ({ facts }) => facts.key,
    ({ facts }) => rankOf(facts),
  );
  const last = rows.at(-1)?.facts;
  return {
    items: rows.map(({ facts, shard }) => rowOf(node, facts, shard)),
    next: isCut && last !== undefined ? cursorInOrder(rankOf(last), last.key) : null,
    total: bodies.reduce((sum, [, { total }]) => sum + total, 0),
    silent,
  };
}

async function showClient(node: AskedNode, { tenant, clientId }: ClientAsk): Promise<{ readonly client: ClientRow }> {
  const { bodies, silent } = await node.askAll('client', { key: sessionKey(tenant, clientId) });
  for (const [shard, facts] of bodies) if (facts !== null) return { client: rowOf(node, facts, shard) };
  throw noClient(node, clientId, silent);
}

async function disconnectClient(node: AskedNode, ask: ClientAsk): Promise<Done> {
  const { bodies, silent } = await node.askAll('disconnect-client', ask);
  if (!bodies.some(([, wasThere]) => wasThere)) throw noClient(node, ask.clientId, silent);
  return { text: `disconnected "${ask.clientId}"` };
}

function rowOf(node: AskedNode, { key: _, ...facts }: ClientFacts, shard: ShardId): ClientRow {
  return { ...facts, shard, ...node.shards.nodeField(shard) };
}

function noClient(node: AskedNode, clientId: string, silent: readonly ShardId[]): BrokerError {
  if (silent.length > 0)
    return new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)}; no other shard has the client "${clientId}")`);
  return new BrokerError('RMQ-1023', `(client "${clientId}" is not connected)`, { cure: 'List the clients with `robust-ctl client list`' });
}

export const CLIENT_ANSWERS: readonly Answerer[] = [
  answerer(CLIENT_LIST, listClients),
  answerer(CLIENT_SHOW, showClient),
  answerer(CLIENT_DISCONNECT, disconnectClient),
];
