import { durableSiblingOf, isMemoryGroup, laneOfGroup, shapeOfPlan } from '../../../journal/placement.js';
import type { GroupId } from '../../../journal/ports.js';
import type { KafkaAddress, KafkaBroker, KafkaCluster, Placement } from '../../../protocols/kafka/ports.js';
import type { BrokerAddresses, ClusterDirectory } from '../../cluster/member/directory-port.js';

/** The id of a node that is a broker by itself. */
const ALONE = 0;
const NO_LEADER = -1;
const ON_THIS_NODE: Placement = { leader: ALONE, replicas: [ALONE], inSync: [ALONE], offline: [] };

export function clusterOfOne(address: KafkaAddress): KafkaCluster {
  return {
    self: ALONE,
    brokers: [{ nodeId: ALONE, ...address, rack: null }],
    departed: [],
    nodes: [ALONE],
    replicationFactor: 1,
    inSyncMin: null,
    placementOfAll: ON_THIS_NODE,
    placementOf: () => ON_THIS_NODE,
  };
}

/** The cluster at one moment, as the clients of one listener see it. A node without a listener of that name is no broker to them. */
export function clusterOfNodes(directory: ClusterDirectory, listener: string, own: KafkaAddress): KafkaCluster {
  const { self, nodes, lanes } = directory.plan;
  const linked = directory.brokers();
  const addresses = addressesOf(linked, listener).set(self, own);
  const rackOf = (node: number): string | null => nodes.find(({ id }) => id === node)?.zone || null;
  const brokerOf = ([nodeId, address]: [number, KafkaAddress]): KafkaBroker => ({ nodeId, ...address, rack: rackOf(nodeId) });
  const brokers = Array.from(addresses, brokerOf).sort((left, right) => left.nodeId - right.nodeId);
  // If a new node has taken over the address, admin clients would ask it twice, and list its consumer groups twice.
  const departed = Array.from(addressesOf(directory.departedBrokers(), listener), brokerOf).filter(
    ({ nodeId, host, port }) => !brokers.some((live) => live.nodeId === nodeId || (live.host === host && live.port === port)),
  );
  // Only of a broker is it known here whether it is down.
  const down = nodes.filter(({ id, roles }) => roles.includes('broker') && id !== self && !linked.some(({ node }) => node === id));
  // A leaving broker does not name itself for a lane without a leader. If the leader of a partition changes and at once changes back,
  // librdkafka 2.0 can stay with the broker in between, which does no harm only as long as that broker passes requests on.
  const staying = nodes.filter(({ id, state }) => state !== 'leaving' && addresses.has(id)).map(({ id }) => id);
  const standIns = staying.length === 0 ? brokers.map(({ nodeId }) => nodeId) : staying.sort((left, right) => left - right);
  const shape = shapeOfPlan(directory.plan);
  const placements = new Map<GroupId, Placement>();
  const placementOf = (group: GroupId): Placement => {
    const durable = durableSiblingOf(group);
    const known = placements.get(durable);
    if (known !== undefined) return known;
    const lane = laneOfGroup(durable, shape);
    const { leader, replicas, inSync } = directory.laneOf(lane) ?? { leader: NO_LEADER, replicas: lanes[lane].replicas, inSync: [] };
    const offline = replicas.filter((node) => down.some(({ id }) => id === node));
    const placement: Placement = {
      // All brokers choose the same stand-in. They choose it by log group, because there can be more brokers than lanes.
      leader: addresses.has(leader) ? leader : standIns[durable % standIns.length],
      replicas,
      inSync: inSync.filter((node) => !offline.includes(node)),
      offline,
    };
    placements.set(durable, placement);
    return placement;
  };
  const copies = Math.max(1, ...lanes.map(({ replicas }) => replicas.length));
  return {
    self,
    brokers,
    departed,
    nodes: nodes.map(({ id }) => id),
    replicationFactor: copies,
    inSyncMin: awaitedOf(copies),
    placementOfAll: null,
    placementOf,
  };
}

/** See `KafkaNode.waitsForCopies`. Copies that are still being filled do not vote, so the voters count as well as the plan. */
export function waitsForCopies(directory: ClusterDirectory, group: GroupId, count: number): boolean {
  const lane = laneOfGroup(durableSiblingOf(group), shapeOfPlan(directory.plan));
  const planned = directory.plan.lanes[lane].replicas.length;
  const voters = directory.laneOf(lane)?.replicas.length ?? planned;
  const awaited = isMemoryGroup(group) ? 1 : Math.min(awaitedOf(planned), majorityOf(voters));
  return awaited >= Math.min(count, planned);
}

/** The number of copies that a commit waits for. The second of two copies does not vote. */
function awaitedOf(copies: number): number {
  return copies === 2 ? 1 : majorityOf(copies);
}

function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** The addresses of one listener, by node. */
function addressesOf(brokers: readonly BrokerAddresses[], listener: string): Map<number, KafkaAddress> {
  const found = new Map<number, KafkaAddress>();
  for (const { node, addresses } of brokers)
    for (const [name, host, port] of addresses) if (name === listener) found.set(node, { host, port });
  return found;
}
