import { isUtf8 } from 'node:buffer';
import { Refusal } from '../message/refusal.js';
import { type FieldTable, type FieldValue, type Properties, textField } from '../wire/fields.js';
import { asBuffer, encodeText, SHORT_TEXT_BYTES_MAX } from '../wire/text.js';
import type { JsonTable } from './ports.js';

/* Converts field tables and message properties to and from the JSON of RabbitMQ's management API. */

const DEPTH_MAX = 32;
/** Values in one table from JSON, nested ones included. It bounds the time of a conversion. */
const VALUES_MAX = 20_000;

const TEXT_PROPERTIES = {
  content_type: 'contentType',
  content_encoding: 'contentEncoding',
  correlation_id: 'correlationId',
  reply_to: 'replyTo',
  expiration: 'expiration',
  message_id: 'messageId',
  type: 'type',
  user_id: 'userId',
  app_id: 'appId',
  cluster_id: 'clusterId',
} as const;

/** @param isExact writes integers that a JSON number would round as decimal text. Such a table cannot be converted back. */
export function jsonOfTable(table: FieldTable, isExact = false): JsonTable {
  const fields = new Map<string, unknown>();
  for (const [name, value] of table) if (!fields.has(name)) fields.set(name, jsonOfField(value, isExact));
  return Object.fromEntries(fields);
}

function jsonOfField(field: FieldValue, isExact: boolean): unknown {
  switch (field.type) {
    case 'S':
    case 'x':
      return isUtf8(field.value) ? asBuffer(field.value).toString() : `Not UTF-8, base64 is: ${asBuffer(field.value).toString('base64')}`;
    case 'l':
    case 'T':
      return isExact && !Number.isSafeInteger(Number(field.value)) ? String(field.value) : Number(field.value);
    case 'f':
    case 'd':
      return Number.isFinite(field.value) ? field.value : String(field.value);
    case 'D':
      return field.value.digits / 10 ** field.value.scale;
    case 'A':
      return field.value.map((item) => jsonOfField(item, isExact));
    case 'F':
      return jsonOfTable(field.value, isExact);
    default:
      return field.value;
  }
}

/** Whole numbers become 64-bit integers and other numbers doubles, as in RabbitMQ. @throws Refusal. */
export function tableOfJson(json: JsonTable): FieldTable {
  let values = 0;
  const tableOf = (object: object, depth: number): FieldTable =>
    Object.entries(object).map(([name, value]) => [shortText('a field name', name), fieldOf(value, depth)]);
  const fieldOf = (value: unknown, depth: number): FieldValue => {
    values += 1;
    if (depth > DEPTH_MAX || values > VALUES_MAX) throw invalid(`a table may have ${DEPTH_MAX} levels and ${VALUES_MAX} values`);
    if (typeof value === 'string') return textField(value);
    if (typeof value === 'boolean') return { type: 't', value };
    if (typeof value === 'number')
      return Number.isInteger(value) && Math.abs(value) < 2 ** 63 ? { type: 'l', value: BigInt(value) } : { type: 'd', value };
    if (Array.isArray(value)) return { type: 'A', value: value.map((item) => fieldOf(item, depth + 1)) };
    return typeof value === 'object' && value !== null ? { type: 'F', value: tableOf(value, depth + 1) } : { type: 'V', value: null };
  };
  return tableOf(json, 0);
}

export function jsonOfProperties(properties: Properties): JsonTable {
  const { headers, deliveryMode, priority, timestamp } = properties;
  const all = [
    ...Object.entries(TEXT_PROPERTIES).map(([name, property]) => [name, properties[property]] as const),
    ['delivery_mode', deliveryMode],
    ['priority', priority],
    ['timestamp', timestamp === undefined ? undefined : Number(timestamp)],
    ['headers', headers === undefined ? undefined : jsonOfTable(headers, true)],
  ];
  return Object.fromEntries(all.filter(([, value]) => value !== undefined));
}

/** Ignores unknown properties, as RabbitMQ does. @throws Refusal. */
export function propertiesOfJson(json: JsonTable): Properties {
  const properties: { -readonly [Name in keyof Properties]: Properties[Name] } = {};
  const has = (name: string): boolean => json[name] !== undefined && json[name] !== null;
  for (const [name, property] of Object.entries(TEXT_PROPERTIES)) {
    if (!has(name)) continue;
    const value = json[name];
    if (typeof value !== 'string' && typeof value !== 'number') throw invalid(`the property ${name} must be a string`);
    properties[property] = shortText(`the property ${name}`, String(value));
  }
  if (has('delivery_mode')) properties.deliveryMode = wholeProperty(json, 'delivery_mode', 255);
  if (has('priority')) properties.priority = wholeProperty(json, 'priority', 255);
  if (has('timestamp')) properties.timestamp = BigInt(wholeProperty(json, 'timestamp', Number.MAX_SAFE_INTEGER));
  const { headers } = json;
  if (!has('headers') || (Array.isArray(headers) && headers.length === 0)) return properties;
  if (typeof headers !== 'object' || Array.isArray(headers)) throw invalid('the property headers must be an object');
  return { ...properties, headers: tableOfJson({ ...headers }) };
}

function wholeProperty(json: JsonTable, name: string, max: number): number {
  const given = json[name];
  const value = typeof given === 'string' && /^\d+$/.test(given) ? Number(given) : given;
  if (typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= max) return value;
  throw invalid(`the property ${name} must be a whole number from 0 to ${max}`);
}

/** Returns the text if the wire can carry it as a short string. @throws Refusal. */
export function shortText(what: string, text: string): string {
  if (encodeText(text).length > SHORT_TEXT_BYTES_MAX) throw invalid(`${what} is longer than ${SHORT_TEXT_BYTES_MAX} bytes`);
  return text;
}

function invalid(text: string): Refusal {
  return new Refusal('PRECONDITION_FAILED', text);
}
