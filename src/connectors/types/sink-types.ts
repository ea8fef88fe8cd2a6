import { CLICKHOUSE_SINK } from '../clickhouse/clickhouse-type.js';
import { FILE_SINK, S3_SINK } from '../files/file-types.js';
import { HTTP_SINK } from '../http/webhook-type.js';
import { KAFKA_SINK } from '../kafka/kafka-types.js';
import { LINE_PROTOCOL_SINK } from '../line-protocol/line-type.js';
import { MQTT_SINK } from '../mqtt/sink-type.js';
import { OPENSEARCH_SINK } from '../opensearch/opensearch-type.js';
import { OPENTSDB_SINK } from '../opentsdb/opentsdb-type.js';
import type { SinkType } from '../ports.js';
import { RABBITMQ_SINK } from '../rabbitmq/rabbitmq-types.js';

/** The sinks that write to other systems. Each loads its client library when it is first opened. */
export const SINK_TYPES: readonly SinkType[] = [
  HTTP_SINK,
  KAFKA_SINK,
  RABBITMQ_SINK,
  MQTT_SINK,
  FILE_SINK,
  S3_SINK,
  LINE_PROTOCOL_SINK,
  CLICKHOUSE_SINK,
  OPENSEARCH_SINK,
  OPENTSDB_SINK,
];
