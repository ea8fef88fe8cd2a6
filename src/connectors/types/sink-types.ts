import { CASSANDRA_SINK } from '../cassandra/cassandra-sink.js';
import { CLICKHOUSE_SINK } from '../clickhouse/clickhouse-type.js';
import { FILE_SINK, S3_SINK } from '../files/file-types.js';
import { HTTP_SINK } from '../http/webhook-type.js';
import { KAFKA_SINK } from '../kafka/kafka-types.js';
import { LINE_PROTOCOL_SINK } from '../line-protocol/line-type.js';
import { MONGODB_SINK } from '../mongodb/mongodb-sink.js';
import { MQTT_SINK } from '../mqtt/sink-type.js';
import { MYSQL_SINK } from '../mysql/mysql-sink.js';
import { OPENSEARCH_SINK } from '../opensearch/opensearch-type.js';
import { OPENTSDB_SINK } from '../opentsdb/opentsdb-type.js';
import type { SinkType } from '../ports.js';
import { POSTGRESQL_SINK } from '../postgresql/postgresql-sink.js';
import { RABBITMQ_SINK } from '../rabbitmq/rabbitmq-types.js';
import { REDIS_SINK } from '../redis/redis-sink.js';

/** The sinks that write to other systems. Each loads its client library when it is first opened. */
export const SINK_TYPES: readonly SinkType[] = [
  POSTGRESQL_SINK,
  REDIS_SINK,
  MYSQL_SINK,
  MONGODB_SINK,
  CASSANDRA_SINK,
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
