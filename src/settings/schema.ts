import * as z from 'zod';
import { LOG_LEVELS } from '../base/logger.js';
import { MACHINE } from '../base/machine.js';
import { AUDIT_SCHEMA, FLAPPING_SCHEMA } from './access-schema.js';
import { AMQP_SCHEMA } from './amqp-schema.js';
import { AUTH_SCHEMA } from './auth-schema.js';
import { BOOTSTRAP_SCHEMA } from './bootstrap-schema.js';
import { BRIDGES_SCHEMA } from './bridge-schema.js';
import { CLUSTER_SCHEMA } from './cluster-schema.js';
import { CONNECTORS_SCHEMA } from './connectors-schema.js';
import { ENCRYPTION_SCHEMA } from './encryption-schema.js';
import { count, DAY, duration, MIB, SECOND, size } from './forms.js';
import { host } from './hosts.js';
import { HTTP_SCHEMA } from './http-schema.js';
import type { Infer } from './infer.js';
import { JOURNAL_SCHEMA, STREAMS_SCHEMA } from './journal-schema.js';
import { KAFKA_SCHEMA } from './kafka-schema.js';
import { LIMITS_SCHEMA, OVERLOAD_SCHEMA } from './limits-schema.js';
import { LISTENER_SCHEMAS } from './listener-schema.js';
import { GRPC_SCHEMA, METADATA_SCHEMA } from './metadata-schema.js';
import { MQTT_KEPT } from './mqtt-kept-schema.js';
import { MQTT_OFFER } from './mqtt-offer-schema.js';
import { DATA_PATH_DEFAULT } from './places.js';
import { LIMIT_ACTIVE_READERS_SCHEMA, QUEUE_BYTES_DEFAULT, QUEUE_MESSAGES_DEFAULT } from './queue-limits.js';
import { ROCKETMQ_SCHEMA } from './rocketmq-schema.js';
import { SHARDS_MAX, shardsFor } from './shards-default.js';
import { SHARED_GROUPS_SCHEMA, SHARED_STRATEGY_SCHEMA } from './shared-schema.js';
import { SLOW_SCHEMA } from './slow-schema.js';
import { STORAGE_SCHEMA } from './storage-schema.js';
import { TLS_SCHEMA } from './tls-schema.js';
import { ALARMS_SCHEMA, SYS_SHAPE } from './watch-schema.js';

export const CONNECTIONS_DEFAULT = 200_000;

/*
  Every setting: its name, form, default and meaning. The names are those of the TOML file, of `--set` and (in capitals, behind
  ROBUST_MQ_SERVER_) of the environment. In this object durations are milliseconds and sizes bytes.
*/

const U16_MAX = 65_535;
/** MQTT 5.0 §1.5.5: four bytes of remaining length, and the fixed header before it. */
const MQTT_PACKET_BYTES_MAX = 268_435_455 + 5;

const mqtt = z.strictObject({
  tcp: LISTENER_SCHEMAS.tcp.prefault({}),
  tls: LISTENER_SCHEMAS.tls.prefault({}),
  ws: LISTENER_SCHEMAS.ws.prefault({}),
  wss: LISTENER_SCHEMAS.wss.prefault({}),
  listeners: LISTENER_SCHEMAS.listeners,
  connections_max: count(CONNECTIONS_DEFAULT, 1, 10_000_000, 'Client connections that the node accepts'),
  connect_timeout: duration(10 * SECOND, 100, DAY, 'Time that a new connection has to send its CONNECT'),
  packet_bytes_max: size(2_000_000, 128, MQTT_PACKET_BYTES_MAX, 'Largest MQTT packet that the broker accepts'),
  topic_alias_max: count(10, 0, U16_MAX, 'Topic aliases that an MQTT 5 client may use'),
  receive_max: count(1000, 1, U16_MAX, 'Unacknowledged QoS 1 and 2 publishes that a client may have (Receive Maximum)'),
  keep_alive_max: duration(0, 0, U16_MAX * SECOND, 'Longest keep-alive that a client may ask for; 0: any'),
  session_expiry_max: duration(7 * DAY, 0, 0xffff_fffe * SECOND, 'Longest time that a session is kept after its client disconnects'),
  client_id_bytes_max: count(U16_MAX, 1, U16_MAX, 'Longest client identifier, in bytes'),
  inflight_max: count(8192, 1, U16_MAX, 'Unacknowledged QoS 1 and 2 messages that the broker sends to one client'),
  queue_messages_max: count(QUEUE_MESSAGES_DEFAULT, 0, 2 ** 30, 'Messages that may wait for one session'),
  queue_bytes_max: size(QUEUE_BYTES_DEFAULT, 0, 2 ** 40, 'Bytes that may wait for one session'),
  queue_overflow: z
    .enum(['drop-oldest', 'drop-newest'])
    .default('drop-oldest')
    .describe('Which messages are dropped when the queue of an offline session is full'),
  limit_active_readers: LIMIT_ACTIVE_READERS_SCHEMA,
  kept_bytes_max: size(
    256 * MIB,
    0,
    2 ** 40,
    'Memory of the node for messages that sessions wait for when the size limit of a stream removes them',
  ),
  kept_tenant_bytes_max: size(0, 0, 2 ** 40, 'Part of mqtt.kept_bytes_max that one tenant may use; 0: all of it'),
  sleep_after: duration(10 * SECOND, 0, DAY, 'Time after which an offline session is kept only as stored rows; sooner if many go offline'),
  filter_shapes_from: count(
    16,
    0,
    1_000_000_000,
    'Number of similar filters of persistent sessions on a shard from which they are indexed by their common shape',
  ),
  filter_indexes_max: count(
    32_768,
    0,
    10_000_000,
    'Indexes that shapes may create in a log group beyond one for each subscribed filter; further filters share indexes, and with 0 all do',
  ),
  subscriptions_max: count(10_000, 1, 10_000_000, 'Subscriptions that one session may have'),
  shared_subscription_strategy: SHARED_STRATEGY_SCHEMA,
  shared_groups: SHARED_GROUPS_SCHEMA,
  topic_levels_max: count(128, 1, U16_MAX, 'Levels that a topic or filter may have'),
  retained_messages_max: count(
    1_000_000,
    0,
    2 ** 30,
    'Retained messages that the node or cluster stores; further ones are delivered but not retained',
  ),
  output_high_mark: size(MIB, 4096, 2 ** 30, 'Output waiting for one client above which its QoS 0 messages are dropped'),
  output_low_mark: size(MIB / 4, 1024, 2 ** 30, 'Output waiting for one client below which QoS 0 messages are sent again'),
  output_bytes_max: size(64 * MIB, 4096, 2 ** 31 - 1, 'Output waiting for one client at which its connection is closed'),
  ...MQTT_KEPT,
  ...MQTT_OFFER,
  ...SYS_SHAPE,
  slow_subscriptions: SLOW_SCHEMA.prefault({}),
  topics_max: count(262_144, 1024, 2 ** 24, 'Topic names that each shard keeps in memory'),
  limits: LIMITS_SCHEMA.prefault({}),
  overload: OVERLOAD_SCHEMA.prefault({}),
  flapping: FLAPPING_SCHEMA.prefault({}),
  bridges: BRIDGES_SCHEMA,
});
export type MqttSettings = Infer<typeof mqtt>;

