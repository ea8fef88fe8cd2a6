import { routingName } from '../../base/tenant-names.js';
import { isOfCopies } from '../../broker/publish/copies.js';
import type { ReplayLog, ReplayLogs } from '../../broker/replay/ports.js';
import { CATCH_ALL, RETAINED, type StreamDefinition } from '../../broker/streams/definition.js';
import { ownTopicOf } from '../../broker/streams/held-topics.js';
import type { StreamResolver } from '../../broker/streams/stream-resolver.js';
import { partitionKeyOf, partitionOf, streamOf } from '../../journal/partition-key.js';
import type { ShardJournal } from '../../journal/shard-journal.js';

/** The logs of this shard for a filter of a tenant that is read from the past on. */
export function replayLogs(journal: ShardJournal, resolver: StreamResolver): ReplayLogs {
  return (tenant, filter) => {
    const isExact = !/[+#]/.test(filter);
    const target = isExact ? resolver.resolve(routingName(tenant, filter)) : null;
    const logs: ReplayLog[] = [];
    const whole = new Map<number, ReplayLog['topicOf']>();
    for (const stream of resolver.streams) {
      if (stream.tenant !== tenant || stream.name === RETAINED) continue;
      // Records of a stream's own topic lie in any of its partitions.
      if (!isExact || ownTopicOf(stream.name) === filter) whole.set(stream.id, topicRule(resolver, stream));
      else if (stream.id === target?.stream) {
        const log = journal.find(partitionKeyOf(stream.id, target.partition));
        if (log !== undefined) logs.push({ log, topicOf: topicRule(resolver, stream) });
      }
    }
    if (whole.size === 0) return logs;
    for (const group of journal.groups)
      for (const log of group.partitions()) {
        const topicOf = whole.get(streamOf(log.key));
        if (topicOf !== undefined && !isOfCopies(partitionOf(log.key))) logs.push({ log, topicOf });
      }
    return logs;
  };
}

/** As for subscribers (broker/publish/hand-out.ts). Any topic may have gone to the catch-all stream before it had another. */
function topicRule(resolver: StreamResolver, { id, tenant, name }: StreamDefinition): ReplayLog['topicOf'] {
  if (name === CATCH_ALL) return (named) => named;
  const own = ownTopicOf(name);
  return (named) => (named !== null && resolver.resolve(routingName(tenant, named))?.stream === id ? named : own);
}
