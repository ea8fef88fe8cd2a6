import { authorityOf } from '../../../base/authority.js';
import type { Task } from '../../../base/task.js';
import { wait } from '../../../base/task.js';
import type { PreparedRecord } from '../../../broker/queues/held/ports.js';
import { CLIENT_ID_LENGTH_MAX, listingOf } from '../model/clients.js';
import { mapBatch } from '../model/large-batches.js';
import type { NewMessage } from '../model/message.js';
import { offsetIdOf } from '../model/message.js';
import { checkGroupName, namespaceIn, RETRY_PREFIX, streamNameOf, TEMPLATE_TOPIC, topicNameOf } from '../model/names.js';
import type { SendReceipt } from '../model/produce.js';
import { checkMessage, checkStorage, endTransaction, plainBodyOf, produce, recall } from '../model/produce.js';
import { PROPERTY, parseProperties } from '../model/properties.js';
import { quoted, Refusal } from '../model/refusal.js';
import { bury, requireRetryWritable } from '../model/retries.js';
import type { Session } from '../model/session.js';
import type { RocketMqModel } from '../model/shard-model.js';
import { missingTopic, type Topic } from '../model/topics.js';
import type { BodyCodec } from '../ports.js';
import { REQUEST, RESPONSE } from './codes.js';
import type { Content } from './command.js';
import { decodeBatch, REGION, SYSTEM_FLAG } from './message-codec.js';
import { replyTopicOf, systemQueuesOf } from './name-server.js';
import { memberIn } from './pulling.js';
import type { RemotingRequest } from './request.js';

/** The names of a send's fields, and the letters that its second version has for them. */
const NAMES = {
  group: 'producerGroup',
  topic: 'topic',
  queues: 'defaultTopicQueueNums',
  queue: 'queueId',
  systemFlag: 'sysFlag',
  bornMs: 'bornTimestamp',
  flag: 'flag',
  properties: 'properties',
  retries: 'reconsumeTimes',
  retriesMax: 'maxReconsumeTimes',
  isBatch: 'batch',
};
const LETTERS: typeof NAMES = {
  group: 'a',
  topic: 'b',
  queues: 'd',
  queue: 'e',
  systemFlag: 'f',
  bornMs: 'g',
  flag: 'h',
  properties: 'i',
  retries: 'j',
  retriesMax: 'l',
  isBatch: 'm',
};
/** By bits 8 to 10 of the system flag. */
const CODECS: readonly BodyCodec[] = ['zlib', 'lz4', 'zstd', 'zlib'];
/** RocketMQ keeps its own state in these topics, and lets no producer send to them. */
const RESERVED_TOPIC =
  /^(?:TBW102|SCHEDULE_TOPIC_XXXX|RMQ_SYS_TRANS_(?:OP_)?HALF_TOPIC|TRANS_CHECK_MAX_TIME_TOPIC|SELF_TEST_TOPIC|OFFSET_MOVED_EVENT)$/;

export function* onSend(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const names = namesOf(request);
  const name = fields.text(names.topic);
  const session = yield* request.logIn(name);
  const known = model.topics.find(session, name, 'write-stream');
  const isBatch = fields.flag(names.isBatch);
  const plainName = session.plainName(name);
  const retryGroup = plainName.startsWith(RETRY_PREFIX) ? plainName.slice(RETRY_PREFIX.length) : null;
  // A refused send must not create the topic. Whether it is a dead letter is known only later.
  if (retryGroup !== null) checkRetry(request, session, retryGroup, true);
  const topic = known ?? (yield* createOnSend(session, name, fields.integer(names.queues, 1)));
  const message = messageIn(request, session);
  if (retryGroup !== null) {
    if (yield* isDeadLetter(request, session, retryGroup, message)) {
      checkStorage(session);
      session.countReceived(topic.stream, 1, checkMessage(topic, message));
      return receiptOf(model, 0, message, [yield* bury(session, retryGroup, message)]);
    }
    checkRetry(request, session, retryGroup, false);
  }
  listProducer(request, session, message);
  const chosen = fields.integer(names.queue);
  const queue = chosen < 0 ? model.parts.random.below(topic.queuesFor('write')) : chosen;
  const messages = isBatch ? yield* mapBatch(session, decodeBatch(message.body), (one) => ({ ...message, ...one })) : [message];
  return receiptOf(model, queue, message, yield* produce(session, topic, queue, messages));
}

