import { createHash } from 'node:crypto';
import type { LeasedMessage } from '../../../broker/queues/leases/ports.js';
import type { MessageType, NewMessage, StoredMessage } from '../model/message.js';
import { messageTypeOf, offsetIdOf } from '../model/message.js';
import { plainBodyOf } from '../model/produce.js';
import { PROPERTY, parseProperties, SYSTEM_PROPERTIES } from '../model/properties.js';
import { quoted, Refusal } from '../model/refusal.js';
import type { Session } from '../model/session.js';
import type { RocketMqModel } from '../model/shard-model.js';
import { millisecondsOf, timeOf } from './call.js';
import type { Resource, SystemProperties, WireMessage } from './generated/messaging.js';

/* Converts between the messages of gRPC and the model's, whose system properties have the names of remoting. */

const USER_PROPERTIES_MAX = 128;
const USER_PROPERTIES_BYTES_MAX = 16 * 1024;
const MESSAGE_GROUP_BYTES_MAX = 63;
const ENCODING = { identity: 1, gzip: 2 } as const;
const DIGEST_MD5 = 2;
// biome-ignore lint/suspicious/noControlCharactersInRegex: it finds exactly those.
const CONTROL = /[\u0000-\u001f\u007f-\u009f]/;

export const MESSAGE_TYPE_NUMBERS: Readonly<Record<MessageType, number>> = { NORMAL: 1, FIFO: 2, DELAY: 3, TRANSACTION: 4 };

/** Applies the rules of RocketMQ's proxy. */
export function fromWireMessage(session: Session, { system, userProperties, body }: WireMessage): NewMessage {
  if (system === undefined || system.messageId.trim() === '') throw new Refusal('bad-message-id', 'the message has no id');
  if (body.length === 0) throw new Refusal('empty-body', 'the body of a message cannot be empty');
  if (system.messageType > MESSAGE_TYPE_NUMBERS.TRANSACTION)
    throw new Refusal('wrong-message-type', 'lite and priority messages are not supported');
  const { tag = '', keys, messageGroup = '', deliveryTime, firstCheckAfter } = system;
  const texts = [tag, ...keys, ...userProperties.flatMap(({ name, value }) => [name, value])];
  if (userProperties.length > USER_PROPERTIES_MAX || Buffer.byteLength(texts.join('')) > USER_PROPERTIES_BYTES_MAX)
    throw new Refusal(
      'properties-too-large',
      `a message has at most ${USER_PROPERTIES_MAX} user properties, and 16 KiB with its tag and keys`,
    );
  if (isBlank(tag) || tag.includes('|')) throw new Refusal('bad-tag', 'a tag cannot be blank, or contain |');
  if (keys.some(isBlank)) throw new Refusal('bad-key', 'a key cannot be blank');
  if (isBlank(messageGroup) || Buffer.byteLength(messageGroup) > MESSAGE_GROUP_BYTES_MAX)
    throw new Refusal('bad-message-group', `a message group cannot be blank, or longer than ${MESSAGE_GROUP_BYTES_MAX} bytes`);
  const properties = new Map<string, string>();
  const set = (name: string, value: string | undefined, kind: Refusal['kind'] = 'bad-property'): void => {
    if (CONTROL.test(name + value)) throw new Refusal(kind, `the property ${quoted(name)} has a control character`);
    if (name !== '' && value !== undefined && value !== '') properties.set(name, value);
  };
  for (const { name, value } of userProperties) {
    if (SYSTEM_PROPERTIES.has(name)) throw new Refusal('bad-property', `${name} is the name of a system property`);
    set(name, value);
  }
  set(PROPERTY.id, system.messageId, 'bad-message-id');
  set(PROPERTY.tag, tag, 'bad-tag');
  set(PROPERTY.keys, keys.join(' ').trim(), 'bad-key');
  set(PROPERTY.messageGroup, messageGroup, 'bad-message-group');
  set(PROPERTY.traceContext, system.traceContext);
  set(PROPERTY.bornHost, system.bornHost);
  if (deliveryTime !== undefined) set(PROPERTY.deliverAtMs, String(millisecondsOf(deliveryTime)));
  if (system.messageType === MESSAGE_TYPE_NUMBERS.TRANSACTION) {
    set(PROPERTY.isTransactional, 'true');
    set(PROPERTY.checkAfterSeconds, firstCheckAfter?.seconds.toString());
  }
  const { address, port } = session.socket.peer;
  return {
    properties,
    body: plainBodyOf(session, body, system.bodyEncoding === ENCODING.gzip ? 'zlib' : null),
    flag: 0,
    bornMs: millisecondsOf(system.bornTime),
    bornAddress: address,
    bornPort: port,
    retries: 0,
  };
}

export function toWireMessage(
  { parts }: RocketMqModel,
  topic: Resource,
  leased: LeasedMessage<StoredMessage>,
  receiptHandle?: string,
): WireMessage {
  const { address, message, attempt } = leased;
  const { body } = message;
  const properties = parseProperties(message.properties);
  const deliverAtMs = Number(properties.get(PROPERTY.deliverAtMs));
  const userProperties = [...properties].flatMap(([name, value]) => (SYSTEM_PROPERTIES.has(name) ? [] : [{ name, value }]));
  const system: SystemProperties = {
    tag: properties.get(PROPERTY.tag),
    keys: properties.get(PROPERTY.keys)?.split(' ') ?? [],
    messageId: properties.get(PROPERTY.id) ?? offsetIdOf(parts.brokerAddress(), message.position),
    // The clients disagree on the text of a CRC-32, and agree on that of MD5.
    bodyDigest: { type: DIGEST_MD5, checksum: createHash('md5').update(body).digest('hex').toUpperCase() },
    bodyEncoding: ENCODING.identity,
    messageType: MESSAGE_TYPE_NUMBERS[messageTypeOf(properties)],
    bornTime: timeOf(message.bornMs),
    bornHost: properties.get(PROPERTY.bornHost) ?? message.bornAddress,
    storeTime: timeOf(message.storedMs),
    storeHost: parts.brokerAddress().authority,
    deliveryTime: Number.isSafeInteger(deliverAtMs) ? timeOf(deliverAtMs) : undefined,
    receiptHandle,
    queueId: address.partition,
    queueOffset: message.offset,
    deliveryAttempt: attempt,
    messageGroup: properties.get(PROPERTY.messageGroup),
    traceContext: properties.get(PROPERTY.traceContext),
  };
  return { topic, userProperties, system, body: Buffer.from(body.buffer, body.byteOffset, body.length) };
}

function isBlank(text: string): boolean {
  return text !== '' && text.trim() === '';
}
