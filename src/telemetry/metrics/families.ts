import { PROTOCOL_NAMES } from '../../base/protocols.js';
import { DROP_REASONS, PROTOCOL_DROPS } from './drops.js';
import type { FamilyKind, Labels } from './exposition.js';
import { HISTOGRAM } from './histogram.js';
import { KAFKA_APIS } from './kafka-apis.js';
import { authenticationSlot, PROTOCOL_SLOTS } from './protocol-slots.js';
import { AUTHENTICATION, ENDING, ENDING_REASONS, REFUSAL, REFUSAL_REASONS } from './refusals.js';
import { COUNT, keysOf } from './slots.js';

/* What the slots mean: the families of `/metrics` that come from the memory of shards. Labels have few values, all of them known here. */

export interface SlotFamily {
  readonly name: string;
  readonly kind: Exclude<FamilyKind, 'histogram'>;
  readonly help: string;
  readonly samples: readonly (readonly [labels: Labels, slot: number])[];
}

const MQTT: Labels = { protocol: 'mqtt' };

const PACKET_NAMES: readonly (readonly [name: string, type: number])[] = [
  ['connect', 1],
  ['publish', 3],
  ['puback', 4],
  ['pubrec', 5],
  ['pubrel', 6],
  ['pubcomp', 7],
  ['subscribe', 8],
  ['unsubscribe', 10],
  ['pingreq', 12],
  ['disconnect', 14],
  ['auth', 15],
];

export const CONNECTIONS = 'robustmq_connections';

