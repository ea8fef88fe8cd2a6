import type { Task } from '../../../base/task.js';
import type { PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import { CLIENT_ID_LENGTH_MAX } from '../model/clients.js';
import type { PopRequest, ReceiptHandle } from '../model/pops.js';
import {
  ANY_QUEUE,
  buryLeased,
  changeLeases,
  checkInvisibleTime,
  formatHandle,
  POP_MESSAGES_MAX,
  parseHandle,
  pop,
} from '../model/pops.js';
import { fetchMessages, ONE_MESSAGE } from '../model/reads.js';
import { Refusal } from '../model/refusal.js';
import { settleEach } from '../model/request-tasks.js';
import type { Topic } from '../model/topics.js';
import { decodeMessage, type GrpcCall, millisecondsOf, OK, overallStatusOf, statusOf, timeOf } from './call.js';
import {
  AckRequest,
  AckResponse,
  ChangeInvisibleRequest,
  DeadLetterRequest,
  type FilterExpression,
  ReceiveRequest,
  ReceiveResponse,
  type Status,
  StatusResponse,
  TextResponse,
} from './generated/messaging.js';
import { toWireMessage } from './messages.js';
import { RENEWED_LEASE_MS } from './renewals.js';
import { consumedBy, resourceOf } from './routing.js';

const INVISIBLE_MS_MIN = 10_000;
const POLLING_MS_MIN = 5000;
export const POLLING_MS_MAX = 20_000;
/** A poll ends this long before the deadline of its call. */
const DEADLINE_MARGIN_MS = 500;
const ENTRIES_MAX = 4096;
const FILTER_SQL = 2;
const NO_MESSAGE: Status = { code: 40_401, message: 'no new message' };

export function filterTypeOf(filter: FilterExpression | undefined): string {
  return filter?.type === FILTER_SQL ? 'SQL92' : 'TAG';
}

export function* onReceiveMessage(call: GrpcCall, bytes: Buffer): Task<void> {
  const { model, timeoutMs } = call;
  const request = decodeMessage(ReceiveRequest, bytes);
  const { renewsAutomatically, pollingTime, filter } = request;
  const { session, group, topic } = yield* consumedBy(call, { group: request.group, topic: request.queue?.topic });
  const wantedMs = pollingTime === undefined ? POLLING_MS_MAX : millisecondsOf(pollingTime);
  if (timeoutMs < Math.min(wantedMs, POLLING_MS_MIN))
    throw new Refusal('bad-polling-time', 'the deadline of the call leaves no time to poll');
  if (request.batchSize < 1) throw new Refusal('bad-request', 'the batch size must be at least 1');
  const leaseMs = renewsAutomatically ? RENEWED_LEASE_MS : checkInvisibleTime(millisecondsOf(request.invisibleTime), INVISIBLE_MS_MIN);
  const config = yield* model.groups.configOf(session, group);
  const wanted: PopRequest = {
    group,
    topic,
    config,
    // A simple consumer names one queue after the other, and expects messages of all.
    queue: config.isOrdered && renewsAutomatically ? Math.max(ANY_QUEUE, request.queue?.id ?? ANY_QUEUE) : ANY_QUEUE,
    filter: model.codec.filterOf(filterTypeOf(filter), filter?.expression ?? ''),
    order: config.isOrdered ? 'key' : 'none',
    attemptId: request.attemptId?.slice(0, CLIENT_ID_LENGTH_MAX) ?? '',
    start: 'recent',
    countMax: Math.min(POP_MESSAGES_MAX, request.batchSize),
    leaseMs,
    waitMs: Math.min(wantedMs, POLLING_MS_MAX, timeoutMs - DEADLINE_MARGIN_MS),
  };
  const { leased, untilMs } = yield* pop(session, wanted, call.cancellation);
  const resource = resourceOf(request.queue?.topic, topic.name);
  call.write(ReceiveResponse, { status: leased.length > 0 ? OK : NO_MESSAGE });
  for (const one of leased) {
    const { address, message, attempt } = one;
    const receipt = { offset: message.offset, attempt: renewsAutomatically ? attempt : 0, untilMs };
    if (renewsAutomatically && !call.cancellation.isCancelled) call.renewals.add(session, call.clientId, group, address, receipt);
    call.write(ReceiveResponse, {
      message: toWireMessage(model, resource, one, formatHandle(session, { ...receipt, queue: address.partition }, leaseMs)),
    });
    yield;
  }
  call.write(ReceiveResponse, { deliveryTime: timeOf(model.host.clock.nowMs()) });
}

export function* onAckMessage(call: GrpcCall, bytes: Buffer): Task<void> {
  const request = decodeMessage(AckRequest, bytes);
  const { session, group, topic } = yield* consumedBy(call, request);
  const { entries } = request;
  if (entries.length === 0 || entries.length > ENTRIES_MAX)
    throw new Refusal('bad-request', `a request has from 1 to ${ENTRIES_MAX} entries`);
  const outcomes = yield* settleEach(call.model.host, entries, function* ({ receiptHandle }): Task<void> {
    const { address, handle } = takeHandle(call, group, topic, receiptHandle);
    yield* changeLeases(session, group, address, [handle], { kind: 'settle' });
  });
  call.write(AckResponse, {
    status: overallStatusOf(outcomes),
    results: entries.map((entry, at) => ({ ...entry, status: statusOf(outcomes[at]) })),
  });
}

export function* onChangeInvisibleDuration(call: GrpcCall, bytes: Buffer): Task<void> {
  const request = decodeMessage(ChangeInvisibleRequest, bytes);
  const { session, group, topic } = yield* consumedBy(call, request);
  const invisibleMs = checkInvisibleTime(millisecondsOf(request.invisibleTime), 0);
  const { address, handle } = takeHandle(call, group, topic, request.receiptHandle);
  const untilMs = call.model.host.clock.nowMs() + invisibleMs;
  yield* changeLeases(session, group, address, [handle], { kind: 'renew', untilMs });
  call.write(TextResponse, { status: OK, text: formatHandle(session, { ...handle, attempt: 0, untilMs }, invisibleMs) });
}

/** A FIFO consumer retries a message by itself, and then gives up on it. */
export function* onForwardToDeadLetters(call: GrpcCall, bytes: Buffer): Task<void> {
  const { model } = call;
  const request = decodeMessage(DeadLetterRequest, bytes);
  const { session, group, topic } = yield* consumedBy(call, request);
  const { address, handle } = takeHandle(call, group, topic, request.receiptHandle);
  function* forward(): Task<void> {
    // This proves the lease, and leaves the handle valid for another try.
    const untilMs = handle.untilMs || model.host.clock.nowMs() + RENEWED_LEASE_MS;
    yield* changeLeases(session, group, address, [handle], { kind: 'renew', untilMs });
    const [message] = (yield* fetchMessages(model, address, handle.offset, ONE_MESSAGE)).messages;
    if (message?.offset !== handle.offset) throw new Refusal('bad-receipt', 'retention has removed the message');
    yield* buryLeased(session, group, topic, { address, message, attempt: handle.attempt }, request.deliveryAttempt);
  }
  yield* call.socket.read(forward());
  call.write(StatusResponse, { status: OK });
}

/** The consumer has finished with the message, so the broker no longer renews its lease. */
function takeHandle(call: GrpcCall, group: string, topic: Topic, text: string): { address: PartitionAddress; handle: ReceiptHandle } {
  const handle = parseHandle(text);
  const address = topic.queue(handle.queue);
  call.renewals.remove(group, address, handle);
  return { address, handle };
}
