import type { ConnectedClient } from '../../../../admin/questions/clients.js';
import { ANY_CLIENT } from '../../../../broker/operator/matching-connections.js';
import type { Subject, SubjectSample } from '../../watch/subject-history.js';
import type { AskedNode } from './answerer.js';
import { readClient } from './client-details-answer.js';
import { listClients } from './client-list-answers.js';
import type { HistorySource } from './history-source.js';

/** The clients that send and receive most are sampled too, so that they have a history before anybody opens them. */
const BUSIEST = 10;

export const CLIENT_HISTORY: HistorySource = {
  gauges: ['messagesIn', 'messagesOut', 'bytesIn', 'bytesOut', 'backlog'],
  counters: [],
  async sample(node, watched) {
    const samples: SubjectSample[] = [];
    for (const subject of watched) samples.push(...(await sampleWatched(node, subject)));
    for (const sort of ['messagesInRate', 'messagesOutRate'] as const) {
      const { items } = await listClients(node, { ...ANY_CLIENT, sort, after: '', limit: BUSIEST });
      for (const client of items)
        if (client[sort] > 0) samples.push({ tenant: client.tenant, name: client.clientId, values: ratesOf(client) });
    }
    return samples;
  },
};

async function sampleWatched(node: AskedNode, { tenant, name }: Subject): Promise<SubjectSample[]> {
  const { state, client, backlog } = await readClient(node, { tenant, clientId: name, protocol: '' });
  return state === 'unknown' ? [] : [{ tenant, name, values: { ...ratesOf(client), backlog: backlog.total } }];
}

/** An offline client has rates of 0. */
function ratesOf(client: ConnectedClient | null): SubjectSample['values'] {
  return {
    messagesIn: client?.messagesInRate ?? 0,
    messagesOut: client?.messagesOutRate ?? 0,
    bytesIn: client?.bytesInRate ?? 0,
    bytesOut: client?.bytesOutRate ?? 0,
  };
}
