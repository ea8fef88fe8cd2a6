import { HTTP_SOURCE } from '../http-source/http-source.js';
import { KAFKA_SOURCE } from '../kafka/kafka-types.js';
import type { SourceType } from '../ports.js';
import { RABBITMQ_SOURCE } from '../rabbitmq/rabbitmq-types.js';

export const SOURCE_TYPES: readonly SourceType[] = [KAFKA_SOURCE, HTTP_SOURCE, RABBITMQ_SOURCE];
