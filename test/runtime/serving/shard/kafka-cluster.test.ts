import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memoryGroupsOf } from '../../../../src/journal/placement.js';
import type { PlanNode } from '../../../../src/runtime/cluster/formation/ports.js';
import type { ClusterDirectory } from '../../../../src/runtime/cluster/member/directory-port.js';
import { bridgeHostOf } from '../../../../src/runtime/serving/shard/bridge-host.js';
import { clusterOfNodes } from '../../../../src/runtime/serving/shard/kafka-cluster.js';

const OWN = { host: 'two', port: 9092 };

function nodeOf(id: number, ...roles: PlanNode['roles']): PlanNode {
  return { id, uuid: `${id}`, name: `node-${id}`, roles, state: 'active', zone: id === 1 ? 'east' : '', linkAddress: '' };
}

/** As node 2 sees it. Node 3 is a broker that is down, and node 4 is no broker. Nodes 1 and 4 lead lanes 0 and 1, and nobody leads lane 2. */
function directoryOf(replicas: readonly number[] = [1, 3, 4]): ClusterDirectory {
  const nodes = [nodeOf(1, 'broker', 'journal'), nodeOf(2, 'broker'), nodeOf(3, 'broker', 'journal'), nodeOf(4, 'journal')];
  const lanes = [0, 1, 2].map(() => ({ replicas, leader: 1 }));
  return {
    plan: { clusterId: 'id', self: 2, firstLanes: 1, groups: 6, nodes, lanes, replicas: 3 },
    brokers: () => [
      { node: 1, addresses: [['kafka.tcp', 'one', 9092]] },
      { node: 2, addresses: [['kafka.tcp', 'two', 9092]] },
    ],
    departedBrokers: () => [],
    laneOf: (lane) => (lane === 2 ? null : { leader: lane === 0 ? 1 : 4, replicas, inSync: [1, 4] }),
  };
}

test('kafka cluster: the live brokers are listed, and the leader of a group is always one of them', () => {
  const { brokers, placementOf } = clusterOfNodes(directoryOf(), 'kafka.tcp', OWN);
  assert.deepEqual(brokers, [
    { nodeId: 1, host: 'one', port: 9092, rack: 'east' },
    { nodeId: 2, ...OWN, rack: null },
  ]);
  const copies = { replicas: [1, 3, 4], inSync: [1, 4], offline: [3] };
  for (const group of [0, 3, ...memoryGroupsOf(0, { groups: 6, groupLanes: 3, lanes: 3 }, 3)])
    assert.deepEqual(placementOf(group), { leader: 1, ...copies });
  assert.deepEqual(placementOf(1), { leader: 2, ...copies });
  assert.deepEqual(placementOf(2), { leader: 1, ...copies, inSync: [] });
});

test('kafka cluster: a leaving broker names a broker that stays for a group whose leader is no broker or is unknown', () => {
  const directory = directoryOf();
  const nodes = directory.plan.nodes.map((node): PlanNode => (node.id === 2 ? { ...node, state: 'leaving' } : node));
  const leaving = { ...directory, plan: { ...directory.plan, nodes } };
  const { placementOf } = clusterOfNodes(leaving, 'kafka.tcp', OWN);
  assert.deepEqual([placementOf(1).leader, placementOf(2).leader], [1, 1]);
  assert.equal(clusterOfNodes(leaving, 'kafka.tls', OWN).placementOf(2).leader, 2, 'no other broker has the listener');
});

test('kafka cluster: a departed broker is listed apart from the live ones and leads nothing, unless a live broker has its address', () => {
  const departedAt = (node: number, host: string): ClusterDirectory => ({
    ...directoryOf(),
    departedBrokers: () => [{ node, addresses: [['kafka.tcp', host, 9092]] }],
    laneOf: () => ({ leader: 3, replicas: [1, 3, 4], inSync: [1, 3, 4] }),
  });
  const { brokers, departed, placementOf } = clusterOfNodes(departedAt(3, 'three'), 'kafka.tcp', OWN);
  assert.deepEqual(departed, [{ nodeId: 3, host: 'three', port: 9092, rack: null }]);
  assert.deepEqual([brokers.map(({ nodeId }) => nodeId), placementOf(0).offline], [[1, 2], [3]]);
  for (let group = 0; group < 6; group += 1) assert.ok(placementOf(group).leader < 3);
  assert.deepEqual(clusterOfNodes(departedAt(3, 'three'), 'kafka.tls', OWN).departed, []);
  assert.deepEqual(clusterOfNodes(departedAt(3, 'one'), 'kafka.tcp', OWN).departed, []);
  assert.deepEqual(clusterOfNodes(departedAt(2, 'old-two'), 'kafka.tcp', OWN).departed, [], 'this node is listed once');
});

test('kafka cluster: brokers without state give one answer, which spreads the log groups evenly and outlasts an election', () => {
  const brokers = [7, 4, 6, 5];
  const nodes = [nodeOf(1, 'journal'), ...brokers.map((id) => nodeOf(id, 'broker'))];
  const leadersAt = (self: number, isElecting: boolean): number[] => {
    const directory: ClusterDirectory = {
      plan: { ...directoryOf([1]).plan, self, nodes, groups: 12 },
      brokers: () => brokers.map((node) => ({ node, addresses: [['kafka.tcp', `n${node}`, 9092]] })),
      departedBrokers: () => [],
      laneOf: () => (isElecting ? null : { leader: 1, replicas: [1], inSync: [1] }),
    };
    const { placementOf } = clusterOfNodes(directory, 'kafka.tcp', OWN);
    return Array.from({ length: 12 }, (_, group) => placementOf(group).leader);
  };
  for (const self of brokers)
    for (const isElecting of [false, true]) assert.deepEqual(leadersAt(self, isElecting), [4, 5, 6, 7, 4, 5, 6, 7, 4, 5, 6, 7]);
});

test('kafka cluster: a client is not sent to a node that lacks its listener', () => {
  const { brokers, placementOf } = clusterOfNodes(directoryOf(), 'kafka.tls', OWN);
  assert.deepEqual([brokers.map(({ nodeId }) => nodeId), placementOf(0).leader], [[2], 2]);
});

test('kafka cluster: the replication factor is the number of copies, and a record waits for a majority of those that vote', () => {
  const found = [[1], [1, 3], [1, 3, 4]].map((replicas) => clusterOfNodes(directoryOf(replicas), 'kafka.tcp', OWN));
  assert.deepEqual(
    found.map(({ replicationFactor, inSyncMin }) => `${inSyncMin} of ${replicationFactor}`),
    ['1 of 1', '1 of 2', '2 of 3'],
  );
});

test('bridge host: it is the leader of the home, or the lowest broker, and undecided during an election', () => {
  const directory = directoryOf();
  const ledByTwo = { ...directory, laneOf: () => ({ leader: 2, replicas: [2], inSync: [2] }) };
  assert.deepEqual([bridgeHostOf(ledByTwo, 0), bridgeHostOf(directory, 4), bridgeHostOf(directory, 5)], [2, 1, null]);
  const hostAmong = (...has: (boolean | undefined)[]): number | null => bridgeHostOf(ledByTwo, 0, (node) => has[node - 1]);
  assert.deepEqual([hostAmong(true, false), hostAmong(true, undefined), hostAmong(undefined, false)], [1, 2, 2]);
});
