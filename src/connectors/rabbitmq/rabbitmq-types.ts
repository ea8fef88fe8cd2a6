import { TLS_SECRETS } from '../options/tls.js';
import type { SinkType, SourceType } from '../ports.js';
import {
  RABBITMQ_SINK_OPTIONS,
  RABBITMQ_SOURCE_OPTIONS,
  type RabbitmqSinkOptions,
  type RabbitmqSourceOptions,
} from './rabbitmq-options.js';

const RABBITMQ = {
  name: 'rabbitmq',
  schemes: ['amqp', 'amqps'],
  exampleUrl: 'amqp://user@rabbitmq.example.com:5672/vhost',
  secretOptions: TLS_SECRETS,
};

export const RABBITMQ_SINK: SinkType<RabbitmqSinkOptions> = {
  ...RABBITMQ,
  guarantee: 'At least once: a message counts as written when it has reached a queue and is confirmed.',
  options: RABBITMQ_SINK_OPTIONS,
  batch: { rowsMax: 1000, bytesMax: 4 * 2 ** 20, lingerMs: 20 },
  open: async (target) => (await import('./rabbitmq-publisher.js')).RabbitmqPublisher.open(target),
};

export const RABBITMQ_SOURCE: SourceType<RabbitmqSourceOptions> = {
  ...RABBITMQ,
  guarantee: 'At least once: a message is acknowledged after it is flushed here.',
  options: RABBITMQ_SOURCE_OPTIONS,
  open: async (target) => (await import('./rabbitmq-consumer.js')).RabbitmqConsumer.open(target),
};
