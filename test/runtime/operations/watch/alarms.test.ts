import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { AlarmWatch, type ProcessFacts, type WatchedNode } from '../../../../src/runtime/operations/watch/alarm-watch.js';
import { Alarms } from '../../../../src/runtime/operations/watch/alarms.js';
import { DiskForecast, type DiskOutlook } from '../../../../src/runtime/operations/watch/disk-forecast.js';
import type { AlarmSettings } from '../../../../src/settings/watch-schema.js';

function alarmsOf(historyMax = 10): { readonly alarms: Alarms; readonly told: string[] } {
  const told: string[] = [];
  const tell = (change: string, { name, subject, message }: { name: string; subject: string; message: string }): void => {
    told.push(`${change} ${name} ${subject} ${message}`);
  };
  return { alarms: new Alarms({ holdMs: 1000, eventStaysMs: 5000, historyMax, log: SILENT_LOGGER, tell }), told };
}

test('alarms: a state must last before it raises its alarm, and be good as long before it ends it', () => {
  const { alarms, told } = alarmsOf();
  const look = (state: 'bad' | 'between' | 'good', nowMs: number): void => alarms.look('high-cpu', '', state, () => `at ${nowMs}`, nowMs);
  look('bad', 0);
  look('good', 500);
  look('bad', 900);
  look('bad', 1899);
  assert.deepEqual(told, [], 'a dip begins the time anew');
  look('bad', 1900);
  assert.deepEqual(told, ['activate high-cpu  at 1900']);
  look('between', 2000);
  look('between', 9000);
  look('good', 10_000);
  look('between', 10_900);
  look('good', 11_000);
  look('good', 11_999);
  assert.equal(alarms.active.length, 1, 'between the thresholds it stays what it was');
  look('good', 12_000);
  assert.deepEqual(told.slice(1), ['deactivate high-cpu  at 1900']);
  assert.deepEqual(alarms.past, [{ name: 'high-cpu', subject: '', message: 'at 1900', activatedAtMs: 1900, deactivatedAtMs: 12_000 }]);
});

test('alarms: what happened stays for its time, from the last time on, and is told once', () => {
  const { alarms, told } = alarmsOf();
  alarms.happened('shard-restarted', 'shard 1', 'first', 0);
  alarms.happened('shard-restarted', 'shard 1', 'second', 4000);
  alarms.tick(8999);
  assert.deepEqual(
    alarms.active.map(({ message }) => message),
    ['second'],
  );
  alarms.tick(9000);
  assert.deepEqual(told, ['activate shard-restarted shard 1 first', 'deactivate shard-restarted shard 1 second']);
});

test('alarms: subjects are apart, the history is bounded and its newest come first', () => {
  const { alarms } = alarmsOf(2);
  for (let i = 0; i < 4; i += 1) {
    alarms.happened('shard-restarted', `shard ${i}`, 'x', i);
    alarms.tick(i + 5000);
  }
  assert.deepEqual(
    alarms.past.map(({ subject }) => subject),
    ['shard 3', 'shard 2'],
  );
  assert.deepEqual(alarms.active, []);
});

const SETTINGS: AlarmSettings = {
  ...{ enabled: true, cpu_high: 80, memory_high: 80, disk_free_low: 1000, connections_high: 90 },
  ...{ certificate_expires_within: 10_000, hold: 1000, event_stays: 5000, history_max: 10 },
  connector_unavailable_for: 60_000,
  limit_high: 90,
  disk_full_within: 6 * 3_600_000,
};

test('alarm watch: each state of the node raises its own alarm with its figures, and ends it', () => {
  const { alarms, told } = alarmsOf();
  const facts = { cpu: 0, memory: 10, free: 5000 as number | null };
  const process: ProcessFacts = {
    cores: 2,
    dataPath: '/data',
    cpuMicroseconds: () => facts.cpu,
    memoryBytes: () => facts.memory * 2 ** 20,
    memoryBytesMax: () => 100 * 2 ** 20,
    disk: () => (facts.free === null ? null : new DiskForecast().observe({ freeBytes: facts.free, totalBytes: 10_000 }, 0, 0)),
  };
  const well: WatchedNode = {
    ...{ connections: 5, connectionsMax: 100, isShortOfDescriptors: false, certificates: [], sources: [{ name: 'ldap', isDown: false }] },
    shards: [{ isShedding: false, shedsForMemory: false, memoryShortages: 0, isJournalFull: false }],
    publishes: [],
  };
  let node = well;
  const watch = new AlarmWatch(
    alarms,
    () => SETTINGS,
    process,
    () => node,
  );
  let nowMs = 0;
  const run = (seconds: number, cpuPercent: number): void => {
    for (let i = 0; i < seconds; i += 1) {
      nowMs += 1000;
      facts.cpu += cpuPercent * 10 * 1000 * 2;
      watch.tick(nowMs, nowMs);
    }
  };
  run(5, 50);
  assert.deepEqual(told, []);
  Object.assign(facts, { memory: 90, free: 999 });
  node = {
    ...well,
    ...{ connections: 95, isShortOfDescriptors: true, sources: [{ name: 'ldap', isDown: true }] },
    shards: [{ isShedding: true, shedsForMemory: true, memoryShortages: 0, isJournalFull: true }],
    certificates: [{ listener: 'mqtt.tls', host: '', notAfterMs: 12_000, notBeforeMs: 0, kind: 'certificate', name: '' }],
  };
  run(4, 90);
  assert.deepEqual(
    alarms.active.map(({ name }) => name),
    [
      ...['authentication-source-down', 'certificate-expiring', 'connections-high', 'descriptors-short', 'disk-full', 'disk-low'],
      ...['high-cpu', 'high-memory', 'overload-shedding'],
    ],
  );
  assert.ok(
    told.some((line) => /high-cpu +CPU use is 90 % of 2 cores/.test(line)),
    told.join('\n'),
  );
  assert.ok(told.some((line) => /overload-shedding.*overloaded \(memory\)/.test(line)));
  assert.ok(told.some((line) => /connections-high +95 of 100/.test(line)));
  assert.ok(told.some((line) => /disk-full +shard 0 the disk of \/data is full; 0 MiB are free/.test(line)));
  Object.assign(facts, { memory: 77, free: null });
  node = well;
  run(4, 77);
  assert.deepEqual(
    alarms.active.map(({ name }) => name).sort(),
    ['certificate-expiring', 'disk-low', 'high-cpu', 'high-memory'],
    'just below the threshold is not well',
  );
  Object.assign(facts, { memory: 10, free: 5000 });
  run(4, 10);
  assert.deepEqual(
    alarms.active.map(({ name }) => name),
    ['certificate-expiring'],
    'nobody looks at a certificate that is shown no more',
  );
});

