import type { ConfigChange, StreamTopic, TopicConfig } from '../../../broker/topics/streams/ports.js';
import type { KafkaCluster } from '../ports.js';
import { CONFIG_TYPE, defaultOf, splitList, TOPIC_SETTINGS } from './topic-setting-table.js';

/*
  Translates between the settings of a Kafka topic and those of its stream. The stream keeps every value that a client set, but its own
  retention and compaction decide, because operators change those too. A value is reported as it was set while the stream agrees with it.
*/

/** Longer limits than these cannot be set on a stream, and mean "no limit". */
const RETENTION_MS_MAX = 36_500 * 86_400_000;
const RETENTION_BYTES_MAX = 2 ** 50;
/** Every thread holds the values of every topic. */
const VALUE_LENGTH_MAX = 4096;
/** Characters of a client's text that an error message repeats. */
const QUOTED_LENGTH_MAX = 100;
const IN_SYNC_MIN = 'min.insync.replicas';

type ConfiguredTopic = Pick<StreamTopic, 'settings' | 'topicConfigs'>;
type Values = ReadonlyMap<string, string>;

/** The settings of a stream that follow from those of its topic. */
interface Cleanup {
  readonly isCompacted: boolean;
  /** 0: no limit. */
  readonly retentionMs: number;
  /** 0: no limit. */
  readonly retentionBytes: number;
  readonly tombstoneMs: number;
}

export interface TopicConfiguration extends Cleanup {
  readonly topicConfigs: readonly TopicConfig[];
}

export interface ShownSetting {
  readonly name: string;
  readonly value: string;
  readonly type: number;
  readonly isDefault: boolean;
}

/**
 * Applies changes to the settings of a topic.
 * @param topic null starts from the defaults. @returns the new settings, or a sentence that says why the changes are invalid.
 */
export function applyConfigChanges(topic: ConfiguredTopic | null, changes: readonly ConfigChange[]): TopicConfiguration | string {
  const values = topic === null ? new Map<string, string>() : explicitValues(topic);
  for (const { name, operation, value } of changes) {
    if (operation === 'delete') {
      values.delete(name);
      continue;
    }
    const setting = TOPIC_SETTINGS.get(name);
    if (setting === undefined) return `unknown topic setting ${quoted(name)}`;
    if (operation !== 'set' && setting.type !== CONFIG_TYPE.list) return `cannot ${operation} a value: ${name} is not a list`;
    const text = operation === 'set' || value.length > VALUE_LENGTH_MAX ? value : editList(read(values, name), operation, value);
    if (text.length > VALUE_LENGTH_MAX) return `the value of ${name} is longer than ${VALUE_LENGTH_MAX} characters`;
    const parsed = setting.parse(text.trim());
    if (parsed === null) return `invalid value ${quoted(text)} for ${name}: it must be ${setting.expected}`;
    values.set(name, parsed);
  }
  if (Number(read(values, 'min.compaction.lag.ms')) > Number(read(values, 'max.compaction.lag.ms')))
    return 'min.compaction.lag.ms cannot be longer than max.compaction.lag.ms';
  const tierFault = faultOfRemoteStorage(values, changes);
  if (tierFault !== null) return tierFault;
  return { ...cleanupOf(values), topicConfigs: [...values].map(([name, value]) => ({ name, value })) };
}

/** Kafka's rules for tiered topics. An operator may set a local limit above the total one, so limits are compared only when they change. */
function faultOfRemoteStorage(values: Values, changes: readonly ConfigChange[]): string | null {
  if (read(values, 'remote.storage.enable') !== 'true') return null;
  if (read(values, 'cleanup.policy').includes('compact')) return 'remote.storage.enable cannot be true for a compacted topic';
  for (const total of ['retention.ms', 'retention.bytes']) {
    const local = `local.${total}`;
    if (!changes.some(({ name }) => name === total || name === local || name === 'remote.storage.enable')) continue;
    const [totalLimit, localLimit] = [BigInt(read(values, total)), BigInt(read(values, local))];
    if (totalLimit >= 0n && (localLimit === -1n || localLimit > totalLimit))
      return `${local} is ${localLimit}, but must be -2 or from 0 to ${total}, which is ${totalLimit}`;
  }
  return null;
}

export function showSettings(topic: ConfiguredTopic): readonly ShownSetting[] {
  return show(explicitValues(topic));
}

export function showConfiguration({ topicConfigs }: TopicConfiguration): readonly ShownSetting[] {
  return show(new Map(topicConfigs.map(({ name, value }) => [name, value])));
}

