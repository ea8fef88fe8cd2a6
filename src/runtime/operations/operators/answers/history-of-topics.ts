import { isRoutingName } from '../../../../base/tenant-names.js';
import { isTopicName } from '../../../../broker/topics/names/topic-syntax.js';
import type { SubjectSample } from '../../watch/subject-history.js';
import type { HistorySource } from './history-source.js';
import { showTopic } from './topic-tree-answers.js';

/** Only topics that an operator has opened are sampled: there may be millions of others. */
export const TOPIC_HISTORY: HistorySource = {
  gauges: ['messagesIn', 'bytesIn'],
  counters: [],
  async sample(node, watched) {
    const samples: SubjectSample[] = [];
    for (const { tenant, name } of watched.filter((subject) => isTopicName(subject.name) && !isRoutingName(subject.name))) {
      const { messagesRate, bytesRate, silent } = await showTopic(node, { tenant, topic: name });
      if (silent.every((shard) => node.shards.isUnlinked(shard)))
        samples.push({ tenant, name, values: { messagesIn: messagesRate, bytesIn: bytesRate } });
    }
    return samples;
  },
};