export const SETTINGS_SCHEMA = z.strictObject({
  node: z
    .strictObject({
      id: z
        .string()
        .regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/, 'must be letters, digits, . _ - (at most 63)')
        .default('node-1')
        .describe('Name of this node; unique in the cluster'),
      zone: z
        .string()
        .regex(/^[A-Za-z0-9._-]{0,63}$/, 'must be letters, digits, . _ - (at most 63)')
        .default('')
        .describe('Availability zone or rack of this node; a cluster spreads the copies of messages over zones'),
      advertised_host: host(
        'advertise',
        'Public host name or address of this node: Kafka and RocketMQ clients are sent to it, and links to the dashboard name it',
      ),
    })
    .prefault({}),
  roles: z
    .array(z.enum(['meta', 'broker', 'journal']))
    .min(1)
    .default(['meta', 'broker', 'journal'])
    .describe('What this node does in a cluster; broker: serves clients, journal: stores messages, meta: votes on metadata'),
  data_path: z.string().min(1).default(DATA_PATH_DEFAULT).describe('Directory of all stored data').meta({ place: 'data' }),
  runtime: z
    .strictObject({
      shards: count(shardsFor(MACHINE), 1, SHARDS_MAX, 'Threads that serve client connections').meta({
        usually: 'cores - 1, fewer with little memory',
      }),
      transport: z
        .enum(['auto', 'native', 'node'])
        .default('auto')
        .describe('Network transport; auto uses the native one if it was built, else node'),
      tls_engine: z
        .enum(['auto', 'node'])
        .default('auto')
        .describe('TLS of client connections; auto uses the native transport where it can, node always uses node:tls'),
      descriptors_reserved: count(
        128,
        0,
        1_000_000,
        'Open files reserved for the broker itself; clients get the rest of the process limit',
      ),
    })
    .prefault({}),
  log: z
    .strictObject({
      level: z.enum(LOG_LEVELS).default('info').describe('Lowest level that is logged'),
      format: z.enum(['auto', 'pretty', 'json']).default('auto').describe('Log format; auto is pretty on a terminal, else json'),
    })
    .prefault({}),
  security: z
    .strictObject({
      profile: z
        .enum(['local', 'hardened', 'open'])
        .default('local')
        .describe(
          'Who may connect without credentials while auth.anonymous allows it; local: clients on this machine, open: all clients, hardened: none by default',
        ),
    })
    .prefault({}),
  tls: TLS_SCHEMA.prefault({}),
  encryption: ENCRYPTION_SCHEMA.prefault({}),
  journal: JOURNAL_SCHEMA.prefault({}),
  streams: STREAMS_SCHEMA,
  storage: STORAGE_SCHEMA.prefault({}),
  metadata: METADATA_SCHEMA.prefault({}),
  grpc: GRPC_SCHEMA.prefault({}),
  cluster: CLUSTER_SCHEMA.prefault({}),
  auth: AUTH_SCHEMA.prefault({}),
  bootstrap: BOOTSTRAP_SCHEMA.prefault({}),
  audit: AUDIT_SCHEMA.prefault({}),
  http: HTTP_SCHEMA.prefault({}),
  mqtt: mqtt.prefault({}),
  kafka: KAFKA_SCHEMA.prefault({}),
  amqp: AMQP_SCHEMA.prefault({}),
  rocketmq: ROCKETMQ_SCHEMA.prefault({}),
  connectors: CONNECTORS_SCHEMA.prefault({}),
  alarms: ALARMS_SCHEMA,
});
/** After `parse.ts` has read them, `data_path` is absolute. */
export type Settings = Infer<typeof SETTINGS_SCHEMA>;
