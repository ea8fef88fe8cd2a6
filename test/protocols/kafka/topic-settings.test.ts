import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConfigChange, StreamTopic } from '../../../src/broker/topics/streams/ports.js';
import { applyConfigChanges, showSettings, type TopicConfiguration } from '../../../src/protocols/kafka/answers/topic-settings.js';

type Topic = Pick<StreamTopic, 'settings' | 'topicConfigs'>;

const LONG_MAX = '9223372036854775807';
const WEEK_MS = 604_800_000;

const set = (name: string, value: string): ConfigChange => ({ name, operation: 'set', value });

function accepted(topic: Topic | null, ...changes: readonly ConfigChange[]): TopicConfiguration {
  const configuration = applyConfigChanges(topic, changes);
  assert.ok(typeof configuration !== 'string', String(configuration));
  return configuration;
}

function topicOf({ isCompacted, retentionMs, retentionBytes, tombstoneMs, topicConfigs }: TopicConfiguration): Topic {
  const retention = { timeMs: retentionMs, bytes: retentionBytes, records: 0 };
  return { settings: { flush: 'commit', retention, isCompacted, tombstoneMs }, topicConfigs };
}

function shown(topic: Topic, name: string): string | undefined {
  return showSettings(topic).find((setting) => setting.name === name)?.value;
}

test('kafka topic settings: a value reads back in the spelling that Apache Kafka reports', () => {
  const cases: readonly (readonly [name: string, written: string, read?: string])[] = [
    ['cleanup.policy', ''],
    ['cleanup.policy', 'compact,compact', 'compact'],
    ['cleanup.policy', 'delete , compact', 'delete,compact'],
    ['compression.type', ' zstd ', 'zstd'],
    ['delete.retention.ms', LONG_MAX],
    ['follower.replication.throttled.replicas', '*'],
    ['leader.replication.throttled.replicas', '0:1, 1:2', '0:1,1:2'],
    ['local.retention.ms', '1000'],
    ['max.message.bytes', '2147483647'],
    ['message.format.version', '3.0-IV1'],
    ['min.cleanable.dirty.ratio', '.5', '0.5'],
    ['min.cleanable.dirty.ratio', '0.0001', '1.0E-4'],
    ['min.cleanable.dirty.ratio', '1', '1.0'],
    ['min.cleanable.dirty.ratio', '5e-3', '0.005'],
    ['min.insync.replicas', '2'],
    ['remote.storage.enable', 'False', 'false'],
    ['retention.bytes', '-5'],
    ['retention.bytes', '0'],
    ['retention.bytes', LONG_MAX],
    ['retention.ms', '+007', '7'],
    ['retention.ms', '0'],
    ['retention.ms', LONG_MAX],
  ];
  for (const [name, written, read = written] of cases) assert.equal(shown(topicOf(accepted(null, set(name, written))), name), read, name);
});

test('kafka topic settings: every setting that a topic reports can be set on another topic', () => {
  const all = showSettings(topicOf(accepted(null)));
  const copy = accepted(null, ...all.map(({ name, value }) => set(name, value)));
  assert.ok(all.every(({ isDefault }) => isDefault));
  assert.deepEqual(
    showSettings(topicOf(copy)),
    all.map((setting) => ({ ...setting, isDefault: false })),
  );
});

test('kafka topic settings: an invalid value is refused with a short message that names the setting', () => {
  for (const [name, value] of [
    ['cleanup.policy', 'Compact'],
    ['cleanup.policy', 'compact,'],
    ['compression.gzip.level', '0'],
    ['leader.replication.throttled.replicas', '0:1,'.repeat(10_000)],
    ['min.cleanable.dirty.ratio', 'NaN'],
    ['min.insync.replicas', '0'],
    ['remote.storage.enable', 'yes'],
    ['retention.ms', ''],
    ['retention.ms', '-2'],
    ['retention.ms', '9223372036854775808'],
    ['segment.bytes', '2147483648'],
    ['x'.repeat(32_000), '1'],
  ]) {
    const fault = applyConfigChanges(null, [set(name, value)]);
    assert.ok(typeof fault === 'string' && fault.includes(name.slice(0, 50)) && fault.length < 300, name.slice(0, 50));
  }
});

test('kafka topic settings: the stream keeps records as long as Kafka would', () => {
  const limitsOf = (...changes: readonly ConfigChange[]): number[] => {
    const { retentionMs, retentionBytes } = accepted(null, ...changes);
    return [retentionMs, retentionBytes];
  };
  assert.deepEqual(limitsOf(), [WEEK_MS, 0]);
  assert.deepEqual(limitsOf(set('retention.ms', '0'), set('retention.bytes', '0')), [1, 1], 'zero keeps nothing');
  assert.deepEqual(limitsOf(set('retention.ms', LONG_MAX), set('retention.bytes', LONG_MAX)), [0, 0]);
  assert.deepEqual(limitsOf(set('local.retention.ms', '1'), set('local.retention.bytes', '1')), [WEEK_MS, 0]);
  for (const policy of ['', 'compact']) assert.deepEqual(limitsOf(set('cleanup.policy', policy), set('retention.ms', '5')), [0, 0]);
});

test('kafka topic settings: a retention that an operator changed is reported instead of the value that a client set', () => {
  const changed = topicOf({ ...accepted(null, set('retention.ms', LONG_MAX)), retentionMs: 5000 });
  assert.equal(shown(changed, 'retention.ms'), '5000');
  assert.equal(accepted(changed, set('segment.ms', '1')).retentionMs, 5000);
});
