import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StreamWish } from '../../src/metadata/catalogue/resources.js';
import { tierOf, withTier } from '../../src/metadata/catalogue/stream-tier.js';
import { faultOfTier } from '../../src/metadata/tier-rules.js';
import { applyConfigChanges } from '../../src/protocols/kafka/answers/topic-settings.js';
import { streamDefaults } from '../../src/runtime/operations/operators/stream-catalogue.js';
import { FormingCluster } from '../runtime/cluster/formation/forming-cluster.js';

const PLAIN: StreamWish = { ...streamDefaults(), tenant: 'default', name: 'events', origin: 'command' };
const TIERED = withTier(PLAIN, { mode: 'behind' });

test('tier rules: the tier direct refuses HDFS, and a tier cannot be removed', (context) => {
  const alone = new FormingCluster(context);
  alone.add();
  assert.equal(faultOfTier(alone.reader, TIERED, 's3://b'), null);
  assert.match(faultOfTier(alone.reader, withTier(PLAIN, { mode: 'direct' }), 'webhdfs://h:1/p') ?? '', /does not work with HDFS/);
  assert.ok(alone.apply({ kind: 'create-stream', stream: TIERED })[0].isOk);
  assert.match(faultOfTier(alone.reader, PLAIN, 's3://b') ?? '', /cannot be removed/);
});

test('tier rules: remote.storage.enable from before there were tiers has no effect, also after a change', () => {
  const old = { ...PLAIN, topicConfigs: [{ name: 'remote.storage.enable', value: 'true' }] };
  assert.equal(tierOf(old).mode, 'off');
  const changed = applyConfigChanges(old, [{ name: 'cleanup.policy', operation: 'set', value: 'compact' }]);
  assert.ok(typeof changed !== 'string' && changed.topicConfigs.every(({ name }) => name !== 'remote.storage.enable'));
});
