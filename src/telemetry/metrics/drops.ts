import { PROTOCOL_NAMES, type ProtocolName } from '../../base/protocols.js';

/*
  Why a message did not get where somebody wanted it. Every place that drops one counts it here, once for each receiver that does not get it, or
  once where it was dropped before anybody knew the receivers.
*/

/** Slots of the row COUNT.dropped: the drops of MQTT, and those of relays and schema checks, which serve all protocols. */
export const DROP = {
  queueFull: 24,
  congested: 25,
  expired: 26,
  tooLarge: 27,
  receiverDenied: 28,
  publisherDenied: 29,
  reservedTopic: 30,
  notStored: 31,
  linkFull: 32,
  sessionEnded: 33,
  retainedFull: 34,
  groupEmpty: 35,
  noSubscriber: 36,
  rateLimited: 37,
  deliveryRateLimited: 38,
  overloaded: 39,
  rewriteRefused: 40,
  storageFull: 41,
  topicTooLong: 42,
  receiverRefused: 43,
  disallowedText: 44,
  notRelayed: 45,
  schemaInvalid: 46,
  eventNotStored: 47,
  retention: 48,
  inDoubt: 49,
  topicTooDeep: 50,
} as const;

/* Slots of the row COUNT.protocolDrops. */
export const KAFKA_DROP = { publisherDenied: 1514, notStored: 1515, storageFull: 1516, sizeLimit: 1527 } as const;
export const ROCKETMQ_DROP = { publisherDenied: 1517, storageFull: 1518, sizeLimit: 1528 } as const;
export const AMQP_DROP = {
  publisherDenied: 1519,
  notStored: 1520,
  storageFull: 1521,
  congested: 1522,
  expired: 1523,
  unroutable: 1524,
  queueLimit: 1525,
  rejected: 1526,
} as const;

export type DropName = keyof typeof DROP;
export type AnyDropName = DropName | keyof typeof KAFKA_DROP | keyof typeof AMQP_DROP;

export const PROTOCOL_DROPS: Readonly<Record<ProtocolName, Readonly<Partial<Record<AnyDropName, number>>>>> = {
  mqtt: DROP,
  kafka: KAFKA_DROP,
  amqp: AMQP_DROP,
  rocketmq: ROCKETMQ_DROP,
};

/** Sums the drops for one reason. */
export function droppedFor(counts: Float64Array, name: AnyDropName, protocols: readonly ProtocolName[] = PROTOCOL_NAMES): number {
  let sum = 0;
  for (const protocol of protocols) {
    const slot = PROTOCOL_DROPS[protocol][name];
    if (slot !== undefined) sum += counts[slot];
  }
  return sum;
}

export interface DropReason {
  /** As a label of `robustmq_messages_dropped_total`. */
  readonly reason: string;
  /** Whose message: `publish`: nobody got it. `delivery`: one receiver did not. */
  readonly of: 'publish' | 'delivery';
  /** What happened. */
  readonly sentence: string;
  /** Settings that change it; empty: none does. */
  readonly settings: readonly string[];
}

