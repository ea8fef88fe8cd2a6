import type { BatchRules } from '../../../broker/topics/publish/checked-batch.js';
import type { StreamTopic } from '../../../broker/topics/streams/ports.js';
import { namedCompressionOf } from '../topic-compression.js';
import { defaultOf } from './topic-setting-table.js';

/** The longest batch that is stored, even if `max.message.bytes` allows more. */
export const MESSAGE_BYTES_MAX: number = 15 * 2 ** 20;

export interface TopicRules extends BatchRules {
  /** `min.insync.replicas`. */
  readonly copiesMin: number;
}

/** Read once for each definition of a topic. */
const known = new WeakMap<StreamTopic, TopicRules>();

/** What a topic's settings say of batches that come. */
export function rulesOf(topic: StreamTopic): TopicRules {
  let rules = known.get(topic);
  if (rules === undefined) {
    const setOf = (name: string): string | undefined => topic.topicConfigs.find((config) => config.name === name)?.value;
    const configOf = (name: string): string => setOf(name) ?? defaultOf(name) ?? '';
    // Before Kafka 4, one setting limited both directions.
    const skewOf = (name: string): number => Number(setOf(name) ?? setOf('message.timestamp.difference.max.ms') ?? defaultOf(name));
    rules = {
      batchBytesMax: Math.min(MESSAGE_BYTES_MAX, Number(configOf('max.message.bytes'))),
      behindMsMax: skewOf('message.timestamp.before.max.ms'),
      aheadMsMax: skewOf('message.timestamp.after.max.ms'),
      hasAppendTime: configOf('message.timestamp.type') === 'LogAppendTime',
      compression: namedCompressionOf(topic.topicConfigs),
      needsKeys: topic.settings.isCompacted,
      allowsZstd: true,
      copiesMin: Number(configOf('min.insync.replicas')),
    };
    known.set(topic, rules);
  }
  return rules;
}
