import type { RigType } from './rig.js';
import { CASSANDRA_RIG } from './rigs/cassandra.js';
import { CLICKHOUSE_RIG } from './rigs/clickhouse.js';
import { FILE_RIG, S3_RIG } from './rigs/files.js';
import { HTTP_RIG } from './rigs/http.js';
import { LINE_PROTOCOL_RIG, OPENTSDB_RIG } from './rigs/influxdb.js';
import { KAFKA_RIG } from './rigs/kafka.js';
import { MONGODB_RIG } from './rigs/mongodb.js';
import { MQTT_RIG } from './rigs/mqtt.js';
import { MYSQL_RIG } from './rigs/mysql.js';
import { OPENSEARCH_RIG } from './rigs/opensearch.js';
import { POSTGRESQL_RIG, TIMESCALEDB_RIG } from './rigs/postgresql.js';
import { RABBITMQ_RIG } from './rigs/rabbitmq.js';
import { REDIS_RIG } from './rigs/redis.js';

export const RIG_TYPES: readonly RigType[] = [
  POSTGRESQL_RIG,
  TIMESCALEDB_RIG,
  REDIS_RIG,
  MYSQL_RIG,
  MONGODB_RIG,
  CASSANDRA_RIG,
  HTTP_RIG,
  FILE_RIG,
  S3_RIG,
  LINE_PROTOCOL_RIG,
  OPENTSDB_RIG,
  CLICKHOUSE_RIG,
  OPENSEARCH_RIG,
  KAFKA_RIG,
  RABBITMQ_RIG,
  MQTT_RIG,
];
