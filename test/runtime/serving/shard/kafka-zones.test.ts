import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReadSource } from '../../../../src/protocols/kafka/ports.js';
import type { PlanNode } from '../../../../src/runtime/cluster/formation/ports.js';
import type { ClusterDirectory } from '../../../../src/runtime/cluster/member/directory-port.js';
import { clusterOfNodes } from '../../../../src/runtime/serving/shard/kafka-cluster.js';
import { zoneReadsOf } from '../../../../src/runtime/serving/shard/kafka-zones.js';

const ALL = [1, 2, 3];

/** Node N is in the zone `zN`, and node 1 leads. */
function sourceAt(self: number, rack: string, { inSync = ALL, brokers = ALL, leaving = 0 } = {}): ReadSource | null {
  const nodes = ALL.map((id): PlanNode => {
    const state = id === leaving ? 'leaving' : 'active';
    return { id, uuid: `${id}`, name: `n${id}`, roles: ['broker', 'journal'], state, zone: `z${id}`, linkAddress: '' };
  });
  const directory: ClusterDirectory = {
    plan: { clusterId: 'id', self, groups: 1, firstLanes: 1, nodes, lanes: [{ replicas: ALL, leader: 1 }], replicas: 3 },
    brokers: () => brokers.map((node) => ({ node, addresses: [['kafka.tcp', `n${node}`, 9092]] })),
    departedBrokers: () => [],
    laneOf: () => ({ leader: 1, replicas: ALL, inSync }),
  };
  return zoneReadsOf(directory, () => clusterOfNodes(directory, 'kafka.tcp', { host: 'own', port: 9092 })).sourcesFor(0, rack)?.(0) ?? null;
}

test('kafka zones: the leader sends a consumer to the copy in its zone, which reads locally', () => {
  assert.deepEqual(
    ALL.map((self) => sourceAt(self, 'z2')),
    [2, 'local-copy', 'leader'],
  );
  assert.equal(sourceAt(1, 'z1'), 'leader');
  assert.equal(sourceAt(3, 'z2', { brokers: [2, 3] }), 2, 'a broker stands in for a leader that takes no clients');
});

test('kafka zones: a copy is not used if it is behind, leaving or no broker, nor for an unknown rack', () => {
  for (const change of [{ inSync: [1, 3] }, { leaving: 2 }, { brokers: [1, 3] }]) assert.equal(sourceAt(1, 'z2', change), 'leader');
  assert.equal(sourceAt(2, 'z2', { inSync: [1, 3] }), 'leader');
  assert.equal(sourceAt(1, 'elsewhere'), null);
});
