import { isUtf8 } from 'node:buffer';
import type { Message, Options } from 'amqplib';
import { jsonOf } from '../../base/exact-json.js';
import { BadValue, type Value } from '../../base/values.js';
import { type DestinationOptions, destinationOf } from '../messaging/destination.js';
import { bufferOf, contentTypeOfRow, headersOfRow, headerTable, lifetimeMsOf } from '../messaging/outgoing.js';
import type { NewMessage, Row } from '../ports.js';
import { keyOfRow } from '../rows/row.js';
import { isShortString } from './rabbitmq-options.js';

/** amqplib encodes a table in a buffer of 64 KiB. */
const HEADERS_BYTES_MAX = 60_000;
const HEADER_OVERHEAD_BYTES = 11;
/** RabbitMQ refuses more than ten years. */
const EXPIRATION_MS_MAX = 315_360_000_000;
const HEADER_DEPTH_MAX = 32;
/** RabbitMQ routes by these, so a publisher could reach other queues with them. */
const ROUTING_HEADERS: ReadonlySet<string> = new Set(['CC', 'BCC']);
const PROPERTY_HEADERS = [
  ['messageId', 'amqp-message-id'],
  ['correlationId', 'amqp-correlation-id'],
  ['replyTo', 'amqp-reply-to'],
  ['contentEncoding', 'amqp-content-encoding'],
  ['timestamp', 'amqp-timestamp'],
  ['priority', 'amqp-priority'],
  ['type', 'amqp-type'],
  ['userId', 'amqp-user-id'],
  ['appId', 'amqp-app-id'],
] as const;

/** @throws BadValue for what AMQP cannot carry. */
export function propertiesOfRow(row: Row): Options.Publish {
  const headers = headersOfRow(row);
  let size = 0;
  for (const [name, value] of headers) {
    if (ROUTING_HEADERS.has(name)) throw new BadValue(`RabbitMQ would route by the header ${name}`);
    if (!isShortString(name)) throw new BadValue('the name of a header has more than 255 bytes');
    size += HEADER_OVERHEAD_BYTES + Buffer.byteLength(name) + value.length;
  }
  if (size > HEADERS_BYTES_MAX) throw new BadValue(`the headers have more than ${HEADERS_BYTES_MAX} bytes`);
  const contentType = contentTypeOfRow(row);
  const typeText = contentType === null ? '' : bufferOf(contentType).toString();
  if (!isShortString(typeText)) throw new BadValue('the content type has more than 255 bytes');
  const lifetimeMs = lifetimeMsOf(row);
  return {
    ...(lifetimeMs !== null && { expiration: String(Math.min(lifetimeMs, EXPIRATION_MS_MAX)) }),
    persistent: true,
    mandatory: true,
    messageId: keyOfRow(row),
    timestamp: Math.max(0, Math.floor(row.record.timestampMs / 1000)),
    headers: headerTable(headers.map(([name, value]) => [name, isUtf8(value) ? bufferOf(value).toString() : bufferOf(value)])),
    ...(typeText !== '' && { contentType: typeText }),
  };
}

export function messageOfDelivery({ fields, properties, content }: Message, options: DestinationOptions): NewMessage {
  const userHeaders: [string, Uint8Array][] = [];
  for (const [name, field] of Object.entries<unknown>(properties.headers ?? {})) {
    let isExact = true;
    const value = valueOfField(field, 0, () => {
      isExact = false;
    });
    userHeaders.push([name, value instanceof Uint8Array ? value : Buffer.from(typeof value === 'string' ? value : jsonOf(value))]);
    if (!isExact) userHeaders.push(['amqp-inexact', Buffer.from(name)]);
  }
  for (const [property, name] of PROPERTY_HEADERS)
    if (properties[property] !== undefined) userHeaders.push([name, Buffer.from(String(properties[property]))]);
  if (fields.redelivered) userHeaders.push(['amqp-redelivered', Buffer.from('true')]);
  const key = fields.routingKey === '' ? null : Buffer.from(fields.routingKey);
  const contentType = typeof properties.contentType === 'string' ? Buffer.from(properties.contentType) : null;
  // RabbitMQ does not say how long the message has waited, so its lifetime begins again.
  const lifetimeMs = /^\d{1,12}$/.test(properties.expiration ?? '') ? Number(properties.expiration) : null;
  const expiresAtMs = lifetimeMs === null ? 0 : Date.now() + lifetimeMs;
  return { destination: destinationOf(options, key), key, value: content, contentType, userHeaders, expiresAtMs };
}

/** amqplib has already rounded integers beyond 2^53, and has replaced the bytes of a string that are not UTF-8. */
function valueOfField(field: unknown, depth: number, onInexact: () => void): Value {
  if (typeof field === 'number') {
    if (Number.isInteger(field) && !Number.isSafeInteger(field)) onInexact();
    return Number.isFinite(field) ? field : String(field);
  }
  if (typeof field === 'string' && field.includes('\ufffd')) onInexact();
  if (typeof field === 'string' || typeof field === 'boolean' || field instanceof Uint8Array) return field;
  if (typeof field !== 'object' || field === null) return null;
  if (depth === HEADER_DEPTH_MAX) {
    onInexact();
    return null;
  }
  const inner = (value: unknown): Value => valueOfField(value, depth + 1, onInexact);
  if (Array.isArray(field)) return field.map(inner);
  if ('!' in field && 'value' in field) return inner(field.value); // amqplib wraps timestamps and decimals like this.
  return Object.fromEntries(Object.entries(field).map(([name, value]) => [name, inner(value)]));
}
