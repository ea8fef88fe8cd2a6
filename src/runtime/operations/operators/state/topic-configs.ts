import { isStreamSetting } from '../../../../admin/questions/state-forms.js';
import { BrokerError } from '../../../../base/errors.js';
import type { StreamDefinition } from '../../../../broker/topics/streams/definition.js';
import type { ResourceRecord, TopicConfig } from '../../../../metadata/catalogue/resources.js';
import { tierOf, withTier } from '../../../../metadata/catalogue/stream-tier.js';
import { applyConfigChanges, showSettings } from '../../../../protocols/kafka/answers/topic-settings.js';
import { definitionOf } from '../../../core/threads/thread-catalogue.js';

/*
  The field `topic_configs` of a stream in a state file. Retention, compaction and tier are settings of the stream itself, but several Kafka
  topics can have the same stream: `compact,delete` with `retention.ms=-1` keeps the same records as `compact`, yet only the first allows
  DeleteRecords. So the field also has the *refinements*: the values that a new stream with the same settings would report differently.
*/

type Configs = Readonly<Record<string, string>>;

export function exportedConfigsOf(stream: StreamDefinition): Configs {
  const others = stream.topicConfigs.filter(({ name }) => !isStreamSetting(name));
  return Object.fromEntries([...others, ...refinementsOf(stream)].map(({ name, value }) => [name, value]));
}

/** Replaces the other configs, sets the named refinements, and keeps the remaining ones. @throws BrokerError RMQ-1036. */
export function configsAfterImport(record: ResourceRecord<'stream'>, configs: Configs): TopicConfig[] {
  const parsed = applyConfigChanges(
    null,
    Object.entries(configs).map(([name, value]) => ({ name, operation: 'set', value })),
  );
  if (typeof parsed === 'string') throw new BrokerError('RMQ-1036', `(${parsed})`);
  // Another spelling would differ from the stored value at every later comparison.
  const respelled = parsed.topicConfigs.find(({ name, value }) => value !== configs[name]);
  if (respelled !== undefined) throw new BrokerError('RMQ-1036', `(write ${respelled.name} as "${respelled.value}")`);

  const topicConfigs = [...record.topicConfigs.filter(({ name }) => isStreamSetting(name) && !(name in configs)), ...parsed.topicConfigs];
  const after = definitionOf({ ...record, topicConfigs });
  const refinements = JSON.stringify(tierOf(after)) === JSON.stringify(tierOf(record)) ? refinementsOf(after) : [];
  const misplaced = parsed.topicConfigs.find(
    ({ name, value }) => isStreamSetting(name) && !refinements.some((kept) => kept.name === name && kept.value === value),
  );
  if (misplaced === undefined) return topicConfigs;
  throw new BrokerError(
    'RMQ-1036',
    `(${misplaced.name} follows from the stream's own settings, such as retention_time, compact and tier; remove it from topic_configs)`,
  );
}

function refinementsOf(stream: StreamDefinition): TopicConfig[] {
  if (!stream.topicConfigs.some(({ name }) => isStreamSetting(name))) return [];
  const plain = withTier({ settings: stream.settings, topicConfigs: [] }, tierOf(stream));
  const plainValues = new Map(showSettings(plain).map(({ name, value }) => [name, value]));
  return showSettings(stream).filter(({ name, value }) => isStreamSetting(name) && value !== plainValues.get(name));
}
