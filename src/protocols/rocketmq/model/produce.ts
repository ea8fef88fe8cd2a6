import { askAll } from '../../../base/ask-all.js';
import type { StreamIntake } from '../../../base/stream-intake.js';
import type { Task } from '../../../base/task.js';
import { wait } from '../../../base/task.js';
import type { DelayedName, HoldFault, PreparedRecord, Resolution } from '../../../broker/queues/held/ports.js';
import type { AppendedRecord, PartitionAddress, Position } from '../../../broker/streams/partitions/ports.js';
import type { NewRecord } from '../../../broker/streams/records/ports.js';
import { ROCKETMQ_DROP } from '../../../telemetry/metrics/drops.js';
import type { BodyCodec } from '../ports.js';
import { mapBatch } from './large-batches.js';
import type { NewMessage, StoredMessage } from './message.js';
import { messageOf, recordOf, SENT_PROPERTIES_BYTES_MAX } from './message.js';
import { checkGroupName, topicNameOf } from './names.js';
import { PROPERTY, propertyText } from './properties.js';
import { QUEUE_DOWN, quoted, Refusal } from './refusal.js';
import { settleEach } from './request-tasks.js';
import type { Session } from './session.js';
import type { Topic } from './topics.js';

/** The records port reads no more headers than about this. */
const PROPERTIES_MAX = 4000;
export const SEND_OVERHEAD_BYTES = 1024;
/** A larger message would not fit into the 16 MiB that clients allow for a response. */
const INFLATED_BYTES_MAX = 15 * 2 ** 20;
const ID_LENGTH_MAX = 255;
const DELAY_MS_MAX = 100 * 365 * 86_400_000;
const CHECK_AFTER_SECONDS_MAX = 86_400;
const DIVERTED_AT_ONCE = 1024;
/** A delayed message has no place in its queue yet, and a diverted one never gets one. */
const NOWHERE: AppendedRecord = { offset: 0, position: 0 };

export interface SendReceipt extends AppendedRecord {
  readonly recallHandle?: string;
}

/** Checks and stores the messages of one request. Only a single message can be delayed or transactional. */
export function* produce(session: Session, topic: Topic, queue: number, messages: readonly NewMessage[]): Task<readonly SendReceipt[]> {
  const address = topic.queue(queue);
  let bytes = 0;
  for (const message of messages) bytes += checkMessage(topic, message);
  checkStorage(session);
  const nowMs = session.model.host.clock.nowMs();
  const { delayLevelsMs } = session.model.parts.settings();
  const [first] = messages;
  if (messages.length > 1 && messages.some((message) => isPrepared(message) || dueTimeOf(message, delayLevelsMs, nowMs) > nowMs))
    throw new Refusal('bad-message', 'a batch cannot have delayed or transactional messages');
  const dueMs = dueTimeOf(first, delayLevelsMs, nowMs);
  session.countReceived(topic.stream, messages.length, bytes);
  session.socket.countUnstored(bytes + SEND_OVERHEAD_BYTES);
  const startMs = session.model.host.clock.monotonicMs();
  try {
    const { intake } = topic.stream;
    const delayedTo = dueMs > nowMs ? dueMs : null;
    if (intake !== undefined) return yield* storeChecked(session, intake, address, messages, delayedTo);
    if (messages.length === 1) return yield* store(session, address, messages, delayedTo);
    return yield* appendRecords(session, address, yield* mapBatch(session, messages, recordOf));
  } finally {
    session.model.traffic.countStoreTime(session.model.host.clock.monotonicMs() - startMs);
    session.socket.countUnstored(-bytes - SEND_OVERHEAD_BYTES);
  }
}

/** @param dueMs null unless the message is delayed. */
function* store(
  session: Session,
  address: PartitionAddress,
  messages: readonly NewMessage[],
  dueMs: number | null,
): Task<readonly SendReceipt[]> {
  const [first] = messages;
  if (isPrepared(first)) return [yield* prepare(session, address, first)];
  if (dueMs === null) return yield* appendMessages(session, address, messages);
  const name = yield* delayMessage(session, address, first, dueMs);
  return [
    first.properties.has(PROPERTY.delayLevel) || name.id === '' ? NOWHERE : { ...NOWHERE, recallHandle: recallHandleOf(session, name) },
  ];
}

