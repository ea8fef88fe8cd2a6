import type { Task } from '../../../base/task.js';
import type { AppendedRecord } from '../../../broker/streams/partitions/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { NewMessage, StoredMessage } from './message.js';
import { offsetIdOf } from './message.js';
import { DEAD_LETTER_PREFIX, findStreamName, RETRY_PREFIX, streamNameOf, withoutNamespace } from './names.js';
import { appendMessages, checkStorage, delayMessage, delayOfLevel } from './produce.js';
import { PROPERTY, parseProperties, propertyIn } from './properties.js';
import type { Session } from './session.js';
import type { Topic } from './topics.js';

/* A message that a consumer group has failed to consume is copied to the group's retry topic, and at last to its dead-letter topic. */

/** The first retry has this delay level, and each further one the next. */
const FIRST_RETRY_LEVEL = 3;
const RETRIES_MAX = 2 ** 31 - 1;

/** The right to a consumer group must not open the topics that its retries came from. */
function requireOriginReadable(session: Session, topic: Topic, origin: string | null): void {
  session.require('read-stream', streamOfOrigin(session, origin) ?? topic.stream.name);
}

/** @param origin the property RETRY_TOPIC of a message. */
function streamOfOrigin(session: Session, origin: string | null): string | null {
  return origin === null ? null : findStreamName(withoutNamespace(session.tenant, origin));
}

/**
 * Consumers take a message of their retry topic for one of the topic that it names, but the sender may have invented it. So the sender
 * needs a rule that allows it the consumer group, or the right to write to that topic.
 * @param isGivingUp a member of the group sends a dead letter, which no consumer gets.
 */
export function requireRetryWritable(session: Session, group: string, origin: string | null, isGivingUp: boolean): void {
  const stream = streamOfOrigin(session, origin) ?? streamNameOf(RETRY_PREFIX + group);
  session.require('read-stream', stream);
  if (!isGivingUp && !session.model.parts.grantsOf(session.identity).overrulesOwner('use-group', group))
    session.require('write-stream', stream);
}

/** Rights may have changed while a request has waited, so this is checked when the messages leave. */
export function requireReadable(session: Session, topic: Topic, messages: readonly StoredMessage[]): void {
  if (topic.retryGroup === null) session.require('read-stream', topic.stream.name);
  else for (const { properties } of messages) requireOriginReadable(session, topic, propertyIn(properties, PROPERTY.retryTopic));
}

/** @param delayLevel 0: the broker chooses it. Below 0: the message becomes a dead letter. */
export function* sendBack(session: Session, group: string, topic: Topic, message: StoredMessage, delayLevel: number): Task<void> {
  const { topics, parts, host } = session.model;
  const properties = parseProperties(message.properties);
  const offsetId = offsetIdOf(parts.brokerAddress(), message.position);
  // The origin that an earlier copy names counts only in a retry topic. Elsewhere a producer may have written it.
  const origin = (topic.retryGroup === null ? undefined : properties.get(PROPERTY.retryTopic)) ?? session.clientName(topic.name);
  const level = delayLevel === 0 ? FIRST_RETRY_LEVEL + message.retries : Math.max(0, delayLevel);
  properties.set(PROPERTY.retryTopic, origin);
  if (!properties.has(PROPERTY.originId)) properties.set(PROPERTY.originId, offsetId);
  const copy = { ...message, properties, retries: Math.min(RETRIES_MAX, message.retries + 1) };
  checkStorage(session);
  if (level === 0) {
    yield* bury(session, group, copy);
    return;
  }
  properties.set(PROPERTY.delayLevel, String(level));
  const retries = yield* topics.ensure(session, RETRY_PREFIX + group, 1);
  yield* delayMessage(session, retries.queue(0), copy, host.clock.nowMs() + delayOfLevel(parts.settings().delayLevelsMs, level));
  host.counts[COUNT.rocketmqRetries] += 1;
}

/** Appends a message to the dead-letter topic of the consumer group. */
export function* bury(session: Session, group: string, message: NewMessage): Task<AppendedRecord> {
  const { topics, host } = session.model;
  const deadLetters = yield* topics.ensure(session, DEAD_LETTER_PREFIX + group, 1);
  const properties = new Map(message.properties);
  properties.delete(PROPERTY.delayLevel);
  const [appended] = yield* appendMessages(session, deadLetters.queue(0), [{ ...message, properties }]);
  host.counts[COUNT.rocketmqDeadLetters] += 1;
  return appended;
}
