import { sessionKey } from '../../../base/tenant-names.js';
import type { SubjectSample } from '../../watch/subject-history.js';
import type { HistorySource } from './history-source.js';

export const CLIENT_HISTORY: HistorySource = {
  gauges: ['queued'],
  counters: ['messagesIn', 'messagesOut', 'bytesIn', 'bytesOut'],
  async sample(node, watched) {
    const samples: SubjectSample[] = [];
    for (const { tenant, name } of watched) {
      const { bodies } = await node.askAll('client', { key: sessionKey(tenant, name) });
      for (const [, facts] of bodies) {
        if (facts === null) continue;
        const { queued, messagesIn, messagesOut, bytesIn, bytesOut } = facts;
        samples.push({ tenant, name, values: { queued, messagesIn, messagesOut, bytesIn, bytesOut } });
      }
    }
    return samples;
  },
};
