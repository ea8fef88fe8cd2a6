import * as z from 'zod';
import { count, DAY, duration, MIB, SECOND, size } from './forms.js';
import { host } from './hosts.js';
import type { Infer, InferFields } from './infer.js';
import { PARTITIONS_MAX } from './journal-schema.js';
import { baseFields, enabledOrAuto, TLS_FIELDS } from './listener-schema.js';

/* Settings of Kafka's protocol. */

const U16_MAX = 65_535;

export const ADVERTISED_FIELDS = {
  advertised_host: host(
    'advertise',
    'Host name or address by which clients reach this listener; empty: node.advertised_host, else host, or an address of this machine if host is 0.0.0.0 or ::',
  ),
  advertised_port: count(0, 0, U16_MAX, 'Port by which clients reach this listener; 0: port'),
};
/** Kafka's clients ask where the brokers are, and go there: what they hear has to be an address that they can reach. */
export type AdvertisedSettings = InferFields<typeof ADVERTISED_FIELDS>;

function listenerFields(what: string, port: number) {
  return {
    ...baseFields(what, port),
    enabled: z.boolean().default(false).describe(`Open this listener${what}`),
    ...ADVERTISED_FIELDS,
  };
}

const SCHEMAS = {
  tcp: z.strictObject({
    ...listenerFields(', Kafka over TCP', 9092),
    enabled: enabledOrAuto('Open this listener, Kafka over TCP'),
  }),
  tls: z.strictObject({ ...listenerFields(', Kafka over TLS', 9093), ...TLS_FIELDS }),
};

export const KAFKA_SCHEMA = z.strictObject({
  tcp: SCHEMAS.tcp.prefault({}),
  tls: SCHEMAS.tls.prefault({}),
  auto_create_topics: z.boolean().default(true).describe("Create a topic when a client first uses it (Kafka's auto.create.topics.enable)"),
  default_partitions: count(
    0,
    0,
    PARTITIONS_MAX,
    "Partitions of a topic that a client creates without a number (Kafka's num.partitions); 0: one, but 16 with a data directory that was created with that default",
  ),
  partition_blocks: z
    .boolean()
    .default(true)
    .describe(
      'Keep the partitions of a topic that a Kafka client creates in blocks of eight, each on one shard; ignored once the node has been in a cluster',
    ),
  transaction_timeout_max: duration(
    15 * 60 * SECOND,
    1,
    24 * DAY,
    "Longest transaction timeout that a producer may ask for (Kafka's transaction.max.timeout.ms)",
  ),
  offsets_retention: duration(
    7 * DAY,
    60 * SECOND,
    3650 * DAY,
    "Time that a consumer group without members keeps its offsets (Kafka's offsets.retention.minutes)",
  ),
  producer_id_expiration: duration(
    DAY,
    60 * SECOND,
    24 * DAY,
    "Time that duplicates of an idle producer are recognized, and at least transaction_timeout_max (Kafka's producer.id.expiration.ms)",
  ),
  transactional_id_expiration: duration(
    7 * DAY,
    60 * SECOND,
    24 * DAY,
    "Time that an unused transactional id is kept (Kafka's transactional.id.expiration.ms)",
  ),
  request_bytes_max: size(100 * MIB, MIB, 100 * MIB, "Size of the largest request (Kafka's socket.request.max.bytes)"),
});
export type KafkaSettings = Infer<typeof KAFKA_SCHEMA>;