export const SLOT_FAMILIES: readonly SlotFamily[] = [
  {
    name: 'robustmq_messages_received_total',
    kind: 'counter',
    help: 'Messages that clients published',
    samples: messagesOfAll('messagesIn'),
  },
  {
    name: 'robustmq_messages_sent_total',
    kind: 'counter',
    help: 'Messages sent to clients, not counting MQTT retransmissions',
    samples: messagesOfAll('messagesOut'),
  },
  ofAll('robustmq_received_bytes_total', 'Bytes received from clients', 'bytesIn'),
  ofAll('robustmq_sent_bytes_total', 'Bytes sent to clients', 'bytesOut'),
  {
    name: 'robustmq_messages_dropped_total',
    kind: 'counter',
    help: 'Messages dropped, by reason: once for each receiver, or once if no receiver was known',
    samples: PROTOCOL_NAMES.flatMap((protocol) =>
      keysOf(DROP_REASONS).flatMap((name) => {
        const slot = PROTOCOL_DROPS[protocol][name];
        return slot === undefined ? [] : [[{ protocol, reason: DROP_REASONS[name].reason }, slot] as const];
      }),
    ),
  },
  {
    name: 'robustmq_packets_received_total',
    kind: 'counter',
    help: 'MQTT control packets from clients, by type',
    samples: PACKET_NAMES.map(([type, number]) => [{ ...MQTT, type }, COUNT.packetsReceived + number] as const),
  },
  ofAll('robustmq_connections_accepted_total', 'Connections accepted', 'connectionsAccepted'),
  {
    name: 'robustmq_connections_refused_total',
    kind: 'counter',
    help: 'Connections refused, by reason',
    samples: keysOf(REFUSAL).map((name) => [{ ...MQTT, reason: REFUSAL_REASONS[name] }, REFUSAL[name]] as const),
  },
  {
    name: 'robustmq_connections_ended_total',
    kind: 'counter',
    help: 'Connections closed by the broker, by reason',
    samples: keysOf(ENDING).map((name) => [{ ...MQTT, reason: ENDING_REASONS[name] }, ENDING[name]] as const),
  },
  {
    name: 'robustmq_authentications_total',
    kind: 'counter',
    help: 'Authentications, by result',
    samples: keysOf(AUTHENTICATION).flatMap((result) =>
      PROTOCOL_NAMES.map((protocol) => [{ protocol, result }, authenticationSlot(protocol, result)] as const),
    ),
  },
  single('robustmq_sessions_taken_over_total', 'counter', 'Sessions taken over by another connection', COUNT.sessionsTakenOver),
  single('robustmq_sessions_expired_total', 'counter', 'Offline sessions that reached their expiry', COUNT.sessionsExpired),
  single('robustmq_mqtt_payload_received_bytes_total', 'counter', 'Payload bytes of received MQTT messages', COUNT.payloadBytesReceived),
  single('robustmq_mqtt_payload_sent_bytes_total', 'counter', 'Payload bytes of sent MQTT messages', COUNT.payloadBytesSent),
  single('robustmq_keep_alive_expired_total', 'counter', 'Connections closed because the keep-alive expired', COUNT.keepAliveExpired),
  single('robustmq_protocol_violations_total', 'counter', 'Protocol violations of clients', COUNT.violations),
  single('robustmq_wills_published_total', 'counter', 'Will messages published', COUNT.willsPublished),
  single('robustmq_publishers_paused_total', 'counter', 'Times that a publisher was paused', COUNT.publishersPaused),
  single('robustmq_subscriptions_denied_total', 'counter', 'Subscriptions refused by access rules', COUNT.deniedSubscriptions),
  single('robustmq_client_events_stored_total', 'counter', 'Client events stored in streams', COUNT.eventsStored),
  {
    name: 'robustmq_schema_messages_total',
    kind: 'counter',
    help: 'Messages checked against the schema of their stream, by outcome',
    samples: [
      [{ outcome: 'valid' }, COUNT.schemaValid],
      [{ outcome: 'refused' }, COUNT.schemaRefused],
      [{ outcome: 'diverted' }, COUNT.schemaDiverted],
      [{ outcome: 'counted' }, COUNT.schemaCounted],
    ],
  },
  {
    name: 'robustmq_delayed_messages_total',
    kind: 'counter',
    help: 'Delayed messages accepted (taken) and published',
    samples: [
      [{ ...MQTT, event: 'taken' }, COUNT.delayedTaken],
      [{ ...MQTT, event: 'published' }, COUNT.delayedPublished],
    ],
  },
  single(
    'robustmq_quota_rows_missing_total',
    'counter',
    'Connections not counted against a quota because the quota table was full',
    COUNT.quotaRowsMissing,
  ),
  single(
    'robustmq_stored_set_aside_total',
    'counter',
    'Stored sessions, messages and queues that could not be read; the log names them',
    COUNT.setAside,
  ),
  {
    name: 'robustmq_rocketmq_failed_messages_total',
    kind: 'counter',
    help: 'Messages that RocketMQ consumers failed to consume, by the topic that they were copied to',
    samples: [
      [{ topic: 'retry' }, COUNT.rocketmqRetries],
      [{ topic: 'dead-letter' }, COUNT.rocketmqDeadLetters],
    ],
  },
  {
    name: 'robustmq_rocketmq_open_transactions_total',
    kind: 'counter',
    help: 'Open RocketMQ transactions about which a producer was asked (checked), and those rolled back without an answer (abandoned)',
    samples: [
      [{ event: 'checked' }, COUNT.rocketmqTransactionChecks],
      [{ event: 'abandoned' }, COUNT.preparedAbandoned],
    ],
  },
  {
    name: 'robustmq_kafka_requests_total',
    kind: 'counter',
    help: 'Kafka requests, by API',
    samples: KAFKA_APIS.map(([api, key]) => [{ api }, COUNT.kafkaRequests + key] as const),
  },
  {
    name: 'robustmq_kafka_requests_failed_total',
    kind: 'counter',
    help: 'Kafka requests answered with an error, including routine ones such as REBALANCE_IN_PROGRESS',
    samples: KAFKA_APIS.map(([api, key]) => [{ api }, COUNT.kafkaFailures + key] as const),
  },
  {
    name: 'robustmq_kafka_follower_read_bytes_total',
    kind: 'counter',
    help: 'Bytes of batches that this node read from its own copies for Kafka consumers in its zone',
    samples: [[{}, COUNT.kafkaFollowerBytes]],
  },
  {
    name: 'robustmq_kafka_file_bytes_total',
    kind: 'counter',
    help: 'Bytes of batches that Kafka consumers got directly from data files',
    samples: [[{}, COUNT.kafkaFileBytes]],
  },
  {
    name: 'robustmq_kafka_follower_fallbacks_total',
    kind: 'counter',
    help: 'Kafka fetches that got their records from the leader, because the local copy could not supply them',
    samples: [[{}, COUNT.kafkaFollowerFallbacks]],
  },
  single('robustmq_link_records_total', 'counter', 'Records that shards have sent to each other', COUNT.linkRecords),
  single('robustmq_link_wakeups_total', 'counter', 'Times that a shard woke another one', COUNT.linkWakeUps),
  single(
    'robustmq_cluster_received_bytes_total',
    'counter',
    'Bytes that shards have received within a cluster',
    COUNT.clusterBytesReceived,
  ),
  single('robustmq_scrub_bytes_total', 'counter', 'Bytes that the scrub has read', COUNT.scrubBytes),
  single('robustmq_scrub_passes_total', 'counter', 'Complete passes of the scrub, summed over the shards', COUNT.scrubPasses),
  single(
    'robustmq_scrub_findings_total',
    'counter',
    'Damaged or missing segments and tables that the scrub has found',
    COUNT.scrubFindings,
  ),
  single('robustmq_sessions', 'gauge', 'Sessions of connected and offline clients', COUNT.sessions),
  single('robustmq_subscriptions', 'gauge', 'Subscriptions', COUNT.subscriptions),
  single(
    'robustmq_kept_bytes',
    'gauge',
    'Memory of the messages that are kept for sessions beyond the size limits of their streams',
    COUNT.keptBytes,
  ),
  single(
    'robustmq_kept_refused_total',
    'counter',
    'Messages that sessions waited for, and for which mqtt.kept_bytes_max or its tenant limit had no room',
    COUNT.keptRefused,
  ),
  single('robustmq_shared_subscriptions', 'gauge', 'Subscriptions that are shared', COUNT.sharedSubscriptions),
  single('robustmq_stored_records', 'gauge', 'Records in the partitions that this node leads', COUNT.storedRecords),
  single('robustmq_stored_bytes', 'gauge', 'Bytes in the partitions that this node leads', COUNT.storedBytes),
  single('robustmq_retained_messages', 'gauge', 'Retained messages', COUNT.retained),
];

