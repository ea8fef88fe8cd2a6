import { WireViolation } from '../../../../wire/violation.js';
import type { Message } from '../../message/ports.js';
import type { Delivery } from '../../model/ports.js';
import { type FieldTable, type FieldValue, fieldOf, integerOf, type Properties, textOf } from '../../wire/fields.js';
import { decodeProperties } from '../../wire/properties.js';
import { fieldsEqual } from '../../wire/tables.js';
import { encodeText } from '../../wire/text.js';
import { type Composite, fromComposite } from '../codec/composites.js';
import type { Encoder } from '../codec/encoder.js';
import { decodeSections, SECTION, type Sections } from '../codec/sections.js';
import { arrayValue, mapValue, type Pair, type Pairs, pairsOf, stringValue, symbolValue, textIn, type Value } from '../codec/values.js';
import { fromField, toField, toMilliseconds } from './fields.js';
import { ENCODED_BODY_TYPE } from './inbound.js';
import { loadSections, NO_BYTES, type StoredSections } from './stored-sections.js';

const UINT_MAX = 0xffff_ffff;
const UUID_URN = /^urn:uuid:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;
/** A dead letter has these as the broker wrote them, whatever the publisher sent. */
const DEATH_HEADER = /^x-(?:first|last)-death-/;

/** The parts of a message that filters look at. */
export interface BareMessage {
  readonly priority: number | undefined;
  readonly properties: Composite<'properties'> | undefined;
  readonly applicationProperties: Pairs | undefined;
}

/** Writes all that stands before `message.body`. @returns what follows the body. */
export function encodeDelivery(
  encoder: Encoder,
  delivery: Pick<Delivery, 'message' | 'isRedelivered' | 'failures' | 'offset'>,
): Uint8Array {
  const { message, failures } = delivery;
  const properties = propertiesOf(message);
  const stored = loadSections(message.sections);
  encoder.descriptor(SECTION.header);
  const at = encoder.beginCompound('list');
  encoder.boolean(properties.deliveryMode === 2);
  if (properties.priority === undefined) encoder.u8(0x40);
  else encoder.u16(0x5000 | properties.priority);
  const ttlMs = properties.expiration === undefined ? -1 : Number(properties.expiration);
  if (ttlMs >= 0) encoder.uint(Math.min(Math.floor(ttlMs), UINT_MAX));
  else encoder.u8(0x40);
  encoder.boolean(!delivery.isRedelivered && failures === 0 && message.isDeadLetter !== true);
  encoder.uint(failures);
  encoder.endCompound(at, 5);
  encodeAnnotations(encoder, message, delivery.offset, annotationsOf(message, properties, stored));
  if (stored !== null) {
    encoder.raw(stored.before);
    encoder.raw(stored.prefix);
    return stored.after;
  }
  encoder.value(fromComposite(toStandardProperties(properties)));
  const applicationProperties = toApplicationProperties(properties.headers);
  if (applicationProperties.length > 0) {
    encoder.descriptor(SECTION.applicationProperties);
    encoder.map(applicationProperties);
  }
  if (properties.type !== ENCODED_BODY_TYPE || !isEncodedBody(message.body)) {
    encoder.descriptor(SECTION.data);
    encoder.sized(0xa0, message.body.length);
  }
  return NO_BYTES;
}

export function bareMessageOf(message: Message): BareMessage {
  const classic = propertiesOf(message);
  const { priority } = classic;
  const stored = loadSections(message.sections);
  if (stored === null) {
    return { priority, properties: toStandardProperties(classic), applicationProperties: toApplicationProperties(classic.headers) };
  }
  const sections = sectionsIn(stored.after.length === 0 ? stored.before : Buffer.concat([stored.before, stored.after]));
  return { priority, properties: sections?.properties, applicationProperties: sections?.applicationProperties };
}

function encodeAnnotations(encoder: Encoder, message: Message, offset: number, others: Pairs): void {
  encoder.descriptor(SECTION.messageAnnotations);
  const at = encoder.beginCompound('map');
  for (const [key, value] of others) {
    encoder.value(key);
    encoder.value(value);
  }
  encoder.text('symbol', 'x-exchange');
  encoder.text('string', message.exchange);
  encoder.text('symbol', 'x-routing-key');
  encoder.text('string', message.routingKey);
  if (offset >= 0) {
    encoder.text('symbol', 'x-stream-offset');
    encoder.value({ type: 'long', value: BigInt(offset) });
  }
  encoder.endCompound(at, (others.length + (offset >= 0 ? 3 : 2)) * 2);
}