export const DROP_REASONS: Readonly<Record<AnyDropName, DropReason>> = {
  queueFull: {
    reason: 'queue-full',
    of: 'delivery',
    sentence: 'the queue of the session or shared subscription was full, because its receivers were offline or slower than the publishers',
    settings: ['mqtt.queue_messages_max', 'mqtt.queue_bytes_max', 'mqtt.queue_overflow', 'mqtt.overload.memory_max'],
  },
  retention: {
    reason: 'retention',
    of: 'delivery',
    sentence:
      'it left its stream before it was delivered: by a limit of age, a deletion or compaction, or by a size limit when it could not be kept',
    settings: ['mqtt.kept_bytes_max', 'mqtt.kept_tenant_bytes_max'],
  },
  sizeLimit: {
    reason: 'size-limit',
    of: 'delivery',
    sentence:
      'a size limit of its stream deleted it before a consumer group had committed it; `robust-ctl stream describe` shows the limits',
    settings: [],
  },
  congested: {
    reason: 'congested',
    of: 'delivery',
    sentence: 'it was QoS 0 or a direct reply of AMQP, and the client did not read fast enough',
    settings: ['mqtt.output_high_mark', 'mqtt.overload.memory_max'],
  },
  expired: {
    reason: 'expired',
    of: 'delivery',
    sentence: 'its Message Expiry Interval passed before it could be delivered, or its time to live in an AMQP queue',
    settings: [],
  },
  tooLarge: {
    reason: 'too-large',
    of: 'delivery',
    sentence: 'it was larger than the Maximum Packet Size of the client',
    settings: [],
  },
  receiverDenied: {
    reason: 'receiver-denied',
    of: 'delivery',
    sentence: 'access rules do not allow the client to receive this topic; `robust-ctl acl list` shows them',
    settings: [],
  },
  publisherDenied: {
    reason: 'publisher-denied',
    of: 'publish',
    sentence: 'access rules do not allow its publisher to publish to this topic or exchange; `robust-ctl acl list` shows them',
    settings: [],
  },
  reservedTopic: {
    reason: 'reserved-topic',
    of: 'publish',
    sentence: 'topics that begin with $ are reserved for the broker',
    settings: [],
  },
  notStored: {
    reason: 'not-stored',
    of: 'publish',
    sentence:
      'it was not confirmed as stored, because the disk is full or failed, its shard was restarting, or its publisher left while it waited; a connected publisher got an error',
    settings: ['journal.free_space_min'],
  },
  linkFull: {
    reason: 'link-full',
    of: 'publish',
    sentence: 'the queue to the shard of its receivers was full',
    settings: ['runtime.shards'],
  },
  sessionEnded: {
    reason: 'session-ended',
    of: 'delivery',
    sentence: 'the session or shared subscription that it waited for ended',
    settings: ['mqtt.session_expiry_max'],
  },
  retainedFull: {
    reason: 'retained-full',
    of: 'publish',
    sentence: 'it was delivered but not retained, because a limit on retained messages was reached or the disk is full',
    settings: ['mqtt.retained_messages_max'],
  },
  groupEmpty: {
    reason: 'group-empty',
    of: 'delivery',
    sentence: 'the last member of the shared subscription left before it arrived',
    settings: [],
  },
  inDoubt: {
    reason: 'in-doubt',
    of: 'delivery',
    sentence:
      'it was QoS 2, and on its way to a shared subscriber with a clean session when its queue lost a leader, link or commit; it may have arrived, so no other member may get it',
    settings: [],
  },
  noSubscriber: {
    reason: 'no-subscriber',
    of: 'publish',
    sentence: 'its topic had no subscriber, and no stream stores it',
    settings: [],
  },
  rateLimited: {
    reason: 'rate-limited',
    of: 'publish',
    sentence: 'its publisher exceeded a rate limit',
    settings: ['mqtt.limits.on_excess'],
  },
  deliveryRateLimited: {
    reason: 'delivery-rate-limited',
    of: 'delivery',
    sentence: 'it was QoS 0, and the receiving client was above its outgoing rate limit',
    settings: ['mqtt.limits.client.messages_out_per_second', 'mqtt.limits.client.bytes_out_per_second'],
  },
  overloaded: {
    reason: 'overloaded',
    of: 'publish',
    sentence: 'it was QoS 0, and the server was overloaded',
    settings: ['mqtt.overload.enabled', 'mqtt.overload.lag_max', 'mqtt.overload.memory_max'],
  },
  rewriteRefused: {
    reason: 'rewrite-refused',
    of: 'publish',
    sentence: 'a topic rewrite turned its topic into an invalid one; `robust-ctl mqtt rewrite list` shows the rules',
    settings: [],
  },
  storageFull: {
    reason: 'storage-full',
    of: 'publish',
    sentence: 'the storage quota of its tenant is used up; `robust-ctl tenant usage` shows it',
    settings: [],
  },
  topicTooLong: {
    reason: 'topic-too-long',
    of: 'publish',
    sentence: 'it was a client event whose topic under $SYS would be longer than 65,535 bytes',
    settings: [],
  },
  topicTooDeep: {
    reason: 'topic-too-deep',
    of: 'publish',
    sentence: 'its topic had more levels than the broker allows',
    settings: ['mqtt.topic_levels_max'],
  },
  receiverRefused: {
    reason: 'receiver-refused',
    of: 'delivery',
    sentence: 'the receiver refused it with an error code; for a bridge, `robust-server status -o json` shows the code',
    settings: [],
  },
  disallowedText: {
    reason: 'disallowed-text',
    of: 'publish',
    sentence: 'its topic or a property had a control character or a Unicode non-character, which makes some subscribers disconnect',
    settings: [],
  },
  notRelayed: {
    reason: 'not-relayed',
    of: 'delivery',
    sentence: 'an AMQP queue or a stream could not take an MQTT message, a delayed message or a dead letter; the log says why',
    settings: [],
  },
  schemaInvalid: {
    reason: 'schema-invalid',
    of: 'publish',
    sentence: 'its payload did not match the schema of its stream; if it was diverted, `robust-ctl stream tail invalid.STREAM` shows why',
    settings: [],
  },
  eventNotStored: {
    reason: 'event-not-stored',
    of: 'publish',
    sentence: 'it was a client event below $events/, and its stream was too slow, had no room or lost its leader',
    settings: [],
  },
  unroutable: {
    reason: 'unroutable',
    of: 'publish',
    sentence: 'its AMQP exchange routed it to no queue; `robust-ctl amqp explain` shows where a routing key goes',
    settings: [],
  },
  queueLimit: {
    reason: 'queue-limit',
    of: 'delivery',
    sentence: 'an AMQP queue at its maximum length or size refused it, or removed it and has no dead-letter exchange',
    settings: [],
  },
  rejected: {
    reason: 'rejected',
    of: 'delivery',
    sentence: 'a consumer rejected it or it reached the delivery limit, and its AMQP queue has no dead-letter exchange',
    settings: [],
  },
};
