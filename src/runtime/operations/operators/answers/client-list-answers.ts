import { CLIENTS, type ClientsAsk, type ConnectedClient, DISCONNECT, type DisconnectAsk } from '../../../../admin/questions/clients.js';
import type { CountedPage, Done } from '../../../../admin/questions/question.js';
import { addClient, addRanks } from '../../../../broker/operator/client-sums.js';
import { FirstKeys } from '../../../../broker/operator/first-keys.js';
import { counted } from '../../../../broker/topics/observe/sentences.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { clientNotFound } from './client-details-answer.js';
import { cursorInOrder, placeInOrder } from './pages.js';

/** broker/operator/connected-clients.ts explains the two steps. */
export async function listClients(node: AskedNode, { after, limit, sort, ...filter }: ClientsAsk): Promise<CountedPage<ConnectedClient>> {
  const place = placeInOrder(after, sort === 'name');
  const ranked = await node.askAll('client-ranks', { ...place, filter, sort, limit });
  const spread = new Map<string, number>();
  for (const [, ranks] of ranked.bodies) for (const [key, value] of ranks.spread) spread.set(key, addRanks(sort, spread.get(key), value));
  const values = new Map([...spread, ...ranked.bodies.flatMap(([, { single }]) => single)]);
  const first = new FirstKeys(place.after, limit, place.afterValue);
  for (const [key, value] of values) first.offer(key, value);
  const { keys } = first;
  const summed = keys.length === 0 ? { bodies: [], silent: [] } : await node.askAll('client-rows', { filter, keys });
  const rows = new Map<string, ConnectedClient>();
  for (const [shard, parts] of summed.bodies) {
    const { node: name } = node.shards.nodeField(shard);
    for (const [key, part] of parts) {
      const known = rows.get(key);
      const nodes = name === undefined ? {} : { nodes: [...new Set([...(known?.nodes ?? []), name])] };
      rows.set(key, { ...addClient(known, part), ...nodes });
    }
  }
  // Clients may have left, and rates may have changed, between the two steps.
  const items = keys.flatMap((key) => rows.get(key) ?? []);
  if (sort !== 'name') items.sort((left, right) => right[sort] - left[sort]);
  const last = keys.at(-1);
  const isCut = first.isCut || ranked.bodies.some(([, ranks]) => ranks.isCut);
  return {
    items,
    next: isCut && last !== undefined ? cursorInOrder(values.get(last) ?? 0, last) : null,
    total: ranked.bodies.reduce((sum, [, { singleTotal }]) => sum + singleTotal, spread.size),
    silent: [...new Set([...ranked.silent, ...summed.silent])],
  };
}

async function disconnect(node: AskedNode, ask: DisconnectAsk): Promise<Done> {
  const { bodies, silent } = await node.askAll('disconnect-connections', ask);
  const closed = bodies.reduce((sum, [, count]) => sum + count, 0);
  if (closed === 0) throw clientNotFound(node, ask.clientId, silent);
  const missed = silent.length === 0 ? '' : `; ${node.shards.text(silent)} did not answer and may have more`;
  return { text: `closed ${counted(closed, 'connection')} of client "${ask.clientId}"${missed}` };
}

export const CLIENT_LIST_ANSWERS: readonly Answerer[] = [answerer(CLIENTS, listClients), answerer(DISCONNECT, disconnect)];
