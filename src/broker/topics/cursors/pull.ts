import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { Delivery } from '../messages/stored-run.js';
import type { DurableSession } from '../sessions/durable-session.js';
import type { GroupCursor } from './group-cursor.js';
import { onPulledReferences } from './large-records.js';
import { mergeArrivals } from './merge.js';
import { onPulled } from './on-pulled.js';
import { PULL, type PullRequest } from './requests.js';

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

/** Asks the log groups for what the session has not got, where it is behind. Costs nothing where it is not. */
export function pull(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null || durable.isLive || session.slot < 0 || session.isCongested || durable.backlog !== null) return;
  const { queue } = session;
  if (session.isFullForNow || (queue !== null && (queue.length >= QUEUE_LOW || queue.bytes >= PULL_BYTES))) return;
  let groups = 0;
  let isAllAsked = true;
  for (const cursor of durable.cursors.active()) {
    if (!isHungry(cursor)) continue;
    groups += 1;
    isAllAsked &&= durable.pulls.has(cursor.group);
  }
  if (groups === 0) mergeArrivals(context, session, durable); // It has no groups yet, or all have caught up.
  if (isAllAsked) return;
  // A leader may answer within the call, and others be asked then. Each has one request of the session at a time.
  for (const cursors of context.peers.byLeader(durable.cursors.active(), ({ group }) => group))
    if (!cursors.some(({ group }) => durable.pulls.has(group))) pullFrom(context, session, durable, cursors.filter(isHungry), groups);
}

/** Nothing can be merged before this one has answered. */
function isHungry({ isLive, arrivals }: GroupCursor): boolean {
  return !isLive && arrivals.length === 0;
}

/** @param groups how many share the limits of one pull. */
function pullFrom(context: ShardContext, session: Session, durable: DurableSession, cursors: readonly GroupCursor[], groups: number): void {
  if (cursors.length === 0) return;
  const request: PullRequest = {
    session: durable.uid,
    filters: durable.positions(),
    from: cursors.map(({ group, fetched }) => [group, fetched]),
    messagesMax: session.isRestricted ? RESTRICTED_MESSAGES : Math.max(GROUP_MESSAGES, Math.ceil(PULL_MESSAGES / groups)),
    bytesMax: session.isRestricted ? RESTRICTED_BYTES : Math.max(GROUP_BYTES, Math.ceil(PULL_BYTES / groups)),
    takesReferences: true,
    lossesFrom: cursors.filter(({ lossesFrom, fetched }) => lossesFrom !== fetched).map(({ group, lossesFrom }) => [group, lossesFrom]),
  };
  const asked = cursors.map(({ group }) => group);
  const { openedCount } = durable;
  context.cursors.pulls.ask(durable, PULL, asked, request, (pulled) => {
    if (pulled === null && context.peers.isDown(asked[0])) {
      goOnWithout(context, session, durable, cursors);
      return;
    }
    // An answer for fewer filters would move the cursors past the messages of a new subscription.
    if (pulled === null || durable.openedCount !== openedCount) pull(context, session);
    else if (pulled.large !== undefined) onPulledReferences(context, session, durable, pulled);
    else onPulled(context, session, pulled);
  });
}

/** The lane of these cursors is down. They keep their positions, and count as caught up until it is back (pull-after-gaps.ts). */
function goOnWithout(context: ShardContext, session: Session, durable: DurableSession, cursors: readonly GroupCursor[]): void {
  for (const cursor of cursors) cursor.isLive = true;
  mergeArrivals(context, session, durable);
  session.updateReady();
  session.drain();
}

/** The client went away: answers that are under way are not waited for. */
export function forgetPulls(context: ShardContext, durable: DurableSession): void {
  context.cursors.pulls.forget(durable);
  durable.useBacklog(null);
}

/** The logged run in `context.run` is not for this session, which published it itself: it is not pulled after a reconnect either. */
export function passesOver(context: ShardContext, session: Session, durable: DurableSession): void {
  const { logGroup, sequence, count, overtaken } = context.run;
  const cursor = durable.cursors.get(logGroup);
  if (cursor === undefined || !durable.isLive) return;
  cursor.passTo(Math.min(sequence + count, overtaken));
  durable.noteProgress();
  context.cursors.lateProgress.add(session);
}

/** What becomes of a logged run that is pushed to a session: it has it already or pulls it later; it gets it now; it waits for what other logs have. */
export const PUSH = { left: 0, taken: 1, merged: 2 } as const;
export type Push = (typeof PUSH)[keyof typeof PUSH];

/** Of the run in `context.run`. What is `merged` is to be handed to `keepArrival`. */
export function takePush(context: ShardContext, session: Session, durable: DurableSession): Push {
  const { logGroup, sequence, count, overtaken } = context.run;
  let cursor = durable.cursors.get(logGroup);
  if (cursor === undefined) {
    if (session.slot < 0) {
      durable.becomeBehind();
      return PUSH.left;
    }
    // Its subscription is under way. What comes meanwhile is noted, or it would come again from the log.
    cursor = durable.cursors.at(logGroup, Math.min(sequence, overtaken));
    cursor.isLive = true;
  }
  if (!cursor.isLive) return PUSH.left;
  if (!durable.isLive) {
    if (sequence < cursor.fetched) return PUSH.left;
    const hasRoom = session.slot >= 0 && cursor.arrivals.length < ARRIVALS_MAX && !session.isFullForNow;
    if (hasRoom && overtaken > sequence) return PUSH.merged;
    cursor.isLive = false;
    return PUSH.left;
  }
  if (session.slot < 0 || session.isFullForNow || (session.queue !== null && session.queue.length >= LIVE_QUEUE_MAX)) {
    durable.becomeBehind();
    cursor.isLive = false;
    return PUSH.left;
  }
  if (sequence < cursor.next) return PUSH.left;
  cursor.takePushed(sequence, count, overtaken);
  return PUSH.taken;
}

/** The run in `context.run`, as the session gets it, waits until nothing earlier can come from other logs. */
export function keepArrival(context: ShardContext, durable: DurableSession, delivery: Delivery): void {
  const { logGroup, sequence, count, orderUs } = context.run;
  const cursor = durable.cursors.get(logGroup);
  if (cursor === undefined) return;
  cursor.openArrivals().push(delivery, Float64Array.of(orderUs));
  cursor.fetchedTo(sequence + count);
}
