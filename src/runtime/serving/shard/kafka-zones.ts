import { laneOfGroup, shapeOfPlan } from '../../../journal/placement.js';
import type { KafkaCluster, ReadSource, ZoneReads } from '../../../protocols/kafka/ports.js';
import type { ClusterDirectory } from '../../cluster/member/directory-port.js';

export function zoneReadsOf(directory: ClusterDirectory, clusterFor: (listener: number) => KafkaCluster): ZoneReads {
  return {
    sourcesFor: (listener, rack) => {
      if (!directory.plan.nodes.some(({ zone }) => zone === rack)) return null;
      const cluster = clusterFor(listener);
      const shape = shapeOfPlan(directory.plan);
      return (group) => sourceOf(directory, cluster, laneOfGroup(group, shape), rack);
    },
    frontOf: (group) => directory.localCopies?.frontOf(group) ?? null,
    read: async (places) => (await directory.localCopies?.reader.read(places)) ?? null,
  };
}

/** As in Kafka, only the broker that Metadata names as the leader redirects a consumer, and only to a copy that is in sync. */
function sourceOf(directory: ClusterDirectory, { self, brokers }: KafkaCluster, lane: number, rack: string): ReadSource {
  const copies = directory.laneOf(lane);
  if (copies === null) return 'leader';
  const { leader, inSync } = copies;
  const inZone = directory.plan.nodes.filter(({ zone }) => zone === rack);
  if (inZone.some(({ id }) => id === leader)) return 'leader';
  const isBroker = (node: number): boolean => brokers.some(({ nodeId }) => nodeId === node);
  // A leaving broker would send the consumer back (protocols/kafka/redirects.ts).
  const able = inZone.filter(({ id, state }) => inSync.includes(id) && isBroker(id) && state !== 'leaving').map(({ id }) => id);
  if (able.includes(self)) return 'local-copy';
  return able.length > 0 && (leader === self || !isBroker(leader)) ? able[lane % able.length] : 'leader';
}
