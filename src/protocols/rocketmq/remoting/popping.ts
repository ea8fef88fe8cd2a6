import type { Task } from '../../../base/task.js';
import type { LeaseChange, LeaseReceipt, Polled } from '../../../broker/queues/leases/ports.js';
import type { StoredMessage } from '../model/message.js';
import type { PopRequest } from '../model/pops.js';
import { ANY_QUEUE, changeLeases, checkInvisibleTime, formatHandle, POP_MESSAGES_MAX, parseHandle, pop } from '../model/pops.js';
import { PROPERTY, propertyText } from '../model/properties.js';
import { Refusal } from '../model/refusal.js';
import { mapEach } from '../model/request-tasks.js';
import type { Session } from '../model/session.js';
import type { Topic } from '../model/topics.js';
import { RESPONSE } from './codes.js';
import type { Content } from './command.js';
import { Fields } from './fields.js';
import { encodeMessages } from './message-codec.js';
import { consumedBy, WAIT_MS_MAX } from './pulling.js';
import type { RemotingRequest } from './request.js';

/** A batch acknowledges at most so many offsets of one pop. */
const BITMAP_BYTES_MAX = 64;
const INIT_MODE_MIN = 0;

export function* onPop(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const countMax = fields.integer('maxMsgNums');
  if (countMax < 1 || countMax > POP_MESSAGES_MAX) throw new Refusal('bad-parameter', `maxMsgNums must be from 1 to ${POP_MESSAGES_MAX}`);
  const invisibleTime = checkInvisibleTime(fields.integer('invisibleTime'), 0);
  const { session, topic, leased, untilMs, ready } = yield* poll(request, countMax, invisibleTime);
  const popTime = leased.length === 0 ? model.host.clock.nowMs() : untilMs - invisibleTime;
  const lease = { popTime, invisibleTime, reviveQid: 0, restNum: ready };
  if (leased.length === 0) return { code: RESPONSE.pollTimedOut, remark: 'NO_MESSAGE_IN_QUEUE', fields: lease };
  const delivered = leased.map(({ address: { partition: queue }, message, attempt }) => ({
    queue,
    message: { ...message, retries: attempt - 1 },
    added: propertyText(PROPERTY.receipt, formatHandle(session, { queue, offset: message.offset, attempt: 0, untilMs }, invisibleTime)),
  }));
  const queues = [...Map.groupBy(delivered, ({ queue }) => queue)].map(([queue, its]) => ({
    queue,
    offsets: its.map(({ message }) => message.offset),
  }));
  return {
    remark: 'FOUND',
    fields: {
      ...lease,
      startOffsetInfo: queues.map(({ queue, offsets }) => `0 ${queue} ${offsets[0]}`).join(';'),
      msgOffsetInfo: queues.map(({ queue, offsets }) => `0 ${queue} ${offsets.join()}`).join(';'),
    },
    body: encodeMessages(model, session.clientName(topic.name), delivered),
  };
}

/** Waits like a pop, and takes no message. */
export function* onNotification(request: RemotingRequest): Task<Content> {
  return { fields: { hasMsg: (yield* poll(request, 0, 0)).ready > 0, pollingFull: false } };
}

export function* onAcknowledge(request: RemotingRequest): Task<Content> {
  yield* changeLease(request, { kind: 'settle' });
  return {};
}

export function* onChangeInvisibleTime(request: RemotingRequest): Task<Content> {
  const invisibleTime = checkInvisibleTime(request.fields.integer('invisibleTime'), 0);
  const popTime = request.model.host.clock.nowMs();
  yield* changeLease(request, { kind: 'renew', untilMs: popTime + invisibleTime });
  return { fields: { popTime, invisibleTime, reviveQid: 0 } };
}

/** Each item has a bitmap of the offsets from its start on. */
export function* onAcknowledgeBatch(request: RemotingRequest): Task<Content> {
  yield* mapEach(request.model.host, Fields.ofBody(request.command.body).objects('acks'), function* (item): Task<void> {
    const { session, group, topic } = yield* consumedBy(request, new Fields({ consumerGroup: item.text('c'), topic: item.text('t') }));
    const bitmap = Buffer.from(item.text('b'), 'base64');
    const [first, untilMs] = [item.integer('so'), item.integer('pt') + item.integer('it')];
    if (bitmap.length > BITMAP_BYTES_MAX || untilMs <= 0) throw new Refusal('bad-receipt', 'the batch does not come from a pop');
    const receipts: LeaseReceipt[] = [];
    for (let bit = 0; bit < bitmap.length * 8; bit += 1)
      if ((bitmap[bit >> 3] & (1 << (bit & 7))) !== 0) receipts.push({ offset: first + bit, attempt: 0, untilMs });
    yield* changeLeases(session, group, topic.queue(item.integer('q')), receipts, { kind: 'settle' });
  });
  return {};
}

function* poll(
  request: RemotingRequest,
  countMax: number,
  leaseMs: number,
): Task<Polled<StoredMessage> & { session: Session; topic: Topic }> {
  const { fields, model, source } = request;
  const { session, group, topic } = yield* consumedBy(request);
  const wanted: PopRequest = {
    group,
    topic,
    queue: Math.max(ANY_QUEUE, fields.integer('queueId')),
    filter: model.codec.filterOf(fields.text('expType', '') || 'TAG', fields.text('exp', '')),
    order: fields.flag('order') ? 'partition' : 'none',
    attemptId: countMax === 0 ? '' : fields.shortText('attemptId', ''),
    start: fields.integer('initMode', 1) === INIT_MODE_MIN ? 'first' : 'recent',
    countMax,
    leaseMs,
    waitMs: Math.min(WAIT_MS_MAX, fields.integer('pollTime', 0)),
    config: yield* model.groups.configOf(session, group),
  };
  return { ...(yield* pop(session, wanted, source.cancellation)), session, topic };
}

function* changeLease(request: RemotingRequest, change: LeaseChange): Task<void> {
  const { fields } = request;
  const { session, group, topic } = yield* consumedBy(request);
  const { attempt, untilMs } = parseHandle(fields.text('extraInfo'));
  yield* changeLeases(
    session,
    group,
    topic.queue(fields.integer('queueId')),
    [{ offset: fields.integer('offset'), attempt, untilMs }],
    change,
  );
}