/** A reply goes to the client that has asked, and is not stored. */
export function* onReply(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const names = namesOf(request);
  const session = yield* request.logIn(fields.text(names.group, ''));
  session.require('write-stream', replyTopicOf(model.parts.settings()));
  const properties = fields.text(names.properties, '');
  const clientId = parseProperties(properties).get(PROPERTY.replyTo);
  if (clientId === undefined) throw new Refusal('bad-request', `a reply needs the property ${PROPERTY.replyTo}`);
  const body = plainBodyOf(session, request.command.body, null);
  const { address, port } = session.socket.peer;
  const queueId = fields.i32(names.queue, 0);
  const pushed = {
    producerGroup: fields.shortText(names.group, ''),
    topic: fields.shortText(names.topic),
    defaultTopic: TEMPLATE_TOPIC,
    defaultTopicQueueNums: 1,
    queueId,
    sysFlag: fields.i32(names.systemFlag, 0),
    bornTimestamp: fields.integer(names.bornMs, 0),
    flag: fields.i32(names.flag, 0),
    properties,
    reconsumeTimes: 0,
    unitMode: false,
    bornHost: authorityOf(address, port),
    storeHost: model.parts.brokerAddress().authority,
    storeTimestamp: model.host.clock.nowMs(),
  };
  session.countReceived(null, 1, body.length);
  const response = yield* model.clients.relay(session.tenant, clientId, { code: REQUEST.pushReply, remark: '', fields: pushed, body });
  if (response.code !== RESPONSE.success) throw new Refusal('bad-request', `client ${quoted(clientId)} did not take the reply`);
  return { fields: { msgId: '0', queueId, queueOffset: 0, MSG_REGION: REGION, TRACE_ON: true } };
}

export function* onEndTransaction(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const group = fields.text('producerGroup');
  const session = yield* request.logIn(group);
  const position = fields.integer('commitLogOffset');
  const outcome = fields.integer('commitOrRollback');
  if (outcome !== SYSTEM_FLAG.commit && outcome !== SYSTEM_FLAG.rollback) return {};
  // Clients before version 5.3 do not name the topic, and later ones leave out its namespace when they answer a check.
  let name = fields.text('topic', '');
  if (name === '' || namespaceIn(group) !== '') {
    const prepared = yield* wait<PreparedRecord | null>((resume) => model.parts.held.findPrepared(session.tenant, position, resume));
    if (prepared === null) return {};
    name = session.clientName(topicNameOf(prepared.address.stream));
  }
  const ending = { position, id: null, owner: checkGroupName(session.plainName(group)), isCommit: outcome === SYSTEM_FLAG.commit };
  yield* endTransaction(session, model.topics.get(session, name, 'write-stream'), ending);
  return {};
}

export function* onRecall(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const session = yield* request.logIn(fields.text('topic'));
  const topic = model.topics.get(session, fields.text('topic'), 'write-stream');
  return { fields: { msgId: yield* recall(session, topic, fields.text('recallHandle')), MSG_REGION: REGION } };
}

export function isReservedTopic(session: Session, name: string): boolean {
  return RESERVED_TOPIC.test(name) || systemQueuesOf(session.model.parts.settings(), name) !== null;
}

/** Go's client sends a batch with the long names. */
function namesOf({ fields }: RemotingRequest): typeof NAMES {
  return fields.has(LETTERS.topic) ? LETTERS : NAMES;
}