/**
 * Refuses a `min.insync.replicas` that the cluster would not wait for. As in Kafka, a value above the number of copies means all of them.
 * @param changes valid ones.
 */
export function faultOfInSyncMin(changes: readonly ConfigChange[], { inSyncMin, replicationFactor }: KafkaCluster): string | null {
  const asked = Number(changes.find(({ name, operation }) => name === IN_SYNC_MIN && operation === 'set')?.value ?? 1);
  if (inSyncMin === null || Math.min(asked, replicationFactor) <= inSyncMin) return null;
  const cure = replicationFactor === 2 ? 'add a third journal node, or lower it' : 'lower it';
  return `${IN_SYNC_MIN} is ${asked}, but the cluster waits for only ${inSyncMin} of its ${replicationFactor} copies; ${cure}`;
}

/** A cluster reports the number of copies that it waits for, unless the topic asks for more. */
export function withInSyncMin(settings: readonly ShownSetting[], { inSyncMin }: KafkaCluster): readonly ShownSetting[] {
  if (inSyncMin === null) return settings;
  return settings.map((setting) =>
    setting.name === IN_SYNC_MIN && Number(setting.value) < inSyncMin ? { ...setting, value: String(inSyncMin) } : setting,
  );
}

function show(values: Values): readonly ShownSetting[] {
  const shown: ShownSetting[] = [];
  for (const [name, { type, defaultValue }] of TOPIC_SETTINGS) {
    const value = values.get(name) ?? defaultValue;
    if (value !== null) shown.push({ name, value, type, isDefault: !values.has(name) });
  }
  return shown;
}

/** Whether records may be deleted by offset. Those of a topic that is only compacted are the state of an application. */
export function deletesRecords(topic: ConfiguredTopic): boolean {
  return !topic.settings.isCompacted || read(explicitValues(topic), 'cleanup.policy').includes('delete');
}

/** The values that were set on a topic, corrected where an operator has given the stream other settings. */
function explicitValues({ settings, topicConfigs }: ConfiguredTopic): Map<string, string> {
  const { isCompacted, retention, tombstoneMs } = settings;
  const values = new Map(topicConfigs.map(({ name, value }) => [name, value]));
  // A value that was stored before there were tiers has no effect, and must not gain one with the next change.
  if (settings.tier === undefined && values.get('remote.storage.enable') === 'true' && values.get('remote.log.copy.disable') !== 'true')
    values.delete('remote.storage.enable');
  const policy = read(values, 'cleanup.policy');
  const hasLimit = retention.timeMs > 0 || retention.bytes > 0;
  if (policy.includes('compact') !== isCompacted || (hasLimit && !policy.includes('delete')))
    values.set('cleanup.policy', isCompacted ? (hasLimit ? 'compact,delete' : 'compact') : 'delete');
  const implied = cleanupOf(values);
  if (implied.retentionMs !== retention.timeMs) values.set('retention.ms', String(retention.timeMs || -1));
  if (implied.retentionBytes !== retention.bytes) values.set('retention.bytes', String(retention.bytes || -1));
  if (implied.tombstoneMs !== tombstoneMs) values.set('delete.retention.ms', String(tombstoneMs));
  return values;
}

function cleanupOf(values: Values): Cleanup {
  const policy = read(values, 'cleanup.policy');
  // Kafka's 0 means "keep nothing" and a stream's 0 means "no limit", so 0 becomes the smallest limit.
  const limitOf = (name: string, limitMax: number): number => {
    const limit = Number(read(values, name));
    return policy.includes('delete') && limit >= 0 && limit <= limitMax ? Math.max(1, limit) : 0;
  };
  return {
    isCompacted: policy.includes('compact'),
    retentionMs: limitOf('retention.ms', RETENTION_MS_MAX),
    retentionBytes: limitOf('retention.bytes', RETENTION_BYTES_MAX),
    tombstoneMs: Math.min(RETENTION_MS_MAX, Number(read(values, 'delete.retention.ms'))),
  };
}

function read(values: Values, name: string): string {
  return values.get(name) ?? defaultOf(name) ?? '';
}

function editList(list: string, operation: 'append' | 'subtract', value: string): string {
  const items = new Set(splitList(list));
  for (const item of splitList(value)) {
    if (operation === 'append') items.add(item);
    else items.delete(item);
  }
  return [...items].join();
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, QUOTED_LENGTH_MAX));
}
