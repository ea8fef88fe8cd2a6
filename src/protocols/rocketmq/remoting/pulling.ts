import type { Task } from '../../../base/task.js';
import type { OffsetRange, PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import type { Offset } from '../../../journal/ports.js';
import { requireConsuming } from '../groups/group-config.js';
import type { Client } from '../model/clients.js';
import { ALL_MESSAGES } from '../model/filters.js';
import { RETRY_PREFIX } from '../model/names.js';
import { fetchMessages, lookUp, rangeOfQueue } from '../model/reads.js';
import { quoted, Refusal } from '../model/refusal.js';
import { requireReadable, sendBack } from '../model/retries.js';
import type { Session } from '../model/session.js';
import { missingTopic, type Topic } from '../model/topics.js';
import { groupMeterOf } from '../model/traffic.js';
import { RESPONSE } from './codes.js';
import type { Content } from './command.js';
import type { Fields } from './fields.js';
import { encodeMessages } from './message-codec.js';
import type { RemotingRequest } from './request.js';

const PULL_FLAG = { commits: 1, mayWait: 2, hasSubscription: 4 } as const;
/** A pull returns at most this many messages, as in RocketMQ, even if the client asks for more. */
const MESSAGES_MAX = 32;
const BYTES_MAX = 256 * 1024;
export const WAIT_MS_MAX = 60_000;
/** A pull waits this long for the heartbeat that brings its SQL expression. */
const HEARTBEAT_WAIT_MS = 400;

interface ConsumedQueue {
  readonly session: Session;
  readonly group: string;
  readonly topic: Topic;
}

/** Checks the consumer group and the topic of a request. A group's retry topic is created when the group first uses it. */
export function* consumedBy(request: RemotingRequest, fields: Fields = request.fields): Task<ConsumedQueue> {
  const { topics } = request.model;
  const name = fields.text('topic');
  const session = yield* request.logIn(name);
  const group = session.group(fields.text('consumerGroup'));
  const topic = topics.find(session, name, 'read-stream');
  if (topic !== null) return { session, group, topic };
  if (session.plainName(name) !== RETRY_PREFIX + group || memberIn(session, group) === undefined) throw missingTopic(name);
  return { session, group, topic: yield* topics.ensure(session, RETRY_PREFIX + group, 1) };
}

export function* onPull(request: RemotingRequest): Task<Content> {
  const { fields, model, source } = request;
  const consumed = yield* consumedBy(request);
  const { session, group, topic } = consumed;
  const queue = topic.queue(fields.integer('queueId'));
  const flag = fields.i32('sysFlag', 0);
  const from = fields.integer('queueOffset');
  const commit = (flag & PULL_FLAG.commits) === 0 ? null : fields.integer('commitOffset', -1);
  const waitMs = (flag & PULL_FLAG.mayWait) === 0 ? 0 : Math.min(WAIT_MS_MAX, fields.integer('suspendTimeoutMillis', 0));
  const endMs = model.host.clock.monotonicMs() + waitMs;
  const limits = {
    countMax: Math.max(1, Math.min(MESSAGES_MAX, fields.integer('maxMsgNums'))),
    bytesMax: Math.min(BYTES_MAX, fields.integer('maxMsgBytes', 0) || BYTES_MAX),
    filter: yield* filterOf(request, consumed),
  };
  const member = memberIn(session, group);
  const permit = yield* model.groups.ask(session, group, 'pull', { queue, clientId: member?.facts.clientId ?? '', from, commit });
  requireConsuming(group, permit);
  if (!permit.mayBroadcast && member?.memberships.get(group)?.isBroadcasting === true)
    throw new Refusal('forbidden', `broadcasting is disabled for group ${quoted(group)}`);
  if (permit.resetTo !== null) return pulled(RESPONSE.offsetMoved, 'OFFSET_RESET', permit.resetTo, yield* rangeOfQueue(model, queue));
  for (let next = from, hasWaited = false; ; hasWaited = true) {
    const fetched = yield* source.socket.read(fetchMessages(model, queue, next, limits));
    const { messages, end } = fetched;
    if (fetched.isOutOfRange)
      return pulled(RESPONSE.offsetMoved, next < fetched.start ? 'OFFSET_TOO_SMALL' : 'OFFSET_OVERFLOW_BADLY', fetched.next, fetched);
    next = fetched.next;
    requireReadable(session, topic, messages);
    session.countSent(topic.stream, messages, group);
    if (messages.length > 0) {
      const delivered = messages.map((message) => ({ queue: queue.partition, message }));
      return {
        ...pulled(RESPONSE.success, 'FOUND', next, fetched),
        body: encodeMessages(model, session.clientName(topic.name), delivered),
      };
    }
    // A pull that has waited goes on waiting while new messages are filtered out. Otherwise each of them would cost a round trip.
    const leftMs = endMs - model.host.clock.monotonicMs();
    if (next < end || (next > from && (!hasWaited || leftMs <= 0)))
      return pulled(RESPONSE.allFiltered, 'NO_MATCHED_MESSAGE', next, fetched);
    if (leftMs <= 0) return pulled(RESPONSE.nothingNew, end === 0 ? 'NO_MESSAGE_IN_QUEUE' : 'OFFSET_OVERFLOW_ONE', next, fetched);
    yield* untilReadable(request, queue, next, leftMs);
    limits.filter = yield* filterOf(request, consumed); // The consumer may have subscribed to more meanwhile.
  }
}

export function* onSendBack(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const session = yield* request.logIn(fields.text('group'));
  const group = session.group(fields.text('group'));
  const retriesMax = fields.integer('maxReconsumeTimes', (yield* model.groups.configOf(session, group)).retriesMax);
  const level = fields.i32('delayLevel', 0);
  function* copy(): Task<void> {
    const { topic, message } = yield* lookUp(session, fields.integer('offset'));
    session.countReceived(null, 0, message.body.length);
    yield* sendBack(session, group, topic, message, message.retries >= retriesMax ? -1 : level);
    model.traffic.count(groupMeterOf('sent-back', topic.stream, group), 1, message.body.length);
  }
  yield* request.source.socket.read(copy());
  return {};
}

export function memberIn({ clients }: Session, group: string): Client | undefined {
  for (const client of clients.values()) if (client.memberships.has(group)) return client;
  return undefined;
}

function pulled(code: number, remark: string, nextBeginOffset: Offset, { start, end }: OffsetRange): Content {
  return {
    code,
    remark,
    fields: { nextBeginOffset, minOffset: start, maxOffset: end, suggestWhichBrokerId: 0, topicSysFlag: 0, groupSysFlag: 0 },
  };
}

function untilReadable({ model, source }: RemotingRequest, queue: PartitionAddress, offset: Offset, waitMs: number): Task<void> {
  return source.cancellation.wait((resume) => {
    const stop = (): void => {
      stopTimer();
      stopWatching();
    };
    const wake = (): void => {
      stop();
      resume();
    };
    const stopTimer = model.setTimer(waitMs, wake);
    const stopWatching = model.parts.partitions.whenReadable(queue, offset, wake);
    return stop;
  });
}

/** Most pulls have only the version of their subscription, and the expression comes with heartbeats. */
function* filterOf({ fields, model }: RemotingRequest, { session, group, topic }: ConsumedQueue): Task<string> {
  const type = fields.text('expressionType', '') || 'TAG';
  if ((fields.i32('sysFlag', 0) & PULL_FLAG.hasSubscription) !== 0) return model.codec.filterOf(type, fields.text('subscription', ''));
  const version = fields.integer('subVersion', 0);
  const endMs = model.host.clock.monotonicMs() + HEARTBEAT_WAIT_MS;
  for (;;) {
    const known = memberIn(session, group)
      ?.memberships.get(group)
      ?.subscriptions.find((subscription) => subscription.topic === topic.name);
    if (known !== undefined && known.version >= version) return model.codec.filterOf(known.type, known.expression);
    // Clients compare tags themselves, so sending too much is safe. An outdated filter could skip messages for good.
    if (type === 'TAG') return ALL_MESSAGES;
    if (model.host.clock.monotonicMs() < endMs) yield* model.nextTick();
    else if (known === undefined)
      throw new Refusal('no-subscription', `no heartbeat has brought the subscription of group ${quoted(group)} yet`);
    // Java's client raises the version at each rebalance, and may not send the heartbeat for it for 30 s.
    else known.version = version;
  }
}
