/* The properties of a message are one text: `name 0x01 value 0x02 ...`. Version 4.9 leaves out the last 0x02. */

const AFTER_NAME = '\u0001';
const AFTER_VALUE = '\u0002';
/** Their length is a signed 16-bit number on the wire. */
export const PROPERTIES_BYTES_MAX = 32_767;

export const PROPERTY = {
  tag: 'TAGS',
  keys: 'KEYS',
  id: 'UNIQ_KEY',
  messageGroup: '__SHARDINGKEY',
  delayLevel: 'DELAY',
  deliverAtMs: 'TIMER_DELIVER_MS',
  delayMs: 'TIMER_DELAY_MS',
  delaySeconds: 'TIMER_DELAY_SEC',
  isTransactional: 'TRAN_MSG',
  producerGroup: 'PGROUP',
  checkAfterSeconds: 'CHECK_IMMUNITY_TIME_IN_SECONDS',
  checks: 'TRANSACTION_CHECK_TIMES',
  retryTopic: 'RETRY_TOPIC',
  originId: 'ORIGIN_MESSAGE_ID',
  replyTo: 'REPLY_TO_CLIENT',
  receipt: 'POP_CK',
  bornHost: '__BORNHOST',
  traceContext: 'TRACE_CONTEXT',
} as const;

/** The names that RocketMQ's clients refuse for user properties. */
export const SYSTEM_PROPERTIES: ReadonlySet<string> = new Set(
  `TAGS KEYS UNIQ_KEY WAIT CLUSTER MSG_REGION TRACE_ON MSG_TYPE INSTANCE_ID BUYER_ID DUP_INFO EXTEND_UNIQ_INFO __CRC32# __BORNHOST
  BORN_TIMESTAMP MIN_OFFSET MAX_OFFSET CONSUME_START_TIME TRANSFER_FLAG CORRECTION_FLAG MQ2_FLAG INNER_MULTI_QUEUE_OFFSET
  RETRY_TOPIC ORIGIN_MESSAGE_ID RECONSUME_TIME MAX_RECONSUME_TIMES DLQ_ORIGIN_TOPIC DLQ_ORIGIN_MESSAGE_ID POP_CK POP_CK_OFFSET 1ST_POP_TIME
  TRAN_MSG PGROUP TRAN_PREPARED_QUEUE_OFFSET REAL_TOPIC REAL_QID CORRELATION_ID REPLY_TO_CLIENT TTL ARRIVE_TIME PUSH_REPLY_TIME
  DELAY TIMER_DELAY_MS TIMER_DELAY_SEC TIMER_DELIVER_MS TIMER_ENQUEUE_MS TIMER_DEQUEUE_MS TIMER_ROLL_TIMES TIMER_OUT_MS TIMER_DEL_UNIQKEY
  TIMER_DELAY_LEVEL`.split(/\s+/),
);

/** As in RocketMQ, a property without a name or a value is left out, and the last one of a name counts. */
export function parseProperties(text: string): Map<string, string> {
  const properties = new Map<string, string>();
  for (const entry of text.split(AFTER_VALUE)) {
    const at = entry.indexOf(AFTER_NAME);
    if (at > 0 && at < entry.length - 1) properties.set(entry.slice(0, at), entry.slice(at + 1));
  }
  return properties;
}

export function propertyText(name: string, value: string | number): string {
  return name + AFTER_NAME + value + AFTER_VALUE;
}

export function canBeProperty(name: string, value: string): boolean {
  return name !== '' && value !== '' && !name.includes(AFTER_NAME) && !name.includes(AFTER_VALUE) && !value.includes(AFTER_VALUE);
}

/** Finds one property in a text that `propertyText` has made. */
export function propertyIn(text: string, name: string): string | null {
  const head = name + AFTER_NAME;
  const at = text.lastIndexOf(AFTER_VALUE + head) + 1;
  return at > 0 || text.startsWith(head) ? text.slice(at + head.length, text.indexOf(AFTER_VALUE, at)) : null;
}