/** Adds the origin, and applies the topic's schema. A transactional message is never diverted, because it could be rolled back. */
function* storeChecked(
  session: Session,
  options: StreamIntake,
  address: PartitionAddress,
  sent: readonly NewMessage[],
  dueMs: number | null,
): Task<readonly SendReceipt[]> {
  const { intake } = session.model.parts;
  const messages = options.storesOrigin ? sent.map((message) => ({ ...message, origin: intake.originHeader(session.identity) })) : sent;
  const bodies = messages.map(({ body }) => body);
  const faults = yield* wait<readonly (string | null)[]>((resume) => intake.check(options, bodies, resume));
  const bad = faults.flatMap((fault, at) => (fault === null ? [] : [{ fault, message: messages[at] }]));
  if (bad.length > 0 && (options.binding?.action === 'refuse' || isPrepared(messages[0]))) {
    intake.countRefused(bad.length);
    throw new Refusal('bad-message', `the body does not match the schema of the topic: ${bad[0].fault}`);
  }
  const valid = messages.filter((_, at) => faults[at] === null);
  const receipts = (valid.length === 0 ? [] : yield* store(session, address, valid, dueMs)).values();
  const divert = ({ fault, message }: (typeof bad)[number]): Task<boolean> =>
    wait((resume) => intake.divert(options, recordOf(message), null, fault, resume));
  if ((yield* settleEach(session.model.host, bad, divert, DIVERTED_AT_ONCE)).includes(false)) throw notStored('unknown');
  return faults.map((fault) => (fault === null ? (receipts.next().value ?? NOWHERE) : NOWHERE));
}

/** Checks the size of a body as it was sent. Bodies are stored uncompressed, so that the other protocols can read them. */
export function plainBodyOf({ model: { parts } }: Session, body: Uint8Array, codec: BodyCodec | null): Uint8Array {
  const { messageBytesMax } = parts.settings();
  if (body.length > messageBytesMax)
    throw new Refusal('body-too-large', `the body has ${body.length} bytes; rocketmq.message_bytes_max is ${messageBytesMax}`);
  const plain = codec === null ? body : parts.inflate(codec, body, INFLATED_BYTES_MAX);
  if (plain === null) throw new Refusal('bad-message', `the body is not valid ${codec}, or is larger than 15 MiB when it is decompressed`);
  return plain;
}

export function checkStorage(session: Session): void {
  if (!session.entry.isStorageFull) return;
  session.model.host.counts[ROCKETMQ_DROP.storageFull] += 1;
  throw new Refusal('unavailable', `the storage quota of tenant ${quoted(session.tenant)} is used up`);
}

export function appendMessages(session: Session, address: PartitionAddress, messages: readonly NewMessage[]): Task<AppendedRecord[]> {
  return appendRecords(session, address, messages.map(recordOf));
}

function* appendRecords({ model }: Session, address: PartitionAddress, records: readonly NewRecord[]): Task<AppendedRecord[]> {
  const receipts: AppendedRecord[] = [];
  let failed = 0;
  const append = (record: NewRecord, settle: () => void, at: number): void =>
    model.parts.partitions.append(address, record, {
      onStored: (offset, position) => {
        receipts[at] = { offset, position };
        settle();
      },
      onFailed: () => {
        failed += 1;
        settle();
      },
    });
  yield (resume) => askAll(records, append, resume);
  if (failed > 0) throw notStored('unknown');
  return receipts;
}

export function* delayMessage({ model }: Session, address: PartitionAddress, message: NewMessage, dueMs: number): Task<DelayedName> {
  const name = { address, dueMs, id: message.properties.get(PROPERTY.id) ?? '' };
  const outcome = yield* wait<'stored' | HoldFault>((resume) => model.parts.held.delay(name, recordOf(message), resume));
  if (outcome !== 'stored') throw notStored(outcome);
  return name;
}

/** @returns the id of the message. */
export function* recall(session: Session, topic: Topic, handle: string): Task<string> {
  const [version, topicName, , due, id, queue] = Buffer.from(handle.slice(0, 4096), 'base64url').toString().split(' ');
  const dueMs = Number(due);
  if (version !== 'v1' || !/^\d{1,15} \d{1,7}$/.test(`${due} ${queue}`) || session.plainName(topicName) !== topic.name)
    throw new Refusal('bad-recall', `the recall handle is not one of topic ${quoted(topic.name)}`);
  const name = { address: topic.queue(Number(queue)), dueMs, id: id.replaceAll('\u0002', ' ') };
  const outcome = yield* wait<'recalled' | 'too-late' | HoldFault>((resume) => session.model.parts.held.recall(name, resume));
  if (outcome === 'too-late') throw new Refusal('bad-recall', 'the message is already due, and cannot be recalled');
  if (outcome !== 'recalled') throw notStored(outcome);
  return name.id;
}

/** The owner is the producer group within the tenant; empty for gRPC, whose producers have none. */
export function* endTransaction(session: Session, topic: Topic, ending: Omit<Resolution, 'topicId'>): Task<void> {
  session.require('use-transaction', ending.owner || topic.stream.name);
  const outcome = yield* wait<string>((resume) => session.model.parts.held.resolve({ ...ending, topicId: topic.stream.topicId }, resume));
  if (session.model.parts.partitions.isDown(ending.position)) throw QUEUE_DOWN;
  if (outcome === 'mismatch') throw new Refusal('bad-transaction', 'the transaction belongs to another topic, message or producer group');
}

