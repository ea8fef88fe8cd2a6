import { ANONYMOUS, type Identity } from '../../../auth/ports.js';
import { rolesField } from '../../../base/client-roles.js';
import { plainFilter } from '../../../base/tenant-names.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import type { TopicId } from '../../../transport/ports.js';
import { behindTopicOf, topicOfFrame, topicOffsetOf } from '../../../wire/frame/frame.js';
import type { Connection } from '../clients/connection.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { topicToAsk } from '../delayed/delayed-topic.js';
import type { RunView } from '../messages/run-view.js';
import type { Delivery } from '../messages/stored-run.js';
import { filterToMatch } from '../names/topic-syntax.js';
import { dropFor } from '../observe/drop-for.js';
import { isShared } from '../shared/places.js';
import { AWAITS_PUBCOMP } from './outbound.js';
import { PublishMemory } from './publish-memory.js';
import type { Will } from './will.js';

/*
  What a client may do is decided by compiled rules (auth/ports.ts) and remembered where it is asked often:

    publish     a few topic rules are matched on the topic's bytes; other answers are remembered by topic number, QoS and RETAIN
    receive     only for guarded sessions, by their fan-out (routes/fan-outs.ts)
    subscribe   once, at SUBSCRIBE; what is only partly allowed is granted and makes the session guarded

  Rules that change make all of it stale at once: the version of the book is compared wherever something remembered is used.
*/

/** The connection of the session is this principal's from now on. */
export function takeIdentity(context: ShardContext, connection: Connection, session: Session, identity: Identity): void {
  session.takeIdentity(identity);
  connection.expiresAtMs = identity.expiresAtMs;
  context.access.authenticator.keep(connection.id, identity.loggedInAs ?? identity);
  context.plans.onSessionChanged(session);
}

/** Makes the rights of a session those of the rules as they are now. */
function refresh(context: ShardContext, session: Session): void {
  const { identity } = session;
  session.rightsVersion = context.access.rights.version;
  session.publishMemory?.clear();
  if (identity === null) return;
  const rights = context.access.rights.compile(identity);
  session.rights = rights;
  // A SUBSCRIBE that waits for an exclusive filter was checked under the earlier rules, and its filters are not known here.
  const isClaiming = (session.claimedFilters?.length ?? 0) > 0;
  session.isGuarded = !rights.isUnlimited && (isClaiming || isPartlyForbidden(context, session) || isReplayPartlyForbidden(session));
  if (session.isGuarded) dropForbiddenFromQueue(context, session);
}

function isPartlyForbidden(context: ShardContext, session: Session): boolean {
  const latest = session.hasLatest ? context.latest.subscriptionsOf(session) : [];
  return [...context.broker.subscriptionsOf(session), ...latest].some(
    ({ filter, options }) => session.rights.maySubscribe(filterToMatch(plainFilter(filter)), options.qos) !== 'yes',
  );
}

/** Replays are no subscriptions of the broker: only the session knows of them. */
function isReplayPartlyForbidden({ replays, rights }: Session): boolean {
  return replays?.all.some(({ reading, qos }) => rights.maySubscribe(reading.filter, qos) !== 'yes') ?? false;
}

/**
 * What waits for a client goes to it as far as it may have it now. The rest is done with, for a record of the log is settled by that; of a shared
 * subscription it is another member's.
 */
function dropForbiddenFromQueue(context: ShardContext, session: Session): void {
  session.queue?.drop(({ run, log }, offset, frame) => {
    if (session.slot < 0 || !isKeptFrom(context, session, { topic: topicOfFrame(run.bytes, offset) })) return false;
    if (log !== null && !isShared(log.group)) session.settle(log.group, log.sequences[frame]);
    else if (log !== null && session.shares?.refuse(log.group, log.sequences[frame]) === true) return true;
    dropFor(context, session, DROP.receiverDenied, 1);
    return true;
  });
}

export function rightsOf(context: ShardContext, session: Session): Session['rights'] {
  if (session.rightsVersion !== context.access.rights.version) refresh(context, session);
  return session.rights;
}

/**
 * The rights that the client has, or would have if it came back. A session that has slept knows only its user and roles, so neither its
 * address nor the rules of its token count then.
 */
