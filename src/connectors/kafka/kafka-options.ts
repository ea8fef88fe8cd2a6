import * as z from 'zod';
import { DESTINATION_FORMS, type DestinationOptions, hasOneDestination, ONE_DESTINATION } from '../messaging/destination.js';
import { hasPlaceholders } from '../messaging/outgoing.js';
import { choiceOption, listOption, type OptionForms, requiredOption, textOption } from '../options/forms.js';
import { TLS_FORMS, type TlsOptions } from '../options/tls.js';

const SERVERS_MAX = 32;
export const TOPIC_RULE = 'a Kafka topic has 1 to 249 letters, digits, dots, hyphens and underscores';

export interface KafkaOptions extends TlsOptions {
  readonly servers: readonly string[];
  readonly sasl: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512';
}

export interface KafkaSinkOptions extends KafkaOptions {
  readonly topic: string;
  readonly key: string;
  readonly compression: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd';
}

export interface KafkaSourceOptions extends KafkaOptions, DestinationOptions {
  readonly topic: string;
  readonly start: 'earliest' | 'latest';
  readonly group: string;
}

export function isTopicName(name: string): boolean {
  return /^(?!\.\.?$)[\w.-]{1,249}$/.test(name);
}

const CLUSTER_FORMS: OptionForms<KafkaOptions> = {
  servers: listOption([], 'Further bootstrap servers, as host:port separated by commas').refine(
    (servers) => servers.length <= SERVERS_MAX && servers.every((server) => !/[/@?#]/.test(server) && URL.canParse(`kafka://${server}`)),
    `expected at most ${SERVERS_MAX} servers as host:port`,
  ),
  sasl: choiceOption(['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'], 'PLAIN', 'SASL mechanism, used if the URL has a user'),
  ...TLS_FORMS,
};

export const KAFKA_SINK_OPTIONS: z.ZodType<KafkaSinkOptions> = z.strictObject({
  topic: requiredOption('Kafka topic, or a template for it').refine((topic) => hasPlaceholders(topic) || isTopicName(topic), TOPIC_RULE),
  key: textOption('', "Template for the key; by default the record's own key"),
  compression: choiceOption(['none', 'gzip', 'snappy', 'lz4', 'zstd'], 'none', 'Compression of record batches'),
  ...CLUSTER_FORMS,
});

export const KAFKA_SOURCE_OPTIONS: z.ZodType<KafkaSourceOptions> = z
  .strictObject({
    topic: requiredOption('Kafka topic to read').refine(isTopicName, TOPIC_RULE),
    ...DESTINATION_FORMS,
    start: choiceOption(['earliest', 'latest'], 'earliest', 'Where a new or reset source begins'),
    group: textOption('', 'Remote consumer group that shows the progress; by default robustmq.TENANT.NAME'),
    ...CLUSTER_FORMS,
  })
  .refine(hasOneDestination, ONE_DESTINATION);
