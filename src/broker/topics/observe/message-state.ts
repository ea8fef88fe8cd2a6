import { matchesFilter } from '../../../base/filter-match.js';
import type { MessageState } from '../../../base/message-states.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { DropName } from '../../../telemetry/metrics/drops.js';
import type { SubscribeRequest } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { DurableSession } from '../sessions/durable-session.js';
import type { SessionView } from '../sessions/from-rows.js';
import { expectedRightsOf } from '../sessions/rights.js';
import { isShared } from '../shared/shared-keys.js';
import { counted } from './sentences.js';
import { dropsOf } from './session-drops.js';

/*
  What has become of one stored message in one session. No receipt is stored: a cursor also passes the messages that are older than a
  subscription, and those that the session loses. So a message counts as acknowledged only if neither can be the reason.
*/

export interface Judgement {
  readonly state: MessageState;
  /** Empty if the state says it all. */
  readonly why: string;
}

/** A stored message of QoS 1 or 2. */
export interface LocatedMessage {
  readonly tenant: string;
  readonly topic: string;
  readonly routing: string;
  readonly group: GroupId;
  readonly sequence: Sequence;
  /** When it was published, in microseconds since the epoch. */
  readonly orderUs: number;
  /** That time is the broker's, and not a producer's. */
  readonly isTimedHere: boolean;
  /** 0: never. */
  readonly expiresAtMs: number;
  /** The persistent session that published it and does not get it; 0 for none. */
  readonly notFor: number;
}

/** The losses that may be of a message with QoS 1 or 2. */
const LOSSES: readonly DropName[] = ['queueFull', 'retention', 'expired', 'tooLarge', 'receiverDenied', 'receiverRefused'];
/** Other shards may route by a clean session's new subscription only this much later. */
const ROUTING_MS = 100;

/** The subscriptions of the session itself that match the topic. */
export function matchingOf({ subscriptions }: Pick<SessionView, 'subscriptions'>, routing: string): SubscribeRequest[] {
  return subscriptions.filter(({ filter }) => !isShared(filter) && matchesFilter(filter, routing));
}

/** @returns null if the message is not for this session. */
export function judgeMessage(context: ShardContext, view: SessionView, message: LocatedMessage): Judgement | null {
  const { session } = view;
  const matching = matchingOf(view, message.routing);
  if (matching.length === 0 || (message.notFor > 0 && message.notFor === session.durable?.uid)) return null;
  const acknowledging = matching.filter(({ options }) => options.qos > 0);
  const sinceMs = Math.min(...(acknowledging.length > 0 ? acknowledging : matching).map((request) => request.sinceMs ?? 0));
  const ageMs = Math.floor(message.orderUs / 1000) - sinceMs;
  const open =
    session.durable === null || acknowledging.length === 0 ? null : judgeOpen(context, session, session.durable, acknowledging, message);
  if (open !== null) return open;
  if (ageMs < 0) return null;
  if (acknowledging.length === 0) return unknown('it has subscribed with QoS 0, so it acknowledges nothing');
  if (sinceMs === 0 || message.orderUs < -sinceMs * 1000)
    return unknown('it subscribed before the upgrade to 0.12, perhaps after the message');
  if (!message.isTimedHere) return unknown('a producer has set the time of the record, which may be older than the subscription');
  if (ageMs < (session.durable === null ? ROUTING_MS : 1)) return unknown('it subscribed at about the time of the message');
  return (
    (session.durable === null ? doubtOfClean(session, acknowledging) : null) ??
    doubtOfLosses(session, message) ?? { state: 'acknowledged', why: '' }
  );
}

/** @returns null if the session is past the message. */
function judgeOpen(
  context: ShardContext,
  session: Session,
  durable: DurableSession,
  subscriptions: readonly SubscribeRequest[],
  message: LocatedMessage,
): Judgement | null {
  const { group, sequence, topic, expiresAtMs } = message;
  const cursor = durable.cursors.views().find((view) => view.group === group);
  let isTaken = false;
  cursor?.forEach((taken, isSettled) => {
    isTaken ||= taken === sequence && !isSettled;
  });
  if (!isTaken) {
    // Without a cursor, the topic has come to this log group while the session slept.
    const isPast =
      cursor === undefined
        ? subscriptions.every(({ sinceMs = 0 }) => sinceMs * 1000 > message.orderUs)
        : sequence < cursor.next || cursor.has(sequence);
    if (isPast || !subscriptions.some(({ filter }) => durable.isSince(filter, group, sequence))) return null;
  }
  const flights = isTaken ? [...(session.outbound?.list(true) ?? []), ...(durable.restored?.flights ?? [])] : [];
  if (flights.some((flight) => flight.group === group && flight.sequence === sequence)) return { state: 'sent', why: '' };
  const rights = expectedRightsOf(context, session);
  if (!rights.mayReceive(topic)) return { state: 'withheld', why: rights.explain('receive', topic, 0, false) };
  if (expiresAtMs > 0 && expiresAtMs <= context.nowMs) return { state: 'dropped', why: 'the message has expired' };
  // A live cursor stays before a message that rules withheld at the time, until a later one arrives.
  const doubt = !isTaken && cursor?.isLive === true ? doubtOfLosses(session, message) : null;
  return doubt ?? { state: 'waiting', why: '' };
}

/** A clean session does not note which records it has in flight. */
function doubtOfClean({ outbound, queue, overflow }: Session, subscriptions: readonly SubscribeRequest[]): Judgement | null {
  const open = (outbound?.inFlight ?? 0) + (queue?.length ?? 0) + (overflow?.length ?? 0);
  if (open > 0) return unknown(`its session is not persistent, and the message may be among ${counted(open, 'unacknowledged one')}`);
  return subscriptions.every(({ options }) => options.noLocal)
    ? unknown('it has No Local, and may have published the message itself')
    : null;
}

function doubtOfLosses(session: Session, { orderUs, expiresAtMs }: LocatedMessage): Judgement | null {
  const loss = dropsOf(session).find(
    ({ name, lastAtMs }) => LOSSES.includes(name) && lastAtMs >= Math.floor(orderUs / 1000) && (name !== 'expired' || expiresAtMs > 0),
  );
  return loss === undefined ? null : unknown(`it has lost messages since, and this may be one of them: ${loss.sentence}`);
}

function unknown(why: string): Judgement {
  return { state: 'unknown', why };
}
