import { sessionKey } from '../../../base/tenant-names.js';
import type { SubjectSample } from '../../watch/subject-history.js';
import { lagOf, readGroups } from './group-answers.js';
import type { HistorySource } from './history-source.js';
import { PartitionSpans } from './partition-spans.js';

export const GROUP_HISTORY: HistorySource = {
  gauges: ['lag'],
  counters: [],
  async sample(node, watched) {
    const samples: SubjectSample[] = [];
    for (const { tenant, name } of watched) {
      const { groups } = await readGroups(node, { after: '', limit: 1, match: '', tenant: '', state: '' }, sessionKey(tenant, name));
      for (const { committed } of groups) {
        const spans = await PartitionSpans.ask(node, committed);
        const lag = committed.reduce((sum, place) => sum + (lagOf(place.offset, spans.of(place)?.[1]) ?? 0), 0);
        samples.push({ tenant, name, values: { lag } });
      }
    }
    return samples;
  },
};