test('alarm watch: it is silent where it is switched off', () => {
  const { alarms } = alarmsOf();
  const fail = (): never => {
    throw new Error('nobody looks');
  };
  const facts = { cores: 1, dataPath: '', cpuMicroseconds: fail, memoryBytes: fail, memoryBytesMax: fail, disk: fail };
  new AlarmWatch(alarms, () => ({ ...SETTINGS, enabled: false }), facts, fail).tick(1000, 1000);
});

test('alarm watch: refusing most publishes raises an alarm, a few refusals do not, and short buffers raise one at once', () => {
  const { alarms } = alarmsOf();
  const facts: ProcessFacts = {
    cores: 1,
    dataPath: '/data',
    cpuMicroseconds: () => 0,
    memoryBytes: () => 1,
    memoryBytesMax: () => 100,
    disk: () => null,
  };
  const totals = { received: 0, refused: 0, memoryShortages: 0 };
  const node = (): WatchedNode => ({
    connections: 0,
    connectionsMax: 100,
    isShortOfDescriptors: false,
    certificates: [],
    sources: [],
    shards: [{ isShedding: false, shedsForMemory: false, memoryShortages: totals.memoryShortages, isJournalFull: false }],
    publishes: [
      {
        protocol: 'mqtt',
        received: totals.received,
        refused: totals.refused,
        reasons: new Map([
          ['rateLimited', 500],
          ['publisherDenied', totals.refused],
        ]),
      },
    ],
  });
  const watch = new AlarmWatch(alarms, () => SETTINGS, facts, node);
  let nowMs = 0;
  const activeAfter = (seconds: number, receivedPerSecond: number, refusedPerSecond: number): string[] => {
    for (let i = 0; i < seconds; i += 1) {
      nowMs += 1000;
      totals.received += receivedPerSecond;
      totals.refused += refusedPerSecond;
      watch.tick(nowMs, nowMs);
    }
    return alarms.active.map(({ name }) => name);
  };
  assert.deepEqual(activeAfter(30, 1, 1), []);
  assert.deepEqual(activeAfter(5, 100, 30), []);
  assert.deepEqual(activeAfter(5, 100, 90), ['publishes-refused']);
  assert.match(alarms.active[0].message, /^90 % of the publishes over mqtt are refused, mostly as publisher-denied: access rules/);
  assert.deepEqual(activeAfter(15, 0, 0), []);
  totals.memoryShortages += 1;
  assert.deepEqual(activeAfter(1, 0, 0), ['memory-short']);
  assert.deepEqual(activeAfter(6, 0, 0), []);
});

test('alarm watch: a disk that will be full within hours raises an alarm with the current forecast, which ends when the filling stops', () => {
  const { alarms } = alarmsOf();
  const forecast = new DiskForecast();
  const MIB = 2 ** 20;
  let freeBytes = 10_000 * MIB;
  let disk: DiskOutlook | null = null;
  let nowMs = 0;
  const facts: ProcessFacts = {
    cores: 1,
    dataPath: '/data',
    cpuMicroseconds: () => 0,
    memoryBytes: () => 1,
    memoryBytesMax: () => 100,
    disk: () => disk,
  };
  const node: WatchedNode = {
    connections: 0,
    connectionsMax: 100,
    isShortOfDescriptors: false,
    certificates: [],
    sources: [],
    shards: [],
    publishes: [],
  };
  const watch = new AlarmWatch(
    alarms,
    () => SETTINGS,
    facts,
    () => node,
  );
  const messagesAfter = (minutes: number, mibPerMinute: number): string[] => {
    for (let step = 0; step < minutes * 6; step += 1) {
      nowMs += 10_000;
      freeBytes -= (mibPerMinute * MIB) / 6;
      disk = forecast.observe({ freeBytes, totalBytes: 20_000 * MIB }, 0, nowMs);
      watch.tick(nowMs, nowMs);
    }
    return alarms.active.map(({ name, message }) => `${name}: ${message}`);
  };
  assert.deepEqual(messagesAfter(9, 48), [], 'the first minutes after a start are no trend');
  assert.deepEqual(messagesAfter(3, 48), ['disk-filling: the disk of /data will be full in about 3 h; 9424 MiB are free']);
  assert.deepEqual(messagesAfter(120, 48), ['disk-filling: the disk of /data will be full in about 77 min; 3664 MiB are free']);
  assert.deepEqual(messagesAfter(35, 0), []);
});