/** The message that a check brings to a producer. */
export function preparedMessageOf({ record, storedMs, checks }: PreparedRecord, position: Position): StoredMessage {
  const message = messageOf({ ...record, offset: 0, timestampMs: storedMs }, position);
  return { ...message, properties: message.properties + propertyText(PROPERTY.checks, checks + 1) };
}

/** Levels count from 1, and one beyond the last means the last. */
export function delayOfLevel(levelsMs: readonly number[], level: number): number {
  return level <= 0 ? 0 : levelsMs[Math.min(level, levelsMs.length) - 1];
}

function* prepare(session: Session, address: PartitionAddress, message: NewMessage): Task<SendReceipt> {
  const { parts, host } = session.model;
  const { properties } = message;
  const group = properties.get(PROPERTY.producerGroup);
  const owner = group === undefined ? '' : checkGroupName(session.plainName(group));
  session.require('use-transaction', owner || address.stream);
  session.connection.activity?.usedTransaction(owner || address.stream, host.clock.nowMs());
  const seconds = Math.min(CHECK_AFTER_SECONDS_MAX, Math.floor(Number(properties.get(PROPERTY.checkAfterSeconds))));
  const checkAfterMs = seconds > 0 ? seconds * 1000 : parts.settings().transactionTimeoutMs;
  const name = { address, id: properties.get(PROPERTY.id) ?? '', owner };
  const outcome = yield* wait<Position | HoldFault>((resume) => parts.held.prepare(name, recordOf(message), checkAfterMs, resume));
  if (typeof outcome === 'string') throw notStored(outcome);
  return { offset: 0, position: outcome };
}

/** A committed message keeps the property, also when its consumer sends it to a retry topic. */
function isPrepared({ properties, retries }: NewMessage): boolean {
  return retries === 0 && properties.get(PROPERTY.isTransactional) === 'true';
}

/** @returns the size of the message. */
export function checkMessage({ name, stream }: Topic, { properties, body }: NewMessage): number {
  let length = 0;
  for (const [property, value] of properties) length += property.length + value.length + 2;
  // A character has at most three bytes, so most messages need no exact count.
  if (length * 3 > SENT_PROPERTIES_BYTES_MAX) length = Buffer.byteLength([...properties].flat().join(' '));
  if (length > SENT_PROPERTIES_BYTES_MAX || properties.size > PROPERTIES_MAX)
    throw new Refusal(
      'properties-too-large',
      `a message has at most ${PROPERTIES_MAX} properties of ${SENT_PROPERTIES_BYTES_MAX} bytes together`,
    );
  if ((properties.get(PROPERTY.id)?.length ?? 0) > ID_LENGTH_MAX)
    throw new Refusal('bad-message-id', `the message id is longer than ${ID_LENGTH_MAX} characters`);
  if (stream.settings.isCompacted && !properties.has(PROPERTY.keys) && !properties.has(PROPERTY.messageGroup))
    throw new Refusal('bad-key', `topic ${quoted(name)} is compacted, so its messages need a key`);
  return length + body.length;
}

/** A delay level has precedence over the properties of version 5, as in RocketMQ. */
function dueTimeOf({ properties }: NewMessage, levelsMs: readonly number[], nowMs: number): number {
  const level = integerOf(properties, PROPERTY.delayLevel) ?? 0;
  if (level > 0) return nowMs + delayOfLevel(levelsMs, level);
  const seconds = integerOf(properties, PROPERTY.delaySeconds);
  const delayMs = seconds === null ? integerOf(properties, PROPERTY.delayMs) : seconds * 1000;
  const dueMs = delayMs === null ? (integerOf(properties, PROPERTY.deliverAtMs) ?? nowMs) : nowMs + delayMs;
  if (dueMs > nowMs + DELAY_MS_MAX) throw new Refusal('bad-delivery-time', 'the delivery time is more than 100 years ahead');
  return dueMs;
}

function integerOf(properties: ReadonlyMap<string, string>, name: string): number | null {
  const text = properties.get(name);
  if (text === undefined) return null;
  if (/^-?\d{1,19}$/.test(text)) return Number(text);
  throw new Refusal('bad-delivery-time', `the property ${name} is ${quoted(text)}, but must be an integer`);
}

/** Java's remoting client reads the first five fields. No property can have the character that stands for a space in the id. */
function recallHandleOf(session: Session, { address, dueMs, id }: DelayedName): string {
  const topic = session.clientName(topicNameOf(address.stream));
  const fields = ['v1', topic, session.model.parts.settings().brokerName, dueMs, id.replaceAll(' ', '\u0002'), address.partition];
  return Buffer.from(fields.join(' ')).toString('base64url');
}

export function notStored(fault: HoldFault): Refusal {
  if (fault === 'no-room') return new Refusal('unavailable', 'the disk is full, or there are too many open transactions or recalls');
  return new Refusal(
    'unavailable',
    'the message may not have been stored: the disk is full, or the leader of its queue has changed or is down',
  );
}
