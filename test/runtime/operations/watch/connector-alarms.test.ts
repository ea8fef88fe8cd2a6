import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import type { ConnectorReport } from '../../../../src/connectors/control/ports.js';
import { Alarms } from '../../../../src/runtime/operations/watch/alarms.js';
import { ConnectorAlarms } from '../../../../src/runtime/operations/watch/connector-alarms.js';
import { connectorSamples } from '../../../../src/runtime/operations/watch/connector-samples.js';
import { ALARMS_SCHEMA } from '../../../../src/settings/watch-schema.js';
import { connectorReport } from './connector-report.js';

const SETTINGS = ALARMS_SCHEMA.parse({});
const START_MS = 1e9;
const lastError = { text: 'the cause', atMs: START_MS };

/** @returns a function that shows one report, or none, for some seconds, and gives the alarms that are active afterwards. */
function watch(): (seconds: number, report: Partial<ConnectorReport> | null) => string {
  const alarms = new Alarms({
    holdMs: SETTINGS.hold,
    eventStaysMs: SETTINGS.event_stays,
    historyMax: 1,
    log: SILENT_LOGGER,
    tell: () => {},
  });
  const connectorAlarms = new ConnectorAlarms(alarms);
  let nowMs = START_MS;
  return (seconds, report) => {
    for (let second = 0; second < seconds; second += 1) {
      nowMs += 1000;
      connectorAlarms.look(report === null ? [] : [connectorReport(report)], SETTINGS, nowMs);
      alarms.tick(nowMs);
    }
    return alarms.active.map(({ name, message }) => `${name}: ${message}`).join('\n');
  };
}

test('connector alarms: a short outage raises none, and one of a minute does, even if the sink starts again meanwhile', () => {
  const after = watch();
  assert.equal(after(59, { state: 'unavailable', lastError }), '');
  assert.equal(after(1, { lastError }), '');
  assert.equal(after(59, { state: 'unavailable', lastError }), '');
  assert.equal(after(1, { state: 'starting', lastError }), '');
  assert.equal(
    after(1, { state: 'unavailable', lastError }),
    'connector-unavailable: sink "readings" has been unavailable for 60 s: the cause',
  );
  assert.equal(after(11, { state: 'paused', lastError }), '');
});

test('connector alarms: a wrong setup and dead letters are named, and end when the connector is deleted or moves', () => {
  const after = watch();
  assert.deepEqual(after(11, { state: 'misconfigured', lastError, deadLettersWaiting: 3 }).split('\n'), [
    'connector-dead-letters: sink "readings" has dead letters waiting (3)',
    'connector-misconfigured: sink "readings" is misconfigured: the cause',
  ]);
  assert.equal(after(11, null), '');
  const ofTenant = after(11, { tenant: 'acme', state: 'misconfigured', lastError });
  assert.equal(ofTenant, 'connector-misconfigured: sink "readings" of tenant "acme" is misconfigured');
});

test('connector alarms: a new gap is raised at once and ends by itself, and an old one is not raised after a restart', () => {
  const after = watch();
  const counts = { records: 0, rows: 0, deadLetters: 0, missed: 7 };
  assert.equal(after(1, { counts, lastGap: { text: 'old', atMs: 1 } }), '');
  assert.equal(after(1, { counts, lastGap: lastError }), 'connector-gap: sink "readings" has missed records (7 in all): the cause');
  assert.equal(after(600, { counts, lastGap: lastError }), '');
});

test('connector metrics: each figure of a report has its series, and the number of series is limited', () => {
  const counts = { records: 9, rows: 8, deadLetters: 7, missed: 6 };
  const families = connectorSamples([connectorReport({ state: 'paused', counts, lag: 5, lagMs: 4500, deadLettersWaiting: 3 })]);
  const lines = families.flatMap(({ name, samples }) =>
    samples.filter(([, value]) => value > 0).map(([{ state }, value]) => `${name.replace('robustmq_connector_', '')}=${state ?? value}`),
  );
  assert.equal(
    lines.join(' '),
    'state=paused lag_records=5 lag_seconds=4.5 records_total=9 rows_total=8 dead_letters_total=7 dead_letters_waiting=3 missed_total=6',
  );
  assert.deepEqual(connectorSamples([]), []);
  const many = connectorSamples(Array.from({ length: 1002 }, (_, at) => connectorReport({ name: `sink-${at}` })));
  assert.deepEqual([many[1].samples.length, many.at(-1)?.samples[0][1]], [1000, 2]);
});
