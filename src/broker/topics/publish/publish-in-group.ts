import { durableSiblingOf } from '../../../journal/placement.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import { qosOf, topicBytesOf } from '../../../wire/frame/frame.js';
import { mayAppend } from '../../core/outbox/may-append.js';
import type { OutboxKind } from '../../core/outbox/ports.js';
import type { ShardContext } from '../context.js';
import { admitInGroup } from '../intake/frame-checks.js';
import { retainedOf, retainFrom } from '../retained/retain.js';
import { isOfMovingTopic, routeOf } from '../routes/route.js';
import { appendTaken } from './log-publish.js';
import { spreadWhenCommitted, takeOwnFrame } from './spread.js';

/*
  Publishes that no client waits for and that nobody can repeat: wills, and delayed messages that are due. They are caused by an entry of
  one log group, and reach the group of their topic through its outbox.
*/

/** @param willOf the key of the session if it is a will. @param origin see messages/origin.ts. @param tenantNumber since format 22. */
export type GroupPublish = readonly [
  tenant: string,
  frame: Uint8Array,
  willOf: string | null,
  origin?: Uint8Array | null,
  tenantNumber?: number,
];

export const PUBLISH: OutboxKind<GroupPublish> = { name: 'publish' };

export function handlePublishes(context: ShardContext): void {
  context.outbox.handle(PUBLISH, (message, log) => {
    if (!context.broker.knowsLiveInterest) return 'soon'; // Subscribers on other shards would miss it.
    if (!mayAppend(context.journal, message[2] !== null)) return false;
    if (isOfMovingTopic(context, message[0], message[1])) return 'soon';
    publishInGroup(context, log, message, true);
    return true;
  });
}

/** Returns the group on the disk that takes the messages of a topic, or null if its tenant is gone. */
export function groupOfTopic(context: ShardContext, tenant: string, topicBytes: Uint8Array): GroupId | null {
  const topic = context.transport.internTopic(topicBytes);
  const log = topic < 0 ? null : routeOf(context, context.tenantOf(tenant), topicBytes).log;
  return log === null ? null : durableSiblingOf(log.group);
}

/**
 * Publishes a PUBLISH of MQTT 5 with the open entry of `log`, which must be able to take records. Nobody sees the message before that entry
 * is committed. If a change of streams is moving the topic or has moved it, the message is sent on.
 * @param isPaced the caller watches the time between messages. Otherwise one that needs a check goes through the outbox, which does.
 */
export function publishInGroup(context: ShardContext, log: GroupLog, message: GroupPublish, isPaced = false): void {
  const [name, frame, willOf] = message;
  if (!context.tenants.owns(name, message[4])) return; // The tenant was deleted, with all its sessions.
  const tenant = context.tenantOf(name);
  takeOwnFrame(context, tenant, frame);
  const { log: target, routing, isMoving, topic: plainTopic } = routeOf(context, tenant, topicBytesOf(frame, 0));
  if (target === null) return;
  const isLogged = qosOf(frame[0]) > 0 || target.takesQos0;
  const needsPacing = !isPaced && (target.intake?.binding ?? null) !== null;
  if (needsPacing || (isLogged && (isMoving || durableSiblingOf(target.group) !== log.id))) {
    context.outbox.send(log, durableSiblingOf(target.group), PUBLISH, message);
    return;
  }
  const origin = target.intake?.storesOrigin === true ? (message[3] ?? null) : null;
  if (target.intake !== undefined && !admitInGroup(context, log, target.intake, frame, origin)) return;
  if (context.run.retain === 1) {
    const change = { topic: routing, message: retainedOf(routing, context.run, context.nowMs), orderUs: context.arrivals.next() };
    retainFrom(context, log, change, () => {}, willOf !== null);
  }
  if (isLogged) appendTaken(context, tenant, target, origin);
  else {
    context.publishes.feed?.takeLogged(log, { tenant: name, topic: plainTopic }, { bytes: frame, offset: 0, count: 1, version: 5 });
    spreadWhenCommitted(context, log, name, [frame], 'unstored');
  }
}
