import { matchesFilter } from '../../base/filter-match.js';
import { routingName } from '../../base/tenant-names.js';
import type { GroupId } from '../../journal/ports.js';
import type { Receiver } from '../core/model.js';
import type { Session } from '../topics/clients/session.js';
import type { ShardContext } from '../topics/context.js';
import { type DeliveryReport, reportOf } from '../topics/observe/delivery-report.js';
import { FOLLOWED_RECEIVERS_MAX, FollowedMessage, type FollowedReceiver } from '../topics/observe/followed-message.js';
import { FOLLOWS_MAX, Follows } from '../topics/observe/follows.js';
import { subscriptionsOf } from './matching-sessions.js';
import { type OperatorMessage, type OperatorPublished, publishMessage } from './publish.js';

/*
  One message, followed. Main asks all shards to look out for it, then one to publish it, then all of them what became of it, until everybody has it or
  the time is over:

    follow-begin  -->  follow-publish  -->  follow-look  -->  ...  -->  follow-end
*/

/** Nobody asks for so long what became of a message: main gave it up. */
const FORGOTTEN_MS = 15_000;
/** No index leads from a topic to its sleeping subscribers, so a shard reads the rows of this many sessions. */
const SLEEPING_LOOKS_MAX = 5000;

export interface FollowAsk {
  readonly id: number;
  readonly tenant: string;
  readonly topic: string;
  readonly payload: Uint8Array;
}

export interface FollowBegun {
  /** False: enough others are followed. */
  readonly isFollowed: boolean;
  /** Receivers of this shard that are not looked at. */
  readonly more: number;
  /** The log group of the topic; null if it has none. */
  readonly logGroup: GroupId | null;
}

function beginFollow(context: ShardContext, { id, tenant, topic, payload }: FollowAsk): FollowBegun {
  const asleep = wakeSubscribers(context, routingName(tenant, topic));
  const route = context.broker.compileRoute(routingName(tenant, topic));
  const logGroup = route.log?.group ?? null;
  if ((context.observers.follows?.messages.length ?? 0) >= FOLLOWS_MAX) return { isFollowed: false, more: 0, logGroup };
  const followed = (receiver: Receiver<Session>, group: string): FollowedReceiver => {
    return { receiver, group, sentUs: 0, acknowledgedUs: 0, packetId: 0 };
  };
  const clients = route.receivers.flatMap((receiver) => context.latest.viewersBehind(receiver.subscriber) ?? receiver);
  const receivers = clients.slice(0, FOLLOWED_RECEIVERS_MAX).map((receiver) => followed(receiver, ''));
  let count = clients.length + asleep;
  for (const { key, members } of route.shared) {
    count += members.length;
    for (const member of members.slice(0, FOLLOWED_RECEIVERS_MAX - receivers.length)) receivers.push(followed(member, key));
  }
  context.observers.follows ??= new Follows(context.arrivals);
  context.observers.follows.messages.push(new FollowedMessage(id, context.nowMs, topic, payload, receivers));
  return { isFollowed: true, more: count - receivers.length, logGroup };
}

/** Wakes some of the sleeping sessions that subscribe to the topic, so that they are followed too. @returns the number of others found. */
function wakeSubscribers(context: ShardContext, routing: string): number {
  const { homes, holder, sessions } = context;
  const found: string[] = [];
  let looks = 0;
  for (const key of homes.sleeping.keys()) {
    looks += 1;
    if (looks > SLEEPING_LOOKS_MAX) break;
    if (subscriptionsOf(context, key).some(({ filter }) => matchesFilter(filter, routing))) found.push(key);
  }
  for (const key of found.splice(0, FOLLOWED_RECEIVERS_MAX))
    homes.whenAwake(key, () => {
      const session = sessions.get(key);
      if (session !== undefined) holder.offline.keepAwake(session);
    });
  return found.length;
}

export interface FollowPublished {
  readonly outcome: OperatorPublished;
  readonly place: { readonly stream: number; readonly partition: number; readonly offset: number } | null;
  /** By the arrival clock. */
  readonly fromUs: number;
  readonly storedMs: number | null;
}

/** On the shard that has the log of the topic, so that the place of the record is known. */
async function publishFollowed(context: ShardContext, message: OperatorMessage): Promise<FollowPublished> {
  const fromUs = context.arrivals.next();
  return await new Promise((resolve) => {
    publishMessage(context, message, (outcome, place) => {
      resolve({ outcome, place, fromUs, storedMs: place === null ? null : (context.arrivals.next() - fromUs) / 1000 });
    });
  });
}

/** What became of it here by now. */
function lookAtFollowed(
  context: ShardContext,
  { id, qos, isLast }: { readonly id: number; readonly qos: 0 | 1 | 2; readonly isLast: boolean },
): readonly DeliveryReport[] {
  const message = context.observers.follows?.messages.find((known) => known.id === id);
  if (message === undefined) return [];
  const reports = message.receivers.map((followed) => reportOf(context, message, followed, qos));
  if (isLast) forget(context, message);
  return reports;
}

/** Each tick while something is followed. */
export function forgetOld(context: ShardContext): void {
  for (const message of [...(context.observers.follows?.messages ?? [])])
    if (context.nowMs - message.fromMs > FORGOTTEN_MS) forget(context, message);
}

function forget(context: ShardContext, message: FollowedMessage): void {
  const messages = context.observers.follows?.messages ?? [];
  const at = messages.indexOf(message);
  if (at >= 0) messages.splice(at, 1);
  if (messages.length === 0) context.observers.follows = null;
}

export const FOLLOW_QUERIES = [
  { name: 'follow-begin', on: 'all', run: beginFollow },
  { name: 'follow-publish', on: 'all', run: publishFollowed },
  { name: 'follow-look', on: 'all', run: lookAtFollowed },
] as const;
