import { WireViolation } from '../../../../wire/violation.js';
import type { Message } from '../../message/ports.js';
import { type FieldTable, type FieldValue, type Properties, textField } from '../../wire/fields.js';
import { encodeProperties } from '../../wire/properties.js';
import { decodeText, SHORT_TEXT_BYTES_MAX } from '../../wire/text.js';
import type { Sections } from '../codec/sections.js';
import { integerIn, lookUp, type Pairs, textIn, type Value } from '../codec/values.js';
import { fieldBytesMax, isShortText, toField, toSeconds, toTable, uuidToUrn } from './fields.js';
import { storeSections } from './stored-sections.js';

/** The `type` of a message whose body consists of encoded sections of AMQP 1.0. */
export const ENCODED_BODY_TYPE = 'amqp-1.0';

/** Room in the frame for the other properties, and for the headers of a dead letter. */
const FRAME_RESERVE_BYTES = 8192;
const HEADER_BYTES_MIN = 1024;

/** Annotations that the broker writes itself, or that stand for properties of AMQP 0-9-1. */
const NOT_A_HEADER = /^x-(?:basic-|(?:exchange|routing-key|death|opt-deaths|cc)$)/;

type Header = readonly [string, FieldValue];

/**
 * Converts a published message. Its body stays a view of the payload. A message that breaks the rules throws `WireViolation`.
 * @param frameMax the properties fit into a frame of this size. Headers that do not fit are left out, for AMQP 0-9-1 only.
 */
export function toMessage(payload: Uint8Array, sections: Sections, exchange: string, routingKey: string, frameMax: number): Message {
  if (sections.bodyFrom < 0) throw new WireViolation('the message has no body');
  return {
    exchange,
    routingKey,
    properties: encodeProperties(toProperties(sections, Math.max(frameMax - FRAME_RESERVE_BYTES, HEADER_BYTES_MIN))),
    body: payload.subarray(sections.dataFrom < 0 ? sections.bodyFrom : sections.dataFrom, sections.bodyTo),
    sections: storeSections(payload, sections),
  };
}

function toProperties(sections: Sections, headerBytesMax: number): Properties {
  const { header, annotations, properties, applicationProperties } = sections;
  const headers: Header[] = annotations === undefined ? [] : annotationsToHeaders(annotations);
  const priority = header?.priority ?? integerIn(lookUp(annotations, 'x-basic-priority'));
  const isDurable = header?.durable ?? (integerIn(lookUp(annotations, 'x-basic-delivery-mode')) === 2 || undefined);
  const messageId = toId(properties?.messageId, 'x-message-id', headers);
  const correlationId = toId(properties?.correlationId, 'x-correlation-id', headers);
  if (applicationProperties !== undefined) for (const each of toTable(applicationProperties)) headers.push(each);
  const converted: { [Name in keyof Properties]: Properties[Name] | undefined } = {
    contentType: ifShort(properties?.contentType),
    contentEncoding: ifShort(properties?.contentEncoding),
    headers: headers.length === 0 ? undefined : fit(headers, headerBytesMax),
    deliveryMode: isDurable === undefined ? undefined : isDurable ? 2 : 1,
    priority: priority !== undefined && priority >= 0 && priority <= 255 ? priority : undefined,
    correlationId,
    replyTo: ifShort(toReplyTo(textIn(properties?.replyTo))),
    expiration: header?.ttl?.toString() ?? ifShort(textIn(lookUp(annotations, 'x-basic-expiration'))),
    messageId,
    timestamp: properties?.creationTime === undefined ? undefined : toSeconds(properties.creationTime),
    type: sections.dataFrom < 0 ? ENCODED_BODY_TYPE : ifShort(textIn(lookUp(annotations, 'x-basic-type'))),
    userId: toUserId(properties?.userId),
    appId: ifShort(properties?.groupId),
  };
  return converted as Properties;
}

/** CC comes first, because it routes the message and must not be left out. */
function annotationsToHeaders(annotations: Pairs): Header[] {
  for (const [key] of annotations) {
    if (key.type !== 'symbol' || !key.value.startsWith('x-')) throw new WireViolation("a message annotation's key is not a symbol with x-");
  }
  const headers = toTable(annotations).filter(([name]) => !NOT_A_HEADER.test(name));
  const cc = lookUp(annotations, 'x-cc');
  if (cc === undefined) return headers;
  const isKey = (key: Value): boolean => key.type === 'string' && isShortText(key.value);
  const keys = (cc.type === 'list' || cc.type === 'array') && cc.value.every(isKey) ? toField(cc) : undefined;
  if (keys === undefined) throw new WireViolation("bad value for 'x-cc' message-annotation: it must be a list of routing keys");
  return [['CC', keys], ...headers];
}

function fit(headers: readonly Header[], bytesMax: number): FieldTable {
  let room = bytesMax;
  return headers.filter(([name, field]) => {
    const bytes = 1 + Buffer.byteLength(name) + fieldBytesMax(field);
    if (bytes > room && name === 'CC') throw new WireViolation("the 'x-cc' message-annotation is too long");
    if (bytes > room) return false;
    room -= bytes;
    return true;
  });
}

/** An id that is binary or too long becomes a header. */
function toId(id: Value | undefined, headerName: string, headers: Header[]): string | undefined {
  if (id === undefined) return undefined;
  if (id.type === 'uuid') return uuidToUrn(id.value);
  if (id.type === 'binary') headers.push([headerName, { type: 'x', value: id.value }]);
  else if (id.type !== 'string' && id.type !== 'symbol') return integerIn(id) === undefined ? undefined : String(id.value);
  else if (isShortText(id.value)) return id.value;
  else headers.push([headerName, textField(id.value)]);
  return undefined;
}

/** A user-id that is too long cannot be left out, since the model would then not check it. */
function toUserId(userId: Uint8Array | undefined): string | undefined {
  if (userId === undefined || userId.length === 0) return undefined;
  if (userId.length > SHORT_TEXT_BYTES_MAX) throw new WireViolation('the user-id is longer than 255 bytes');
  return decodeText(userId, 0, userId.length);
}

function toReplyTo(address: string | undefined): string | undefined {
  if (!address?.startsWith('/queues/')) return address;
  try {
    return decodeURIComponent(address.slice('/queues/'.length));
  } catch {
    return undefined;
  }
}

function ifShort(text: string | undefined): string | undefined {
  return text !== undefined && isShortText(text) ? text : undefined;
}
