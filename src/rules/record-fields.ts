import { type Fields, ownField, type Value } from '../base/values.js';
import type { Evaluate, Evaluation } from './evaluation.js';
import { COST } from './values/budget.js';
import { textOrBytes } from './values/conversions.js';
import { copyFields, setField } from './values/maps.js';

/* The names that a rule can read of a message or of a client event. */

export const ORIGIN_NAMES: readonly string[] = ['clientid', 'username', 'peerhost'];

/** Messages and events both have these. */
const LOG_FIELDS = new Map<string, Evaluate>([
  ['id', (evaluation) => evaluation.digest('id').toString('hex', 0, 16).toUpperCase()],
  ['stream', ({ record }) => record.stream],
  ['partition', ({ record }) => record.partition],
  ['offset', ({ record }) => record.offset],
  ['key', (evaluation) => optional(evaluation.record.key, evaluation)],
]);

const MESSAGE_FIELDS = new Map<string, Evaluate>([
  ['event', () => 'message.publish'],
  ['clientid', ({ record }) => record.origin?.clientId || undefined],
  ['username', ({ record }) => record.origin?.userName || undefined],
  ['peerhost', ({ record }) => record.origin?.address || undefined],
  ['topic', ({ record }) => record.topic ?? undefined],
  ['payload', ({ payload }) => payload],
  ['qos', ({ record }) => record.qos],
  ['flags', ({ record }) => ({ retain: record.isRetained, dup: false })],
  ['headers', headersOf],
  ['pub_props', propertiesOf],
  ['timestamp', ({ record }) => record.timestampMs],
  ['publish_received_at', ({ record }) => record.timestampMs],
]);

/** EMQX's other fields. An event may have them, and for a message they are missing. */
const OTHER_NAMES =
  `node client_attrs listener metadata peername sockname mountpoint proto_name proto_ver keepalive clean_start expiry_interval
  is_bridge receive_maximum connected_at disconnected_at reason reason_code conn_props disconn_props sub_props unsub_props`.split(/\s+/);

export const FIELD_NAMES: ReadonlySet<string> = new Set([...MESSAGE_FIELDS.keys(), ...LOG_FIELDS.keys(), ...OTHER_NAMES]);

export function recordField(name: string): Evaluate {
  const ofMessage = MESSAGE_FIELDS.get(name);
  return LOG_FIELDS.get(name) ?? ((evaluation) => (evaluation.record.isEvent ? ownField(evaluation.event, name) : ofMessage?.(evaluation)));
}

/** Adds what `*` selects. */
export function addRecordFields(row: Record<string, Value>, evaluation: Evaluation): void {
  if (evaluation.record.isEvent) copyFields(evaluation.event, row, evaluation);
  else for (const [name, read] of MESSAGE_FIELDS) row[name] = read(evaluation);
  for (const [name, read] of LOG_FIELDS) row[name] = read(evaluation);
}

function optional(bytes: Uint8Array | null, evaluation: Evaluation): Value {
  if (bytes === null) return undefined;
  evaluation.spend(COST.field + bytes.length);
  return textOrBytes(bytes);
}

function headersOf(evaluation: Evaluation): Fields {
  const headers: Record<string, Value> = {};
  for (const [name, value] of evaluation.record.userHeaders) setField(headers, name, optional(value, evaluation));
  return headers;
}

function propertiesOf(evaluation: Evaluation): Fields {
  const { userHeaders, contentType, responseTopic, correlationData } = evaluation.record;
  const properties: Record<string, Value> = { 'User-Property': headersOf(evaluation) };
  if (userHeaders.length > 0)
    properties['User-Property-Pairs'] = userHeaders.map(([key, value]) => ({ key, value: optional(value, evaluation) }));
  if (contentType !== null) properties['Content-Type'] = optional(contentType, evaluation);
  if (responseTopic !== null) properties['Response-Topic'] = optional(responseTopic, evaluation);
  if (correlationData !== null) properties['Correlation-Data'] = optional(correlationData, evaluation);
  return properties;
}
