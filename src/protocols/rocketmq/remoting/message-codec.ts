import { crc32 } from 'node:zlib';
import { parseAddress } from '../../../base/ip-network.js';
import type { NewMessage, StoredMessage } from '../model/message.js';
import { PROPERTY, parseProperties, propertyIn, propertyText } from '../model/properties.js';
import { Refusal } from '../model/refusal.js';
import type { RocketMqModel } from '../model/shard-model.js';

/*
  delivered => size:i32 magic:i32 body_crc:i32 queue:i32 flag:i32 queue_offset:i64 position:i64 system_flag:i32 born_ms:i64 born_host
               stored_ms:i64 store_host retries:i32 prepared_offset:i64 body_length:i32 body topic_length:u8 topic
               properties_length:i16 properties
  host      => IPv4 address (or IPv6, by the system flag) port:i32
  batch     => (size:i32 magic:i32 body_crc:i32 flag:i32 body_length:i32 body properties_length:i16 properties)*
*/

const MAGIC = 0xdaa3_20a7;
/** With this magic number the topic's length has two bytes. Clients of version 5 know it. */
const MAGIC_OF_LONG_TOPIC = 0xdaa3_20ab;
const SHORT_TOPIC_LENGTH_MAX = 127;
const BEFORE_BODY_BYTES = 88;
const IPV6_EXTRA_BYTES = 12;
const BATCH_ITEM_BYTES = 22;
const BATCH_MESSAGES_MAX = 8192;
/** Properties cost far more time than bodies of the same size. */
const BATCH_PROPERTIES_MAX = 65_536;

export const SYSTEM_FLAG = { compressed: 1, prepared: 4, commit: 8, rollback: 12, bornOnIpv6: 16 } as const;

export interface DeliveredMessage {
  readonly queue: number;
  readonly message: StoredMessage;
  /** Further properties, as text. */
  readonly added?: string;
}

/** @param topic as the client writes it. */
export function encodeMessages({ parts }: RocketMqModel, topic: string, delivered: readonly DeliveredMessage[]): Buffer {
  const storeHost = Buffer.from(parts.brokerAddress().hex, 'hex');
  const ofBroker =
    propertyText('CLUSTER', parts.settings().clusterName) + propertyText('MSG_REGION', REGION) + propertyText('TRACE_ON', 'true');
  const topicLengthBytes = topic.length > SHORT_TOPIC_LENGTH_MAX ? 2 : 1;
  const texts = delivered.map(({ message, added = '' }) => message.properties + added + ofBroker + transactionIdOf(message));
  const fixedBytes = BEFORE_BODY_BYTES + IPV6_EXTRA_BYTES + topicLengthBytes + topic.length + 2;
  const bytes = Buffer.allocUnsafe(
    delivered.reduce((sum, { message }, at) => sum + fixedBytes + message.body.length + Buffer.byteLength(texts[at]), 0),
  );
  let bornAddress = '';
  let bornHost = addressBytesOf('');
  let at = 0;
  for (const [index, { queue, message }] of delivered.entries()) {
    const start = at;
    const { body } = message;
    if (message.bornAddress !== bornAddress) [bornAddress, bornHost] = [message.bornAddress, addressBytesOf(message.bornAddress)];
    const isCommitted = isTransactional(message) && propertyIn(message.properties, PROPERTY.checks) === null;
    at = bytes.writeUInt32BE(topicLengthBytes === 1 ? MAGIC : MAGIC_OF_LONG_TOPIC, at + 4);
    at = bytes.writeUInt32BE(body.length === 0 ? 0 : crc32(body) & 0x7fff_ffff, at);
    at = bytes.writeInt32BE(queue, at);
    at = bytes.writeInt32BE(message.flag, at);
    at = writeLong(bytes, message.offset, at);
    at = writeLong(bytes, message.position, at);
    at = bytes.writeInt32BE((isCommitted ? SYSTEM_FLAG.commit : 0) | (bornHost.length > 4 ? SYSTEM_FLAG.bornOnIpv6 : 0), at);
    at = writeLong(bytes, message.bornMs, at);
    bytes.set(bornHost, at);
    at = bytes.writeInt32BE(message.bornPort, at + bornHost.length);
    at = writeLong(bytes, message.storedMs, at);
    bytes.set(storeHost, at);
    at = bytes.writeInt32BE(message.retries, at + storeHost.length);
    at = writeLong(bytes, 0, at);
    at = bytes.writeInt32BE(body.length, at);
    bytes.set(body, at);
    at = bytes.writeUIntBE(topic.length, at + body.length, topicLengthBytes);
    at += bytes.write(topic, at, 'latin1');
    const propertiesBytes = bytes.write(texts[index], at + 2);
    at = bytes.writeUInt16BE(propertiesBytes, at) + propertiesBytes;
    bytes.writeInt32BE(at - start, start);
  }
  return bytes.subarray(0, at);
}

/** Clients send traces only for messages that name a region. */
export const REGION = 'DefaultRegion';

/** The bodies are views of the batch. */
export function* decodeBatch(batch: Uint8Array): Generator<Pick<NewMessage, 'flag' | 'body' | 'properties'>> {
  const bytes = Buffer.from(batch.buffer, batch.byteOffset, batch.length);
  let count = 0;
  let propertiesCount = 0;
  for (let at = 0; at < bytes.length || count === 0;) {
    const bodyEnd = at + BATCH_ITEM_BYTES > bytes.length ? bytes.length : at + 20 + bytes.readUInt32BE(at + 16);
    const end = bodyEnd + 2 + (bodyEnd + 2 > bytes.length ? 0 : bytes.readUInt16BE(bodyEnd));
    if (end > bytes.length) throw new Refusal('bad-message', 'a message of the batch ends after the batch');
    const properties = parseProperties(bytes.toString('utf8', bodyEnd + 2, end));
    count += 1;
    propertiesCount += Math.max(properties.size, (end - bodyEnd) / 64);
    if (count > BATCH_MESSAGES_MAX || propertiesCount > BATCH_PROPERTIES_MAX)
      throw new Refusal('bad-message', `a batch has at most ${BATCH_MESSAGES_MAX} messages with ${BATCH_PROPERTIES_MAX} properties`);
    yield { flag: bytes.readInt32BE(at + 12), body: bytes.subarray(at + 20, bodyEnd), properties };
    at = end;
  }
}

function isTransactional({ properties }: StoredMessage): boolean {
  return properties.includes(PROPERTY.isTransactional) && propertyIn(properties, PROPERTY.isTransactional) === 'true';
}

/** Applications find their local transaction by this property. A retried message may have no room for it. */
function transactionIdOf(message: StoredMessage): string {
  const id = isTransactional(message) && message.retries === 0 ? propertyIn(message.properties, PROPERTY.id) : null;
  return id === null || Buffer.byteLength(id) > 255 ? '' : propertyText('__transactionId__', id);
}

/** Anything but an IP address gives 0.0.0.0. */
function addressBytesOf(address: string): Uint8Array {
  return Uint8Array.from(parseAddress(address)?.toByteArray() ?? [0, 0, 0, 0]);
}

function writeLong(bytes: Buffer, value: number, at: number): number {
  bytes.writeInt32BE(Math.floor(value / 2 ** 32), at);
  return bytes.writeUInt32BE(value >>> 0, at + 4);
}
