import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { Delivery } from '../messages/stored-run.js';
import type { ShardId } from '../model.js';
import type { QueueMessage } from '../ports.js';
import type { DurableSession } from '../sessions/durable-session.js';
import type { GroupCursor } from './group-cursor.js';
import { mergeArrivals } from './merge.js';

/** More is pulled when fewer messages than this, and less than one pull brings, wait in the session's own queue. */
const QUEUE_LOW = 512;
/** What all groups bring together, about; and what each brings at least, so that few questions are asked however many groups there are. */
const PULL_MESSAGES = 1024;
const PULL_BYTES = 256 * 1024;
const GROUP_MESSAGES = 64;
const GROUP_BYTES = 16 * 1024;
/** What each group brings for a session that the backlog budget restricts. */
const RESTRICTED_MESSAGES = 16;
const RESTRICTED_BYTES = 2048;
/** While so many messages wait for a session, what is pushed to it is left to the log. */
const LIVE_QUEUE_MAX = 1024;
/** Of a group that has caught up before the others: what it is pushed meanwhile, and not more. */
const ARRIVALS_MAX = 256;

/** Asks the owners of logs for what the session has not got, where it is behind. Costs nothing where it is not. */
export function pull(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null || durable.isLive || session.slot < 0 || session.isCongested || durable.backlog !== null) return;
  const { queue } = session;
  if (session.isFullForNow || (queue !== null && (queue.length >= QUEUE_LOW || queue.bytes >= PULL_BYTES))) return;
  let groups = 0;
  for (const cursor of durable.cursors.values()) if (isHungry(cursor)) groups += 1;
  if (groups === 0) {
    mergeArrivals(context, session, durable); // It has no groups yet, or all have caught up.
    return;
  }
  // An owner may answer within the call, and others be asked then.
  for (const cursor of durable.cursors.values())
    if (isHungry(cursor) && !durable.pulls.has(cursor.owner)) pullFrom(context, session, durable, cursor.owner, groups);
}

/** Nothing can be merged before this one has answered. */
function isHungry({ isLive, arrivals }: GroupCursor): boolean {
  return !isLive && arrivals.length === 0;
}

function pullFrom(context: ShardContext, session: Session, durable: DurableSession, owner: ShardId, groups: number): void {
  const from: [number, number][] = [];
  for (const cursor of durable.cursors.values()) if (cursor.owner === owner && isHungry(cursor)) from.push([cursor.group, cursor.fetched]);
  const ticket = context.takeTicket();
  durable.pulls.set(owner, ticket);
  context.pulls.set(ticket, session);
  const question: QueueMessage = {
    kind: 'pull',
    ticket,
    session: durable.uid,
    filters: durable.positions(),
    from,
    messagesMax: session.isRestricted ? RESTRICTED_MESSAGES : Math.max(GROUP_MESSAGES, Math.ceil(PULL_MESSAGES / groups)),
    bytesMax: session.isRestricted ? RESTRICTED_BYTES : Math.max(GROUP_BYTES, Math.ceil(PULL_BYTES / groups)),
  };
  if (owner !== context.broker.shard) context.broker.sendQueueMessage(owner, question);
  else if (context.isPullingHere) context.later(() => pullHere(context, question));
  else pullHere(context, question);
}

/** This shard answers within the call. Pages that have nothing for the session would follow each other there, until the stack is full. */
function pullHere(context: ShardContext, question: QueueMessage): void {
  context.isPullingHere = true;
  context.broker.sendQueueMessage(context.broker.shard, question);
  context.isPullingHere = false;
}

/** The client went away, or the owner did: answers that are under way are not waited for. */
export function forgetPulls(context: ShardContext, durable: DurableSession): void {
  for (const ticket of durable.pulls.values()) context.pulls.delete(ticket);
  durable.pulls.clear();
  durable.backlog = null;
}

/** The logged run in `context.run` is not for this session, which published it itself: it is not pulled after a reconnect either. */
export function passesOver(context: ShardContext, session: Session, durable: DurableSession): void {
  const { logGroup, sequence, count } = context.run;
  const cursor = durable.cursors.get(logGroup);
  if (cursor === undefined || !durable.isLive) return;
  cursor.passTo(sequence + count);
  durable.isProgressDirty = true;
  context.lateProgress.add(session);
}

/** What becomes of a logged run that is pushed to a session: it has it already or pulls it later; it gets it now; it waits for what other logs have. */
export const PUSH = { left: 0, taken: 1, merged: 2 } as const;
export type Push = (typeof PUSH)[keyof typeof PUSH];

/** Of the run in `context.run`. What is `merged` is to be handed to `keepArrival`. */
export function takePush(context: ShardContext, session: Session, durable: DurableSession): Push {
  const { logGroup, sequence, count } = context.run;
  let cursor = durable.cursors.get(logGroup);
  if (cursor === undefined) {
    if (session.slot < 0) return PUSH.left;
    // Its subscription is under way. What comes meanwhile is noted, or it would come again from the log.
    cursor = durable.cursorAt(logGroup, context.ownerOfGroup(logGroup), sequence);
    cursor.isLive = true;
  }
  if (!cursor.isLive) return PUSH.left;
  if (!durable.isLive) {
    if (sequence < cursor.fetched) return PUSH.left;
    if (session.slot >= 0 && cursor.arrivals.length < ARRIVALS_MAX && !session.isFullForNow) return PUSH.merged;
    cursor.isLive = false;
    return PUSH.left;
  }
  if (session.slot < 0 || session.isFullForNow || (session.queue !== null && session.queue.length >= LIVE_QUEUE_MAX)) {
    durable.isLive = false;
    cursor.isLive = false;
    return PUSH.left;
  }
  if (sequence < cursor.next) return PUSH.left;
  for (let i = 0; i < count; i += 1) cursor.take(sequence + i);
  return PUSH.taken;
}

/** The run in `context.run`, as the session gets it, waits until nothing earlier can come from other logs. */
export function keepArrival(context: ShardContext, durable: DurableSession, delivery: Delivery): void {
  const { logGroup, sequence, count, orderUs } = context.run;
  const cursor = durable.cursors.get(logGroup);
  if (cursor === undefined) return;
  cursor.arrivals.push(delivery, Float64Array.of(orderUs));
  cursor.fetchedTo(sequence + count);
}
