/*
  The counters of a shard: one Float64 each in memory that main sees too and that outlives the shard. Only the shard writes them, with plain
  increments; main reads them when somebody asks. The list is closed: a counter is a line here, and in `families.ts` its meaning.

    counts:   counters, each a slot or a row of slots: `counts[COUNT.messagesReceived + qos] += 1`
    gauges:   how things are now; main sets them to 0 when the shard is gone
    buckets:  histograms (histogram.ts)

  Slots may be renumbered: they live as long as the process.
*/

/** Control packets by their type, 0 to 15. */
export const PACKET_TYPES = 16;
/** By QoS. */
export const QOS_LEVELS = 3;
export const REFUSALS_MAX = 16;
export const AUTHENTICATION_RESULTS_MAX = 8;
export const DROPS_MAX = 32;
export const ENDINGS_MAX = 16;
/** Listeners of a node that are told apart; the last stands for all others. */
export const LISTENERS_MAX = 72;
/** Keys of Kafka's APIs. */
export const KAFKA_KEYS_MAX = 96;
/** Of each listener: way-in.ts. */
export const WAY_IN_SLOTS = 16;

export const COUNT = {
  /** Row, by QoS. */
  messagesReceived: 0,
  /** Row, by QoS: handed to the transport, whatever became of it there. */
  messagesSent: 3,
  /** Row, by QoS: what transports took of those, as of the last tick of the shard. This is what the world is told: it never goes back. */
  messagesTaken: 91,
  /** The bodies of the frames that the thread has received as a member of a cluster. */
  clusterBytesReceived: 1511,
  /** Row, by packet type. */
  packetsReceived: 8,
  /** Row, by drops.ts. */
  dropped: 24,
  /** Row, by refusals.ts. */
  connectionsRefused: 56,
  /** Row, by refusals.ts. */
  authentications: 72,
  connectionsAccepted: 80,
  sessionsTakenOver: 81,
  keepAliveExpired: 82,
  violations: 83,
  willsPublished: 84,
  publishersPaused: 85,
  deniedSubscriptions: 86,
  /** Messages that were taken to be published later, and those that were published. */
  delayedTaken: 87,
  delayedPublished: 88,
  /** Connections that were not counted in a quota, because there was no room to. */
  quotaRowsMissing: 89,
  /** What the disk has and this version could not take: sessions, messages, queues. */
  setAside: 90,
  /** Records that came through the rings of other shards, and how often this shard woke another. */
  linkRecords: 94,
  linkWakeUps: 95,
  /** Row, by refusals.ts: connections that we ended. */
  connectionsEnded: 96,
  /** Rows, by the listener's tag, each by way-in.ts. */
  wayIn: 112,
  /** Rows, by key of the API: kafka-apis.ts. The second counts answers that say an error. */
  kafkaRequests: 1264,
  kafkaFailures: 1360,
  /** Row, by refusals.ts, as that of MQTT. */
  kafkaAuthentications: 1456,
  kafkaConnectionsAccepted: 1464,
  kafkaRecordsReceived: 1465,
  kafkaRecordsSent: 1466,
  kafkaBytesReceived: 1467,
  kafkaBytesSent: 1468,
  /** What transports counted and Kafka's clients have no part in, as of the last tick of the shard. */
  mqttBytesReceived: 1469,
  mqttBytesSent: 1470,
  /** Row, by refusals.ts, as that of MQTT. */
  amqpAuthentications: 1472,
  amqpConnectionsAccepted: 1480,
  amqpMessagesReceived: 1481,
  amqpMessagesSent: 1482,
  amqpBytesReceived: 1483,
  amqpBytesSent: 1484,
  /** Prepared records that were rolled back because no producer gave their outcome. */
  preparedAbandoned: 1485,
  rocketmqRetries: 1486,
  rocketmqDeadLetters: 1487,
  /** Row, by refusals.ts, as that of MQTT. */
  rocketmqAuthentications: 1488,
  rocketmqConnectionsAccepted: 1496,
  rocketmqMessagesReceived: 1497,
  rocketmqMessagesSent: 1498,
  rocketmqBytesReceived: 1499,
  rocketmqBytesSent: 1500,
  rocketmqTransactionChecks: 1501,
  /** Messages that were checked against the schema of their stream, by outcome. */
  schemaValid: 6,
  schemaCounted: 7,
  schemaRefused: 1502,
  schemaDiverted: 1503,
  eventsStored: 1471,
  scrubBytes: 1504,
  scrubPasses: 1505,
  scrubFindings: 1506,
  kafkaFollowerBytes: 1509,
  kafkaFollowerFallbacks: 1510,
  kafkaFileBytes: 1513,
  /** Row, by drops.ts: the drops of the other protocols. */
  protocolDrops: 1514,
  /** Records that sessions waited for, and for which the budget of kept records had no room. */
  keptRefused: 1512,
  /** The payloads of MQTT's PUBLISH packets. Those of QoS 0 that the transport drops for congestion count as sent. */
  payloadBytesReceived: 1546,
  payloadBytesSent: 1547,
  sessionsExpired: 1548,

  /** Gauges from here on. */
  sessions: 1549,
  subscriptions: 1550,
  retained: 1551,
  linkBytesWaiting: 1552,
  journalPendingBytes: 1553,
  /** 1: its disk is full. */
  journalFull: 1554,
  /** Row, by the listener's tag. */
  connections: 1555,
  /** Row, by the listener's tag: TLS handshakes under way or in line. */
  handshakesWaiting: 1627,
  keptBytes: 1699,
  sharedSubscriptions: 1700,
  /** The records in the partitions that the shard leads, and their bytes. */
  storedRecords: 1701,
  storedBytes: 1702,
} as const;

export const GAUGES_FIRST: number = COUNT.sessions;
export const COUNTS_COUNT: number = COUNT.storedBytes + 1;

/** Of a closed list. */
export function keysOf<K extends string>(list: Readonly<Record<K, unknown>>): readonly K[] {
  return Object.keys(list) as K[]; // A list has no others.
}
