import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatOfLevel } from '../../../../src/base/features.js';
import { ShardFeatures } from '../../../../src/runtime/serving/shard/shard-features.js';
import { FormingCluster } from '../../cluster/formation/forming-cluster.js';

const ASKED = ['amqp', 'connectors', 'ordered-writes', 'routing-by-lane'] as const;

function featuresOf(cluster: FormingCluster, planLevel: number | null = null): ShardFeatures {
  return new ShardFeatures(cluster.copy, planLevel === null ? null : { plan: { level: planLevel } });
}

const answersOf = (features: ShardFeatures): boolean[] => ASKED.map((feature) => features.has(feature));

test('features: a node that is alone has all but those of a cluster, and keeps them while a second node arrives', (context) => {
  const cluster = new FormingCluster(context);
  cluster.add({ version: '0.10.0' });
  const features = featuresOf(cluster);
  assert.deepEqual(answersOf(features), [true, true, true, false]);
  cluster.add({ version: '0.10.0' });
  assert.deepEqual(answersOf(features), [true, true, true, false]);
});

test('features: those of a cluster follow the plan, and the others wait for the oldest node', (context) => {
  const cluster = new FormingCluster(context);
  for (const version of ['0.10.0', '0.9.0']) cluster.add({ version });
  assert.deepEqual(answersOf(featuresOf(cluster, 5)).slice(2), [false, false]);
  assert.equal(featuresOf(cluster, 6).has('routing-by-lane'), true);
  cluster.copy.isConfirmed = true;
});

test('features: the released levels keep their formats', () => {
  assert.deepEqual([0, 1, 2, 3, 4, 5, 6, 7, 8].map(formatOfLevel), [0, 0, 0, 12, 13, 14, 15, 16, 17]);
});
