import { matchesFilter } from '../../base/filter-match.js';
import { matchesGlob } from '../../base/glob.js';
import { isRoutingName, plainFilter, routingFilter, sessionKey } from '../../base/tenant-names.js';
import type { ShardContext } from '../context.js';
import type { SubscriptionOptions } from '../model.js';
import { subscribeSession, unsubscribeSession } from '../sessions/subscribe.js';
import { checkFilter, parseShared } from '../topics/topic-syntax.js';
import { FirstKeys } from './first-keys.js';
import { forEachSession, type SessionPatterns } from './matching-sessions.js';

/* Subscriptions of the sessions of this shard, as operators see and change them. */

/** Of one page are looked at. */
const SESSIONS_MAX = 10_000;
/** Times the rows of a page: mostly that many are enough, and they are found much sooner. */
const SESSIONS_FIRST_FACTOR = 4;

export interface SubscriptionsAsk extends SessionPatterns {
  /** Key of the last session that was seen, and its filter: only what is behind it. */
  readonly afterKey: string;
  readonly afterFilter: string;
  readonly limit: number;
  readonly filter: string;
  readonly topic: string;
}

export interface SubscriptionFacts extends SubscriptionOptions {
  readonly key: string;
  readonly clientId: string;
  readonly tenant: string;
  readonly filter: string;
}

export interface SubscriptionPage {
  readonly subscriptions: readonly SubscriptionFacts[];
  /** All up to this session were looked at; null: all there are. */
  readonly seenKey: string | null;
}

/** By session and filter. A page may have fewer than the limit and not be the last: only so many sessions are looked at. */
export async function listSubscriptions(context: ShardContext, ask: SubscriptionsAsk): Promise<SubscriptionPage> {
  const page = await listAmong(context, ask, ask.limit * SESSIONS_FIRST_FACTOR);
  return page.seenKey === null || page.subscriptions.length === ask.limit ? page : await listAmong(context, ask, SESSIONS_MAX);
}

/** Those of the first so many sessions. */
async function listAmong(context: ShardContext, ask: SubscriptionsAsk, sessionsMax: number): Promise<SubscriptionPage> {
  const first = new FirstKeys(ask.afterFilter === '' ? ask.afterKey : '', Math.min(sessionsMax, SESSIONS_MAX));
  await forEachSession(context, ask, ({ key }) => {
    if (ask.afterFilter === '' || key >= ask.afterKey) first.offer(key);
  });
  const subscriptions: SubscriptionFacts[] = [];
  for (const key of new Set(first.keys)) {
    const session = context.sessions.get(key);
    if (session === undefined) continue;
    const behind = key === ask.afterKey ? ask.afterFilter : '';
    const found = context.broker
      .subscriptionsOf(session)
      .map(({ filter, options }) => ({ filter: plainFilter(filter), options }))
      .filter(({ filter }) => filter > behind && isWanted(filter, ask))
      .sort((left, right) => (left.filter < right.filter ? -1 : 1));
    for (const { filter, options } of found) {
      subscriptions.push({ key, clientId: session.clientId, tenant: session.tenant, filter, ...options });
    }
    if (subscriptions.length > ask.limit) return { subscriptions: subscriptions.slice(0, ask.limit), seenKey: key };
  }
  return { subscriptions, seenKey: first.isCut ? (first.keys.at(-1) ?? null) : null };
}

function isWanted(filter: string, ask: SubscriptionsAsk): boolean {
  if (ask.filter !== '' && !matchesGlob(ask.filter, filter)) return false;
  return ask.topic === '' || matchesFilter(parseShared(filter)?.filter ?? filter, ask.topic);
}

export type Subscribed = 'done' | 'no-session' | 'bad-filter' | 'too-many';

/** Subscribes a session of this shard, also while its client is away. What is retained is not sent: nobody asked for it. */
export function addSubscription(
  context: ShardContext,
  ask: SubscriptionOptions & { readonly tenant: string; readonly clientId: string; readonly filter: string },
): Subscribed | Promise<Subscribed> {
  const session = context.sessions.get(sessionKey(ask.tenant, ask.clientId));
  if (session === undefined) return 'no-session';
  const check = checkFilter(ask.filter, context.limits.topicLevelsMax);
  if ((check !== 'ok' && check !== 'shared') || isRoutingName(parseShared(ask.filter)?.filter ?? ask.filter)) return 'bad-filter';
  const { qos, noLocal, retainAsPublished, retainHandling, identifier } = ask;
  const request = {
    filter: routingFilter(ask.tenant, ask.filter),
    options: { qos, noLocal, retainAsPublished, retainHandling, identifier },
  };
  return new Promise((resolve) => {
    subscribeSession(context, session, [request], ([{ status }]) => resolve(status === 'granted' ? 'done' : 'too-many'));
  });
}

/** Null: there is no such session here. Else whether it had the filter. */
export function removeSubscription(
  context: ShardContext,
  ask: { readonly tenant: string; readonly clientId: string; readonly filter: string },
): boolean | null {
  const session = context.sessions.get(sessionKey(ask.tenant, ask.clientId));
  if (session === undefined) return null;
  const [existed] = unsubscribeSession(context, session, [routingFilter(ask.tenant, ask.filter)]);
  return existed;
}
