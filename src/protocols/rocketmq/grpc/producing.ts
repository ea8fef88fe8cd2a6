import type { Task } from '../../../base/task.js';
import { listingOf } from '../model/clients.js';
import type { NewMessage } from '../model/message.js';
import { messageTypeOf } from '../model/message.js';
import type { SendReceipt } from '../model/produce.js';
import { endTransaction, produce, recall } from '../model/produce.js';
import { PROPERTY } from '../model/properties.js';
import { quoted, Refusal } from '../model/refusal.js';
import { settleEach } from '../model/request-tasks.js';
import { requireRetryWritable } from '../model/retries.js';
import { decodeMessage, type GrpcCall, OK, overallStatusOf, statusOf } from './call.js';
import {
  EndTransactionRequest,
  RecallRequest,
  SendRequest,
  SendResponse,
  type SendResult,
  StatusResponse,
  TextResponse,
} from './generated/messaging.js';
import { fromWireMessage } from './messages.js';

const MESSAGES_MAX = 1024;
const REQUEST_BYTES_MAX = 16 * 2 ** 20;
const RESOLUTION = { commit: 1, rollback: 2 } as const;

/** A malformed message refuses the whole request. After that, each message has an outcome of its own. */
export function* onSendMessage(call: GrpcCall, bytes: Buffer): Task<void> {
  const { model } = call;
  const request = decodeMessage(SendRequest, bytes);
  if (request.messages.length === 0 || request.messages.length > MESSAGES_MAX)
    throw new Refusal('bad-message', `a request has from 1 to ${MESSAGES_MAX} messages`);
  const resource = request.messages[0].topic;
  const session = yield* call.logIn(resource);
  const topic = model.topics.get(session, resource?.name ?? '', 'write-stream');
  if (topic.retryGroup !== null) session.require('write-stream', topic.stream.name);
  let size = 0;
  const messages = request.messages.map((sent) => {
    if (sent.topic?.name !== resource?.name) throw new Refusal('bad-message', 'the messages of a request must have one topic');
    const message = fromWireMessage(session, sent);
    const origin = message.properties.get(PROPERTY.retryTopic);
    if (topic.retryGroup !== null && origin !== undefined) requireRetryWritable(session, topic.retryGroup, origin, false);
    const type = messageTypeOf(message.properties);
    if (type !== (topic.messageType ?? type))
      throw new Refusal('wrong-message-type', `topic ${quoted(topic.name)} takes messages of type ${topic.messageType}, not ${type}`);
    size += message.body.length;
    if (size > REQUEST_BYTES_MAX) throw new Refusal('body-too-large', 'the bodies of a request exceed 16 MiB when they are decompressed');
    // A producer need not name its topics when it starts.
    const client = type === 'TRANSACTION' ? session.clients.get(call.clientId) : undefined;
    if (client !== undefined) model.clients.list(client, listingOf('topic', session.tenant, topic.stream.name));
    return message;
  });
  const anyQueue = model.parts.random.below(topic.queuesFor('write'));
  const send = (message: NewMessage): Task<readonly SendReceipt[]> => {
    const group = message.properties.get(PROPERTY.messageGroup);
    return produce(session, topic, group === undefined ? anyQueue : model.parts.partitionOfKey(Buffer.from(group), topic.writeQueues), [
      message,
    ]);
  };
  const outcomes = yield* settleEach(model.host, messages, send, MESSAGES_MAX);
  const results = outcomes.map((outcome, at): SendResult => {
    const { properties } = messages[at];
    const receipt = outcome instanceof Refusal ? null : outcome[0];
    const messageId = properties.get(PROPERTY.id) ?? '';
    const transactionId = receipt !== null && properties.has(PROPERTY.isTransactional) ? String(receipt.position) : messageId;
    return { status: statusOf(outcome), messageId, transactionId, offset: receipt?.offset ?? 0, recallHandle: receipt?.recallHandle ?? '' };
  });
  call.write(SendResponse, { status: overallStatusOf(outcomes), results });
}

/** The id of a transaction is the position of its message, so any node can end it. */
export function* onEndTransaction(call: GrpcCall, bytes: Buffer): Task<void> {
  const { topic: resource, messageId, transactionId, resolution } = decodeMessage(EndTransactionRequest, bytes);
  const session = yield* call.logIn(resource);
  const topic = call.model.topics.get(session, resource?.name ?? '', 'write-stream');
  if (!/^\d{1,16}$/.test(transactionId)) throw new Refusal('bad-transaction', `${quoted(transactionId)} is not the id of a transaction`);
  const ending = { position: Number(transactionId), id: messageId, owner: '', isCommit: resolution === RESOLUTION.commit };
  if (ending.isCommit || resolution === RESOLUTION.rollback) yield* endTransaction(session, topic, ending);
  call.write(StatusResponse, { status: OK });
}

export function* onRecallMessage(call: GrpcCall, bytes: Buffer): Task<void> {
  const request = decodeMessage(RecallRequest, bytes);
  const session = yield* call.logIn(request.topic);
  const topic = call.model.topics.get(session, request.topic?.name ?? '', 'write-stream');
  call.write(TextResponse, { status: OK, text: yield* recall(session, topic, request.recallHandle) });
}