function messageIn(request: RemotingRequest, session: Session): NewMessage {
  const { fields, command } = request;
  const names = namesOf(request);
  const systemFlag = fields.i32(names.systemFlag, 0);
  const codec = (systemFlag & SYSTEM_FLAG.compressed) === 0 ? null : CODECS.at((systemFlag >> 8) & 7);
  if (codec === undefined) throw new Refusal('bad-message', 'the body has an unknown type of compression');
  const { address, port } = session.socket.peer;
  return {
    properties: parseProperties(fields.text(names.properties, '')),
    body: plainBodyOf(session, command.body, codec),
    flag: fields.i32(names.flag, 0),
    bornMs: fields.integer(names.bornMs, 0),
    bornAddress: address,
    bornPort: port,
    retries: Math.max(0, fields.i32(names.retries, 0)),
  };
}

function checkRetry(request: RemotingRequest, session: Session, group: string, mayBeDeadLetter: boolean): void {
  const { fields } = request;
  const names = namesOf(request);
  if (fields.flag(names.isBatch)) throw new Refusal('bad-message', 'a batch cannot be sent to a retry topic');
  const origin = parseProperties(fields.text(names.properties, '')).get(PROPERTY.retryTopic) ?? null;
  requireRetryWritable(session, group, origin, mayBeDeadLetter && memberIn(session, group) !== undefined);
}

/** Later sends of the connection wait meanwhile, so that they keep their order. */
function* createOnSend(session: Session, clientName: string, queues: number): Task<Topic> {
  const { topics, parts } = session.model;
  const { autoCreatesTopics, defaultQueues } = parts.settings();
  const name = session.plainName(clientName);
  const isRetry = name.startsWith(RETRY_PREFIX);
  if (isReservedTopic(session, name)) throw new Refusal('forbidden', `topic ${quoted(name)} is reserved`);
  if (!isRetry && !autoCreatesTopics) throw missingTopic(clientName);
  if (!isRetry) session.require('create-stream', streamNameOf(name));
  checkStorage(session);
  session.socket.hold();
  try {
    return yield* topics.ensure(session, name, isRetry ? 1 : Math.max(1, Math.min(queues, defaultQueues)));
  } finally {
    session.socket.release();
  }
}

/** An orderly consumer sends a message to its retry topic only when it has given up on it. */
function* isDeadLetter(request: RemotingRequest, session: Session, group: string, { retries }: NewMessage): Task<boolean> {
  const { groups } = request.model;
  const { retriesMax } = yield* groups.configOf(session, group);
  return retries > request.fields.integer(namesOf(request).retriesMax, retriesMax) || (yield* groups.ask(session, group, 'hasLocks', null));
}

/** The broker may need to reach the producer before its next heartbeat, which can be 30 s away. */
function listProducer(request: RemotingRequest, session: Session, { properties, retries }: NewMessage): void {
  if (session.isClosed || retries > 0) return;
  const replyTo = properties.get(PROPERTY.replyTo);
  // A client that has said its id already may be passing on the request of another one.
  if (replyTo !== undefined && replyTo.length <= CLIENT_ID_LENGTH_MAX && session.clients.size === 0) request.clientOf(session, replyTo);
  const group = properties.get(PROPERTY.producerGroup);
  if (group === undefined || !properties.has(PROPERTY.isTransactional)) return;
  const client = request.clientOf(session, session.clients.keys().next().value ?? '');
  request.model.clients.list(client, listingOf('group', session.tenant, checkGroupName(session.plainName(group))));
}

function receiptOf({ parts }: RocketMqModel, queueId: number, { properties }: NewMessage, receipts: readonly SendReceipt[]): Content {
  const address = parts.brokerAddress();
  const [{ offset, position, recallHandle }] = receipts;
  const msgId = receipts.length === 1 ? offsetIdOf(address, position) : receipts.map((one) => offsetIdOf(address, one.position)).join();
  const transactionId = properties.get(PROPERTY.id);
  return { fields: { msgId, queueId, queueOffset: offset, transactionId, recallHandle, MSG_REGION: REGION, TRACE_ON: true } };
}
