import { isUtf8 } from 'node:buffer';
import type { ReadRecord, SharedFields } from '../../../broker/streams/records/ports.js';
import type { TopicMessage } from '../../../broker/topics/messages/ports.js';
import type { Message } from '../message/ports.js';
import { messageOf } from '../message/record.js';
import { type FieldValue, type Properties, textField } from '../wire/fields.js';
import { encodeProperties } from '../wire/properties.js';
import { asBuffer, SHORT_TEXT_BYTES_MAX } from '../wire/text.js';
import { CORRELATION_HEADER, MESSAGE_HEADER, PERSISTENT, REPLY_TOPIC_HEADER, TOPIC_ADDRESS } from './to-records.js';
import { keyOfTopic, shortened, TOPIC_EXCHANGE, TOPIC_HEADER, topicOfKey } from './topic-names.js';

/* Messages of MQTT and records of Kafka as AMQP messages. None of them ever gets a `user-id`. */

const QOS_HEADER = 'x-mqtt-publish-qos';
const KEY_HEADER = 'x-kafka-key';
const TOMBSTONE_HEADER = 'x-kafka-tombstone';
/** A content header must fit into one frame. Headers beyond this size are left out. */
const HEADERS_BYTES_MAX = 120 * 1024;
/** The lengths and the type of a field. */
const FIELD_BYTES = 6;
/** Only the broker writes these, and CC and BCC would route a dead letter. */
const RESERVED = new Set(['CC', 'BCC', TOPIC_HEADER, QOS_HEADER, KEY_HEADER, TOMBSTONE_HEADER, 'x-stream-offset', 'x-stream-partition']);
const NO_BYTES = new Uint8Array(0);

type Field = readonly [name: string, value: FieldValue];

export function propertiesOfTopicMessage(message: TopicMessage, nowMs: number): Properties {
  return propertiesOf(message, topicFields(message.topic, message.qos), nowMs, undefined);
}

export function messageOfTopic(topic: string, properties: Uint8Array, body: Uint8Array): Message {
  return { exchange: TOPIC_EXCHANGE, routingKey: shortened(keyOfTopic(topic)), properties, body, sections: null };
}

/** @param queue the name under which the stream is consumed. */
export function messageOfRecord(record: ReadRecord, queue: string, nowMs: number): Message {
  const { topic, key, value } = record;
  const body = value ?? NO_BYTES;
  const exact = record.ownHeaders.find(([name]) => name === MESSAGE_HEADER);
  if (exact !== undefined) return messageOf({ key: exact[1], headers: null, value: body });
  const fields = topic !== null ? topicFields(topic, record.qos) : key === null ? [] : [[KEY_HEADER, stringField(key)] as const];
  if (value === null) fields.push([TOMBSTONE_HEADER, { type: 't', value: true }]);
  const seconds = Math.floor(record.timestampMs / 1000);
  const timestamp = Number.isSafeInteger(seconds) && seconds >= 0 ? BigInt(seconds) : undefined;
  const properties = encodeProperties(propertiesOf(record, fields, nowMs, timestamp));
  return topic === null ? { exchange: '', routingKey: queue, properties, body, sections: null } : messageOfTopic(topic, properties, body);
}

function topicFields(topic: string, qos: number): Field[] {
  const fields: Field[] = [[QOS_HEADER, { type: 'b', value: qos }]];
  if (topicOfKey(shortened(keyOfTopic(topic))) !== topic) fields.push([TOPIC_HEADER, textField(topic)]);
  return fields;
}

function propertiesOf(from: SharedFields, own: readonly Field[], nowMs: number, timestamp: bigint | undefined): Properties {
  const { qos, expiresAtMs, contentType, responseTopic, correlationData, userHeaders } = from;
  const headers = new Map<string, FieldValue>();
  let room = HEADERS_BYTES_MAX;
  const add = (name: string, value: FieldValue): void => {
    const nameBytes = Buffer.byteLength(name);
    const bytes = FIELD_BYTES + nameBytes + (value.value instanceof Uint8Array ? value.value.length : 1);
    if (nameBytes > SHORT_TEXT_BYTES_MAX || bytes > room) return;
    room -= bytes;
    headers.set(name, value);
  };
  for (const [name, value] of own) add(name, value);
  for (const [name, value] of userHeaders) if (!RESERVED.has(name)) add(name, stringField(value));
  const replyKey = responseTopic !== null && isUtf8(responseTopic) ? keyOfTopic(asBuffer(responseTopic).toString()) : undefined;
  const replyTo = replyKey === undefined ? '' : TOPIC_ADDRESS + encodeURIComponent(replyKey);
  if (replyKey !== undefined) add(REPLY_TOPIC_HEADER, textField(replyKey));
  const correlationId = shortTextOf(correlationData);
  if (correlationData !== null && correlationId === undefined) add(CORRELATION_HEADER, stringField(correlationData));
  return {
    contentType: shortTextOf(contentType),
    headers: headers.size === 0 ? undefined : [...headers],
    deliveryMode: qos === 0 ? 1 : PERSISTENT,
    correlationId,
    replyTo: replyTo === '' || replyTo.length > SHORT_TEXT_BYTES_MAX ? undefined : replyTo,
    expiration: expiresAtMs === 0 ? undefined : String(Math.max(0, Math.ceil(expiresAtMs - nowMs))),
    timestamp,
  };
}

function stringField(value: Uint8Array): FieldValue {
  return { type: isUtf8(value) ? 'S' : 'x', value };
}

function shortTextOf(bytes: Uint8Array | null): string | undefined {
  return bytes !== null && bytes.length <= SHORT_TEXT_BYTES_MAX && !bytes.includes(0) && isUtf8(bytes)
    ? asBuffer(bytes).toString()
    : undefined;
}
