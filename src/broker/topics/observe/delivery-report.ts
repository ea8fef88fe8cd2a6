import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { expectedRightsOf } from '../sessions/rights.js';
import type { FollowedMessage, FollowedReceiver } from './followed-message.js';
import { counted, secondsText } from './sentences.js';
import { dropsOf } from './session-drops.js';

export type DeliveryOutcome =
  | 'delivered'
  | 'acknowledged'
  /** It waits for the client. */
  | 'queued'
  /** The client is away, and nothing is kept for it. */
  | 'away'
  | 'dropped'
  /** The rules keep the topic from the client. */
  | 'refused';

/** What became of a followed message for one receiver. */
export interface DeliveryReport {
  readonly clientId: string;
  readonly tenant: string;
  readonly group: string;
  readonly outcome: DeliveryOutcome;
  /** In words; empty: there is nothing to say. */
  readonly why: string;
  /** By the arrival clock; 0: it was not. */
  readonly sentUs: number;
  readonly acknowledgedUs: number;
  /** It will not become another soon. */
  readonly isSettled: boolean;
}

type Fate = Pick<DeliveryReport, 'outcome' | 'why' | 'isSettled'>;

/** @param qos of the publish. */
export function reportOf(context: ShardContext, message: FollowedMessage, followed: FollowedReceiver, qos: 0 | 1 | 2): DeliveryReport {
  const { receiver, group, sentUs, acknowledgedUs } = followed;
  const { clientId, tenant } = receiver.subscriber;
  return { clientId, tenant, group, sentUs, acknowledgedUs, ...fateOf(context, message, followed, Math.min(qos, receiver.qos)) };
}

function fateOf(context: ShardContext, { fromMs, topic }: FollowedMessage, followed: FollowedReceiver, qos: number): Fate {
  const { receiver, sentUs, acknowledgedUs, packetId } = followed;
  const session = receiver.subscriber;
  if (acknowledgedUs > 0) return { outcome: 'acknowledged', why: '', isSettled: true };
  if (sentUs > 0 && packetId === 0) return { outcome: 'delivered', why: '', isSettled: true };
  if (sentUs > 0)
    return { outcome: 'delivered', why: `it has not acknowledged it${silenceOf(session, context.nowMs)}`, isSettled: session.slot < 0 };
  // A session that has left this front sleeps, or goes on elsewhere.
  if (session.state === 'ended') return { outcome: 'dropped', why: 'its session ended before the delivery', isSettled: true };
  const rights = expectedRightsOf(context, session);
  if (!rights.mayReceive(topic)) return { outcome: 'refused', why: rights.explain('receive', topic, 0, false), isSettled: true };
  const dropped = dropsOf(session).find(({ name, lastAtMs }) => name !== 'receiverDenied' && lastAtMs >= fromMs);
  if (dropped !== undefined) return { outcome: 'dropped', why: dropped.sentence, isSettled: true };
  if (session.slot < 0)
    return qos === 0
      ? { outcome: 'away', why: 'it is offline, and QoS 0 messages are not queued', isSettled: true }
      : { outcome: 'queued', why: 'it is offline, and receives the message when it reconnects', isSettled: true };
  return { outcome: 'queued', why: waitOf(session, context.nowMs), isSettled: false };
}

function waitOf(session: Session, nowMs: number): string {
  const { isCongested, outbound, queue, durable } = session;
  if (isCongested) return 'it reads more slowly than messages arrive';
  if (outbound !== null && outbound.windowLeft === 0)
    return `${counted(outbound.inFlight, 'message')} before this one are unacknowledged${silenceOf(session, nowMs)}`;
  if (queue !== null && !queue.isEmpty) return `${counted(queue.length, 'message')} are queued for it`;
  return durable !== null && !durable.isLive ? 'it is still catching up with earlier messages' : 'the message is about to be sent';
}

function silenceOf({ outbound, silentSinceMs }: Session, nowMs: number): string {
  return outbound === null || outbound.inFlight === 0
    ? ''
    : `; the client has acknowledged nothing for ${secondsText(nowMs - silentSinceMs)}`;
}
