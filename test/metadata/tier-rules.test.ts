import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StreamWish } from '../../src/metadata/catalogue/resources.js';
import { tierOf, withTier } from '../../src/metadata/catalogue/stream-tier.js';
import { faultOfVersion } from '../../src/metadata/feature-level.js';
import { faultOfTier } from '../../src/metadata/tier-rules.js';
import { applyConfigChanges } from '../../src/protocols/kafka/answers/topic-settings.js';
import { streamDefaults } from '../../src/runtime/operations/operators/stream-catalogue.js';
import { FormingCluster } from '../runtime/cluster/formation/forming-cluster.js';

const PLAIN: StreamWish = { ...streamDefaults(), tenant: 'default', name: 'events', origin: 'command' };
const TIERED = withTier(PLAIN, { mode: 'behind' });

test('tier rules: a tier waits for old nodes, and keeps them out before any level is recorded', (context) => {
  const mixed = new FormingCluster(context);
  for (const version of ['0.5.1', '0.4.0']) mixed.add({ version });
  assert.match(faultOfTier(mixed.reader, TIERED, 's3://b') ?? '', /feature level 2; upgrade these nodes first: n2$/);

  const alone = new FormingCluster(context);
  alone.add({ version: '0.5.1' });
  assert.deepEqual([faultOfTier(alone.reader, TIERED, 's3://b'), faultOfVersion(alone.reader, '0.4.0')], [null, null]);
  assert.match(faultOfTier(alone.reader, withTier(PLAIN, { mode: 'direct' }), 'webhdfs://h:1/p') ?? '', /does not work with HDFS/);
  assert.ok(alone.apply({ kind: 'create-stream', stream: TIERED })[0].isOk);
  assert.match(faultOfVersion(alone.reader, '0.4.0') ?? '', /feature level 2/);
  assert.match(faultOfTier(alone.reader, PLAIN, 's3://b') ?? '', /cannot be removed/);
});

test('tier rules: remote.storage.enable from before there were tiers has no effect, also after a change', () => {
  const old = { ...PLAIN, topicConfigs: [{ name: 'remote.storage.enable', value: 'true' }] };
  assert.equal(tierOf(old).mode, 'off');
  const changed = applyConfigChanges(old, [{ name: 'cleanup.policy', operation: 'set', value: 'compact' }]);
  assert.ok(typeof changed !== 'string' && changed.topicConfigs.every(({ name }) => name !== 'remote.storage.enable'));
});
