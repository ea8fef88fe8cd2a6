import { TLS_SECRETS } from '../options/tls.js';
import type { SinkType, SourceType } from '../ports.js';
import { KAFKA_SINK_OPTIONS, KAFKA_SOURCE_OPTIONS, type KafkaSinkOptions, type KafkaSourceOptions } from './kafka-options.js';

const KAFKA = { name: 'kafka', schemes: ['kafka', 'kafkas'], exampleUrl: 'kafka://kafka.example.com:9092', secretOptions: TLS_SECRETS };

export const KAFKA_SINK: SinkType<KafkaSinkOptions> = {
  ...KAFKA,
  guarantee: 'At least once: a record counts as written when all in-sync replicas have it.',
  options: KAFKA_SINK_OPTIONS,
  batch: { rowsMax: 5000, bytesMax: 4 * 2 ** 20, lingerMs: 20 },
  open: async (target) => (await import('./kafka-producer.js')).KafkaProducer.open(target),
};

export const KAFKA_SOURCE: SourceType<KafkaSourceOptions> = {
  ...KAFKA,
  guarantee: 'Exactly once: the remote offsets commit together with the records.',
  options: KAFKA_SOURCE_OPTIONS,
  open: async (target) => (await import('./kafka-consumer.js')).KafkaConsumer.open(target),
};
