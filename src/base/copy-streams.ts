/* The streams into which the broker copies messages of other streams: dead letters, retries, and messages that fail their schema. */

const COPY_STREAM = /^(?:dead-letters|invalid|rocketmq\.(?:dlq|retry))\./;
const FILTER_OF_COPIES = /^(?:[+#]|(?:dead-letters|invalid|rocketmq)[./])/;

export function isCopyStream(name: string): boolean {
  return COPY_STREAM.test(name);
}

/** A quick test of an MQTT topic or filter. False means that it matches no topic under which copies are delivered. */
export function mayMatchCopies(filter: string): boolean {
  return FILTER_OF_COPIES.test(filter);
}
