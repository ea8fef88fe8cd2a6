import { HTTP_SINK } from '../http/webhook-type.js';
import { KAFKA_SINK } from '../kafka/kafka-types.js';
import { MQTT_SINK } from '../mqtt/sink-type.js';
import type { SinkType } from '../ports.js';
import { RABBITMQ_SINK } from '../rabbitmq/rabbitmq-types.js';

/** The sinks that write to other systems. Each loads its client library when it is first opened. */
export const SINK_TYPES: readonly SinkType[] = [HTTP_SINK, KAFKA_SINK, RABBITMQ_SINK, MQTT_SINK];
