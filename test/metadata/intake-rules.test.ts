import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StreamWish } from '../../src/metadata/catalogue/resources.js';
import { intakeOptionsOf, withIntake } from '../../src/metadata/catalogue/stream-intake.js';
import { faultOfIntake } from '../../src/metadata/intake-rules.js';
import { streamDefaults } from '../../src/runtime/operations/operators/stream-catalogue.js';
import { FormingCluster } from '../runtime/cluster/formation/forming-cluster.js';

const PLAIN: StreamWish = { ...streamDefaults(), tenant: 'default', name: 'plant', origin: 'command' };
const WITH_OPTIONS: readonly StreamWish[] = [
  withIntake(PLAIN, { ...intakeOptionsOf(PLAIN), store_origin: true }),
  withIntake(PLAIN, { ...intakeOptionsOf(PLAIN), schema_subject: 'reading' }),
  { ...PLAIN, filters: ['$events/#'] },
];

test('intake rules: origins, schemas and events wait until every node knows them', (context) => {
  const cluster = new FormingCluster(context);
  cluster.add({ version: '0.9.0' });
  for (const stream of WITH_OPTIONS) assert.equal(faultOfIntake(cluster.reader, stream), null);
  cluster.add({ version: '0.8.0' });
  for (const stream of WITH_OPTIONS) assert.match(faultOfIntake(cluster.reader, stream) ?? '', /level 5; upgrade these nodes first: n2$/);
  assert.equal(faultOfIntake(cluster.reader, PLAIN), null);
});