/** Of each shard for itself. */
export const SHARD_FAMILIES: readonly Omit<SlotFamily, 'samples'>[] = [
  { name: 'robustmq_shard_queue_bytes', kind: 'gauge', help: 'Bytes that wait for other shards because a ring is full' },
  { name: 'robustmq_shard_journal_pending_bytes', kind: 'gauge', help: 'Bytes that wait for the disk' },
  { name: 'robustmq_shard_journal_full', kind: 'gauge', help: '1 if the disk of the journal is full' },
];
export const SHARD_SLOTS: Readonly<Record<string, number>> = {
  robustmq_shard_queue_bytes: COUNT.linkBytesWaiting,
  robustmq_shard_journal_pending_bytes: COUNT.journalPendingBytes,
  robustmq_shard_journal_full: COUNT.journalFull,
};

export interface HistogramFamily {
  readonly name: string;
  readonly help: string;
  readonly samples: readonly (readonly [labels: Labels, histogram: number])[];
}

export const HISTOGRAM_FAMILIES: readonly HistogramFamily[] = [
  {
    name: 'robustmq_wal_fsync_seconds',
    help: 'Duration of a journal commit, including the flush',
    samples: [[{}, HISTOGRAM.walFsync]],
  },
  {
    name: 'robustmq_message_latency_seconds',
    help: 'Time from the first message of a commit until all of it is durable, delivered and acknowledged; one observation for each commit',
    samples: [[MQTT, HISTOGRAM.publishLatency]],
  },
  {
    name: 'robustmq_authentication_seconds',
    help: 'Time from CONNECT until the client is accepted or refused',
    samples: [[MQTT, HISTOGRAM.authentication]],
  },
  {
    name: 'robustmq_kafka_request_seconds',
    help: 'Time from a Kafka request to its response; Fetch includes the wait for records. Requests are sampled under load',
    samples: [
      [{ api: 'Produce' }, HISTOGRAM.kafkaProduce],
      [{ api: 'Fetch' }, HISTOGRAM.kafkaFetch],
      [{ api: 'other' }, HISTOGRAM.kafkaOther],
    ],
  },
];

/** A protocol with levels of QoS has a sample for each level. */
function messagesOfAll(counter: 'messagesIn' | 'messagesOut'): SlotFamily['samples'] {
  return PROTOCOL_NAMES.flatMap((protocol): SlotFamily['samples'] => {
    const { [counter]: first, qosLevels } = PROTOCOL_SLOTS[protocol];
    if (qosLevels === 1) return [[{ protocol }, first]];
    return Array.from({ length: qosLevels }, (_, qos) => [{ protocol, qos: String(qos) }, first + qos]);
  });
}

/** A counter that every protocol has. */
function ofAll(name: string, help: string, counter: 'bytesIn' | 'bytesOut' | 'connectionsAccepted'): SlotFamily {
  return { name, kind: 'counter', help, samples: PROTOCOL_NAMES.map((protocol) => [{ protocol }, PROTOCOL_SLOTS[protocol][counter]]) };
}

function single(name: string, kind: SlotFamily['kind'], help: string, slot: number): SlotFamily {
  return { name, kind, help, samples: [[MQTT, slot]] };
}
