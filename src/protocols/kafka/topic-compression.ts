import { COMPRESSIONS } from '../../broker/topics/publish/checked-batch.js';
import type { TopicConfig } from '../../broker/topics/streams/ports.js';
import type { Compression } from '../../journal/ports.js';

/** Every Kafka client reads gzip without a further package. KafkaJS and kafka-python need one for each other codec. */
const USUAL: Compression = { codec: COMPRESSIONS.gzip, level: null };

/** The codec that `compression.type` names; null for `producer`. */
export function namedCompressionOf(topicConfigs: readonly TopicConfig[]): Compression | null {
  const setOf = (name: string): string | undefined => topicConfigs.find((config) => config.name === name)?.value;
  const type = setOf('compression.type') ?? '';
  const level = setOf(`compression.${type}.level`);
  return Object.hasOwn(COMPRESSIONS, type) ? { codec: COMPRESSIONS[type], level: level === undefined ? null : Number(level) } : null;
}

/** How the journal compresses the small batches of a stream; undefined if it does not. */
export function mergedCompressionOf(topicConfigs: readonly TopicConfig[]): Compression | undefined {
  const compression = namedCompressionOf(topicConfigs) ?? USUAL;
  return compression.codec === COMPRESSIONS.uncompressed ? undefined : compression;
}
