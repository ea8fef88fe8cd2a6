import { STREAM_SCHEMA, type StreamSettings } from '../../../src/settings/journal-schema.js';

/* The streams and settings of a broker under the ledger. The limits are so small that a few seconds of traffic exceed them many times. */

/** The age limit of the stream `brief`, the Message Expiry Interval, and the time to live in an AMQP queue. */
export const AGE_MS = 1000;
/** The shared subscription for which an operator has set a queue limit. */
export const CAPPED = { group: 'capped', messagesMax: 10 } as const;

/** The budget for kept records, in segments. */
export const KEPT_SEGMENTS = 16;

export interface Limits {
  /** The number of log groups. */
  readonly groups: number;
  /** The size of a segment, which is also the size limit of a partition. */
  readonly segmentBytes: number;
  /** The value of `mqtt.queue_messages_max`. */
  readonly queueMax: number;
  /** Whether a full queue drops its newest messages instead of its oldest. */
  readonly dropsNewest: boolean;
  /** Whether that limit also applies to readers that were active lately. If not, it stands for the default limit, which spares them. */
  readonly limitsActiveReaders: boolean;
}

/** `work` and `sales` keep everything, `brief` has an age limit, and the others have a size limit. */
export type StreamName = 'work' | 'sales' | 'brief' | 'fleet' | 'clicks' | 'parcels';

export function ledgerStreams({ segmentBytes }: Limits): StreamSettings[] {
  return [
    { name: 'work', partitions: 4, filters: ['work/#'] },
    { name: 'sales', partitions: 1, filters: ['sales/#'] },
    { name: 'brief', partitions: 1, filters: ['brief/#'], retention_time: AGE_MS },
    { name: 'fleet', partitions: 2, filters: ['fleet/#'], retention_bytes: segmentBytes },
    { name: 'clicks', partitions: 1, retention_bytes: segmentBytes },
    { name: 'parcels', partitions: 1, retention_bytes: segmentBytes },
  ].map((stream) => STREAM_SCHEMA.parse(stream));
}

export function ledgerSettings({ segmentBytes, queueMax, dropsNewest, limitsActiveReaders }: Limits): string[] {
  return [
    'amqp.tcp.enabled=true',
    'amqp.guest=anywhere',
    'rocketmq.broker.enabled=true',
    `mqtt.queue_messages_max=${queueMax}`,
    `mqtt.queue_overflow=${dropsNewest ? 'drop-newest' : 'drop-oldest'}`,
    `mqtt.kept_bytes_max=${KEPT_SEGMENTS * segmentBytes}`,
    `mqtt.limit_active_readers=${limitsActiveReaders ? 'always' : 'never'}`,
    `mqtt.shared_groups=${JSON.stringify([{ group: CAPPED.group, queue_messages_max: CAPPED.messagesMax }])}`,
  ];
}