/** The publisher's annotations keep their types. The headers add what the broker has written since, such as the deaths. */
function annotationsOf(message: Message, properties: Properties, stored: StoredSections | null): Pairs {
  const hasOwn = stored !== null && stored.annotations.length > 0;
  const hasType = stored === null && properties.type !== undefined && properties.type !== ENCODED_BODY_TYPE;
  const hasHeaders = properties.headers !== undefined && (stored === null || message.isDeadLetter || message.isAnnotated);
  if (!hasOwn && !hasType && !hasHeaders) return [];
  const annotations = new Map<string, Value>();
  if (hasOwn) for (const [key, value] of sectionsIn(stored.annotations)?.annotations ?? []) annotations.set(textIn(key) ?? '', value);
  if (hasType) annotations.set('x-basic-type', stringValue(properties.type ?? ''));
  annotations.delete('x-cc');
  for (const [name, field] of properties.headers ?? []) {
    if (name === 'CC') annotations.set('x-cc', fromField(field));
    else if (name === 'x-death' && message.isDeadLetter === true) annotations.set('x-opt-deaths', toDeaths(field));
    else if (!name.startsWith('x-')) continue;
    else if (stored === null || DEATH_HEADER.test(name)) annotations.set(name, fromField(field));
    else if (message.isAnnotated === true) {
      const own = annotations.get(name);
      if (own === undefined || !fieldsEqual(toField(own), field)) annotations.set(name, fromField(field));
    }
  }
  for (const name of ['x-exchange', 'x-routing-key', 'x-stream-offset']) annotations.delete(name);
  return [...annotations].map(([name, value]) => [symbolValue(name), value]);
}

/** `x-death` has only the time of the first death, so it stands for the last one too. */
function toDeaths(xDeath: FieldValue): Value {
  const tables = xDeath.type === 'A' ? xDeath.value.flatMap((death) => (death.type === 'F' ? [death.value] : [])) : [];
  const deaths = tables.map((death) => {
    const text = (name: string): string => textOf(fieldOf(death, name)) ?? '';
    const seconds = fieldOf(death, 'time');
    const time: Value = { type: 'timestamp', value: seconds?.type === 'T' ? toMilliseconds(seconds.value) : 0n };
    const keys = fieldOf(death, 'routing-keys');
    const entries: Record<string, Value> = {
      queue: stringValue(text('queue')),
      reason: symbolValue(text('reason')),
      count: { type: 'ulong', value: BigInt(integerOf(fieldOf(death, 'count')) ?? 1) },
      'first-time': time,
      'last-time': time,
      exchange: stringValue(text('exchange')),
      'routing-keys': arrayValue('string', keys?.type === 'A' ? keys.value.map((key) => stringValue(textOf(key) ?? '')) : []),
    };
    const ttlMs = Number.parseInt(text('original-expiration'), 10);
    if (ttlMs >= 0) entries.ttl = { type: 'uint', value: Math.min(ttlMs, UINT_MAX) };
    return mapValue(pairsOf('symbol', entries));
  });
  return arrayValue('map', deaths);
}

function toStandardProperties(properties: Properties): Composite<'properties'> {
  const { userId, replyTo, timestamp } = properties;
  return {
    kind: 'properties',
    messageId: toId(properties.messageId),
    userId: userId === undefined ? undefined : encodeText(userId),
    replyTo: replyTo === undefined ? undefined : stringValue(toAddress(replyTo)),
    correlationId: toId(properties.correlationId),
    contentType: properties.contentType,
    contentEncoding: properties.contentEncoding,
    creationTime: timestamp === undefined ? undefined : toMilliseconds(timestamp),
    groupId: properties.appId,
  };
}

/** The response topic of an MQTT message is an address already. */
function toAddress(replyTo: string): string {
  // The round trip replaces lone surrogates, which `encodeURIComponent` refuses.
  return /^\/(?:exchanges|queues)\//.test(replyTo) ? replyTo : `/queues/${encodeURIComponent(Buffer.from(replyTo).toString())}`;
}

function toId(id: string | undefined): Value | undefined {
  if (id === undefined) return undefined;
  return UUID_URN.test(id)
    ? { type: 'uuid', value: Buffer.from(id.slice('urn:uuid:'.length).replaceAll('-', ''), 'hex') }
    : stringValue(id);
}

/** Application properties have simple values and distinct keys (§3.2.5). */
function toApplicationProperties(headers: FieldTable | undefined): Pairs {
  if (headers === undefined) return [];
  const pairs = new Map<string, Pair>();
  for (const [name, field] of headers) {
    if (name.startsWith('x-') || field.type === 'A' || field.type === 'F' || pairs.has(name)) continue;
    pairs.set(name, [stringValue(name), fromField(field)]);
  }
  return [...pairs.values()];
}

/** Any publisher can set the type `amqp-1.0`, so the body has to prove it. */
function isEncodedBody(body: Uint8Array): boolean {
  const sections = sectionsIn(body);
  return sections?.bodyFrom === 0 && sections.bodyTo === body.length;
}

/** A record that another protocol wrote into a stream may have any bytes. It is delivered without what cannot be read. */
function sectionsIn(bytes: Uint8Array): Sections | undefined {
  try {
    return decodeSections(bytes);
  } catch (error) {
    if (error instanceof WireViolation) return undefined;
    throw error;
  }
}

function propertiesOf(message: Message): Properties {
  try {
    return decodeProperties(message.properties);
  } catch (error) {
    if (error instanceof WireViolation) return {};
    throw error;
  }
}
