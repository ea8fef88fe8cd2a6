import { partitionOfKey } from '../../../base/murmur2.js';
import { routingName } from '../../../base/tenant-names.js';
import { isOfCopies } from '../../../broker/topics/publish/copies.js';
import type { ReplayLog, ReplayLogs } from '../../../broker/topics/replay/ports.js';
import { CATCH_ALL, RETAINED, type StreamDefinition } from '../../../broker/topics/streams/definition.js';
import { ownTopicOf } from '../../../broker/topics/streams/held-topics.js';
import type { StreamResolver } from '../../../broker/topics/streams/stream-resolver.js';
import { partitionKeyOf, partitionOf, streamOf } from '../../../journal/partition-key.js';
import type { PartitionLog } from '../../../journal/ports.js';
import type { ShardJournal } from '../../../journal/shard-journal.js';

/** The logs of this shard for a filter of a tenant that is read from the past on. */
export function replayLogs(journal: ShardJournal, resolver: StreamResolver): ReplayLogs {
  return (tenant, filter) => {
    const streams = [...resolver.streams].filter((stream) => stream.tenant === tenant && stream.name !== RETAINED);
    const partitionsOf = (some: readonly StreamDefinition[]): ReplayLog[] => {
      const byId = new Map(some.map((stream) => [stream.id, stream]));
      return (some.length === 0 ? [] : journal.groups).flatMap((group) =>
        [...group.partitions()].flatMap((log) => {
          const stream = byId.get(streamOf(log.key));
          return stream === undefined || isOfCopies(partitionOf(log.key)) ? [] : [sourceOf(resolver, stream, log)];
        }),
      );
    };
    if (/[+#]/.test(filter)) return partitionsOf(streams);
    const target = resolver.resolve(routingName(tenant, filter));
    const home = target === null ? undefined : journal.find(partitionKeyOf(target.stream, target.partition));
    const stream = streams.find(({ id }) => id === target?.stream);
    // Producers put records of a stream's own topic into any of its partitions.
    const others = partitionsOf(streams.filter(({ name }) => ownTopicOf(name) === filter)).filter(
      ({ log }) => log.hasWholeBatches && log !== home,
    );
    if (target === null || stream === undefined) return others;
    // Kafka producers, and versions up to format 8, choose the partition of a Sparkplug topic by the whole topic.
    const byKey = journal.find(partitionKeyOf(target.stream, partitionOfKey(target.key, stream.partitions)));
    const homes = [...new Set([byKey, home])].flatMap((log) => (log === undefined ? [] : sourceOf(resolver, stream, log)));
    return [...homes, ...others];
  };
}

/** A topic that the broker wrote holds, wherever it goes by now. One of a producer is judged as for subscribers (broker/topics/publish/hand-out.ts). */
function sourceOf(resolver: StreamResolver, { id, tenant, name }: StreamDefinition, log: PartitionLog): ReplayLog {
  if (name === CATCH_ALL || !log.hasWholeBatches) return { log, topicOf: (named) => named };
  const own = ownTopicOf(name);
  return { log, topicOf: (named) => (named !== null && resolver.resolve(routingName(tenant, named))?.stream === id ? named : own) };
}