export function expectedRightsOf(context: ShardContext, session: Session): Session['rights'] {
  if (session.identity !== null) return rightsOf(context, session);
  const { tenant, clientId, owner, isSuperuser, sourceRoles } = session;
  const login = { user: owner ?? ANONYMOUS, address: '', source: '', rules: null, expiresAtMs: 0 };
  return context.access.rights.compile({ tenant, clientId, isSuperuser, ...login, ...rolesField(sourceRoles) });
}

/** Whether the client may publish the run to its topic. */
export function mayPublish(context: ShardContext, session: Session, topic: TopicId, run: RunView): boolean {
  const rights = rightsOf(context, session);
  if (rights.isUnlimited) return true;
  const { bytes, offset } = run;
  if (rights.allowsAtOnce?.(bytes, topicOffsetOf(bytes, offset), behindTopicOf(bytes, offset), run.qos, run.retain === 1) === true)
    return true;
  const generation = context.transport.topicGenerations[topic];
  const way = run.qos * 2 + run.retain;
  session.publishMemory ??= new PublishMemory();
  const known = session.publishMemory.recall(topic, generation, way);
  if (known >= 0) return known === 1;
  const name = topicOfFrame(bytes, offset);
  const isAllowed = rights.mayPublish(name, run.qos, run.retain === 1);
  session.publishMemory.note(topic, generation, way, isAllowed);
  if (!isAllowed) noteDenied(context, session, 'publish', name); // Once for each topic that is remembered.
  return isAllowed;
}

/** Reports what a client may not do. */
export function noteDenied(context: ShardContext, { identity }: Session, what: 'publish' | 'subscribe' | 'will', topic: string): void {
  if (identity === null) return;
  const { tenant, clientId, user, address } = identity;
  context.access.accessEvents.refused({ what, why: topic, tenant, clientId, user, address });
}

/** Whether the will of a client that is gone may be published: by the rules as they are now. */
export function mayLeave(context: ShardContext, session: Session, { topic, qos, retain }: Will): boolean {
  return rightsOf(context, session).mayPublish(topicToAsk(topic), qos, retain);
}

/** Whether the rules keep messages of this topic from a client that is there: then a shared subscription has another member. */
export function isKeptFrom(context: ShardContext, session: Session, message: { readonly topic: string }): boolean {
  const rights = rightsOf(context, session);
  return session.isGuarded && !rights.mayReceive(message.topic);
}

/** Whether a message of this topic may go to the client. One that is away is asked when it is back. */
export function mayReceive(context: ShardContext, session: Session, topic: string): boolean {
  if (session.slot < 0) return true;
  const rights = rightsOf(context, session);
  if (!session.isGuarded || rights.mayReceive(topic)) return true;
  dropFor(context, session, DROP.receiverDenied, 1);
  return false;
}

/** Like `mayReceive`. The frame's topic is decoded only for a guarded session. */
export function mayReceiveFrame(context: ShardContext, session: Session, bytes: Uint8Array, offset: number): boolean {
  if (!isFrameDenied(context, session, bytes, offset)) return true;
  dropFor(context, session, DROP.receiverDenied, 1);
  return false;
}

/** The opposite of `mayReceiveFrame`, for a caller that counts the denied messages itself. */
export function isFrameDenied(context: ShardContext, session: Session, bytes: Uint8Array, offset: number): boolean {
  if (session.slot < 0) return false;
  const rights = rightsOf(context, session);
  return session.isGuarded && !rights.mayReceive(topicOfFrame(bytes, offset));
}

/** The client is back: what waited for it, and was in flight, goes to it as far as it may have it now. */
export function dropForbidden(context: ShardContext, session: Session): void {
  rightsOf(context, session);
  if (!session.isGuarded) return;
  const isForbidden = ({ run }: Delivery, offset: number): boolean => !mayReceive(context, session, topicOfFrame(run.bytes, offset));
  session.queue?.drop(isForbidden);
  const forbidden: number[] = [];
  session.outbound?.forEach((packetId, state, delivery, offset) => {
    if (delivery !== null && state !== AWAITS_PUBCOMP && isForbidden(delivery, offset)) forbidden.push(packetId, state);
  });
  for (let i = 0; i < forbidden.length; i += 2) session.outbound?.finish(forbidden[i], 1, forbidden[i + 1]);
}
