import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { Alarms } from '../../../../src/runtime/operations/watch/alarms.js';
import { StoreAlarms } from '../../../../src/runtime/operations/watch/store-alarms.js';
import { tieringSamples } from '../../../../src/runtime/operations/watch/store-samples.js';
import { firstStatus, type StorageStatus } from '../../../../src/runtime/serving/storage/status.js';
import type { TieringSummary } from '../../../../src/runtime/serving/storage/tiering-summary.js';
import { SETTINGS_SCHEMA } from '../../../../src/settings/schema.js';
import { tieredSummary } from '../../serving/storage/tiered-summary.js';

const { remote } = SETTINGS_SCHEMA.parse({}).storage;
const WELL: StorageStatus = { ...firstStatus('s3://bucket'), state: 'ok' };

/** @returns a function that shows the alarms one situation for some seconds, and gives those that are active afterwards. */
function watch(): (status: StorageStatus | null, summaries?: readonly TieringSummary[], seconds?: number) => string {
  const alarms = new Alarms({ holdMs: 10_000, eventStaysMs: 1000, historyMax: 10, log: SILENT_LOGGER, tell: () => {} });
  const storeAlarms = new StoreAlarms(alarms);
  let nowMs = 0;
  return (status, summaries = [], seconds = 11) => {
    for (let second = 0; second < seconds; second += 1) {
      nowMs += 1000;
      storeAlarms.look(status, summaries, remote, nowMs);
      storeAlarms.lookAtCheckpoints({ ageMs: 0, fault: null }, summaries, nowMs);
      alarms.tick(nowMs);
    }
    return alarms.active.map(({ name, message }) => `${name}: ${message}`).join('\n');
  };
}

test('store alarms: a failing store, a foreign one and a bad object are named, and end by themselves', () => {
  const after = watch();
  const lastFault = { fault: 'credentials', message: 'the token has expired', atMs: 0 } as const;
  assert.equal(
    after({ ...WELL, state: 'failing', lastFault }),
    'store-failing: the store s3://bucket fails (credentials): the token has expired',
  );
  assert.equal(after({ ...WELL, lastFault }), '');
  assert.match(after({ ...WELL, state: 'foreign', lastFault: { ...lastFault, message: 'of another' } }), /^store-foreign: .*of another$/);
  const badObjects = [{ name: 'parts/1/a', fault: 'missing', message: '404', atMs: 0 } as const];
  assert.equal(after({ ...WELL, badObjects }), 'object-unreadable: the object parts/1/a is missing: 404');
  assert.equal(after(WELL), '');
});

test('store alarms: uploads lag when records are far older than the interval, or a backlog lasts for minutes', () => {
  const after = watch();
  assert.equal(after(WELL, [tieredSummary({ lagMs: remote.upload_interval, lagBytes: 4 * remote.object_bytes })], 300), '');
  assert.match(after(WELL, [tieredSummary({ lagMs: 2 * remote.upload_interval }, '503')]), /^upload-lagging: .* 1800 s; .*failed: 503$/);
  const backlog = [tieredSummary({ lagBytes: 20 * remote.object_bytes })];
  assert.equal(after(WELL, backlog, 100), '');
  assert.match(after(WELL, backlog, 40), /^upload-lagging: 640 MiB wait/);
  assert.equal(after(WELL, [tieredSummary({})]), '');
});

test('store alarms: a checkpoint that fails is named with its age', () => {
  const after = watch();
  const failing = { ...tieredSummary({}), checkpoint: { ageMs: 90_000, fault: 'no right' } };
  assert.equal(after(WELL, [failing]), 'checkpoint-failing: no checkpoint was written for 90 s: no right');
  assert.equal(after(WELL, [tieredSummary({})]), '');
});

test('store alarms: a node without a store has one only while a stream needs a store', () => {
  const after = watch();
  assert.equal(after(null), '');
  assert.match(after(null, [tieredSummary({ remoteBytes: 2 ** 30 })]), /^store-not-configured: .*1024 MiB/);
  assert.equal(after(null), '');
});

test('tiering metrics: the shards of a stream add up, its lag is their longest, and a deleted stream counts only in the total', () => {
  const summaries = [
    tieredSummary({ remoteBytes: 10, lagMs: 2000 }),
    tieredSummary({ remoteBytes: 5, lagMs: 500 }),
    { ...tieredSummary({ stream: 8, remoteBytes: 100 }), checkpoint: { ageMs: 30_000, fault: null } },
  ];
  const samples = tieringSamples(summaries, (stream) => (stream === 7 ? { tenant: 'plant', name: 'pumps' } : null));
  const seriesOf = (name: string): unknown => samples.find((sample) => sample.name === `robustmq_${name}`)?.samples;
  assert.deepEqual(seriesOf('stream_remote_bytes'), [[{ tenant: 'plant', stream: 'pumps' }, 15]]);
  assert.deepEqual(seriesOf('stream_upload_lag_seconds'), [[{ tenant: 'plant', stream: 'pumps' }, 2]]);
  assert.deepEqual(seriesOf('tier_remote_bytes'), [[{}, 115]]);
  assert.deepEqual(seriesOf('tier_checkpoint_age_seconds'), [[{}, 30]]);
});
