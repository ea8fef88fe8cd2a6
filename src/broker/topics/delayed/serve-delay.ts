import type { GroupLog } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { packetIdOf } from '../../../wire/frame/frame.js';
import { mayAppend } from '../../core/outbox/may-append.js';
import type { OutboxKind } from '../../core/outbox/ports.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import { CAUSE, type Cause } from '../cause.js';
import type { ShardContext } from '../context.js';
import { answerRepetition, isReceived, mayRefuse, receive } from '../cursors/received-ids.js';
import { appendDelayed } from '../messages/append-record.js';

/** A message to be kept until it is due, by the log group of its topic. */
export interface DelayRequest {
  /** One PUBLISH with the topic that it is published to. */
  readonly frame: Uint8Array;
  readonly version: 4 | 5;
  readonly dueMs: number;
  readonly tenant: string;
  /** See `Tenants.numberToStore`. Nodes of 0.11 do not send it. */
  readonly tenantNumber?: number;
  /** The client identifier of its publisher. */
  readonly publisher: string;
  /** The number of the persistent session, if that publishes with QoS 2. Otherwise 0. */
  readonly session: number;
  /** See messages/origin.ts. */
  readonly origin?: Uint8Array | null;
}

/** The answer is the reason of a refusal, or CAUSE.none when the message is durable. */
export const DELAY: RequestKind<DelayRequest, Cause> = { name: 'delay', whenLeadEnds: 'ask-again', failsWhenDown: true };
/** For QoS 2 without a persistent session: the group could not recognise a repetition. */
export const DELAY_ONCE: RequestKind<DelayRequest, Cause> = { name: 'delay-once', whenLeadEnds: 'unknown', failsWhenDown: true };
/** The frame is of MQTT 5. */
export const DELAY_WILL: OutboxKind<
  readonly [tenant: string, publisher: string, dueMs: number, frame: Uint8Array, origin?: Uint8Array | null, tenantNumber?: number]
> = {
  name: 'delay-will',
};

/** Restores the delayed messages of the groups that this shard leads, and takes new ones. */
export function serveDelays(context: ShardContext): void {
  const { delayed, journal, outbox, peers } = context;
  delayed.lead(context.leadership);
  for (const kind of [DELAY, DELAY_ONCE]) peers.serve(kind, (request, call) => onDelay(context, request, call));
  outbox.handle(DELAY_WILL, ([tenant, publisher, dueMs, frame, origin = null, tenantNumber = 0], log) => {
    if (!mayAppend(journal, true)) return false;
    if (delayed.isFull) context.counts[DROP.notStored] += 1;
    else append(context, log, { frame, version: 5, dueMs, tenant, tenantNumber, publisher, session: 0, origin });
    return true;
  });
}

function onDelay(context: ShardContext, request: DelayRequest, call: Call<Cause>): void {
  const { journal, delayed, leadership } = context;
  const { log } = call;
  if (!mayRefuse(context, request.session)) return;
  const id = request.session === 0 ? null : { log, session: request.session, packetId: packetIdOf(request.frame, 0) };
  if (id !== null && isReceived(id)) {
    answerRepetition(context, id, (isStored) => call.answer(isStored ? CAUSE.none : CAUSE.quotaExceeded));
    return;
  }
  if (journal.state !== 'writable' || delayed.isFull) {
    call.answer(journal.state === 'failed' ? CAUSE.notStored : CAUSE.quotaExceeded);
    return;
  }
  if (id !== null) receive(id);
  append(context, log, request);
  leadership.whenCommitted(
    log,
    () => call.answer(CAUSE.none),
    () => {}, // The call is closed, and the policy of its kind decides.
  );
}

/** If a change of streams has moved the topic, the message waits here all the same, and is sent on when it is due. */
function append(context: ShardContext, log: GroupLog, request: DelayRequest): void {
  const { frame, version, dueMs, tenant, tenantNumber = 0, publisher, origin = null } = request;
  const { nowMs } = context;
  context.delayed.append(log.id, nowMs, dueMs, (batch, actualDueMs) => {
    const bytes = appendDelayed(batch, frame, version, { nowMs, dueMs: actualDueMs, publisher, tenant, tenantNumber, origin });
    context.gate.held.add(log.onDisk, tenantNumber || tenant, bytes, actualDueMs);
  });
  context.counts[COUNT.delayedTaken] += 1;
}
