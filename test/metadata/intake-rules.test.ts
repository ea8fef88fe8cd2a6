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

test('intake rules: origins, schemas and events are allowed', (context) => {
  const cluster = new FormingCluster(context);
  cluster.add();
  for (const stream of WITH_OPTIONS) assert.equal(faultOfIntake(cluster.reader, stream), null);
  assert.equal(faultOfIntake(cluster.reader, PLAIN), null);
});
