import { matchesFilter } from '../../base/filter-match.js';
import { matchesGlob } from '../../base/glob.js';
import { isRoutingName, plainFilter, routingFilter, sessionKey, splitSessionKey } from '../../base/tenant-names.js';
import type { SubscribeRequest, SubscriptionOptions } from '../core/model.js';
import type { Session } from '../topics/clients/session.js';
import type { ShardContext } from '../topics/context.js';
import { checkFilter, isLatest, parseShared, withoutLatest } from '../topics/names/topic-syntax.js';
import { withSession } from '../topics/sessions/find-session.js';
import { subscribeSession, unsubscribeSession } from '../topics/sessions/subscribe.js';
import { FirstKeys } from './first-keys.js';
import { forEachSession, type SessionPatterns, subscriptionsOf } from './matching-sessions.js';

/* Subscriptions of the sessions of this shard, as operators see and change them. */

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

/** By session and filter. */
async function listSubscriptions(context: ShardContext, ask: SubscriptionsAsk): Promise<SubscriptionPage> {
  const first = new FirstKeys(ask.afterFilter === '' ? ask.afterKey : '', ask.limit);
  const visit = (key: string): void => {
    if (key >= ask.afterKey && first.wants(key) && wantedOf(context, key, ask).length > 0) first.offer(key);
  };
  await forEachSession(context, ask, ({ key }) => visit(key), visit);
  const subscriptions: SubscriptionFacts[] = [];
  for (const key of new Set(first.keys)) {
    const { tenant, clientId } = splitSessionKey(key);
    for (const { filter, options } of wantedOf(context, key, ask).sort((left, right) => (left.filter < right.filter ? -1 : 1)))
      subscriptions.push({ key, clientId, tenant, filter, ...options });
    if (subscriptions.length > ask.limit) return { subscriptions: subscriptions.slice(0, ask.limit), seenKey: key };
  }
  return { subscriptions, seenKey: first.isCut ? (first.keys.at(-1) ?? null) : null };
}

function wantedOf(context: ShardContext, key: string, ask: SubscriptionsAsk): SubscribeRequest[] {
  const behind = key === ask.afterKey ? ask.afterFilter : '';
  return subscriptionsOf(context, key)
    .map(({ filter, options }) => ({ filter: plainFilter(filter), options }))
    .filter(({ filter }) => filter > behind && isWanted(filter, ask));
}

function isWanted(filter: string, ask: SubscriptionsAsk): boolean {
  if (ask.filter !== '' && !matchesGlob(ask.filter, filter)) return false;
  return ask.topic === '' || matchesFilter(parseShared(filter)?.filter ?? withoutLatest(filter), ask.topic);
}

interface SubscriptionName {
  readonly tenant: string;
  readonly clientId: string;
  readonly filter: string;
}

export type Subscribed = 'done' | 'no-session' | 'bad-filter' | 'too-many';

/** Subscribes a session of this shard, also while its client is away. What is retained is not sent: nobody asked for it. */
function addSubscription(context: ShardContext, ask: SubscriptionOptions & SubscriptionName): Promise<Subscribed> {
  const key = sessionKey(ask.tenant, ask.clientId);
  return withSession(context, key, (session) => (session === undefined ? 'no-session' : subscribe(context, session, ask)));
}

function subscribe(context: ShardContext, session: Session, ask: SubscriptionOptions & SubscriptionName): Subscribed | Promise<Subscribed> {
  const check = checkFilter(ask.filter, context.limits.topicLevelsMax);
  if ((check !== 'ok' && check !== 'shared') || isLatest(ask.filter) || isRoutingName(parseShared(ask.filter)?.filter ?? ask.filter))
    return 'bad-filter';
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
function removeSubscription(context: ShardContext, { tenant, clientId, filter }: SubscriptionName): Promise<boolean | null> {
  return withSession(context, sessionKey(tenant, clientId), (session) => {
    if (session === undefined) return null;
    const routing = routingFilter(tenant, withoutLatest(filter));
    return isLatest(filter) ? context.latest.unsubscribe(session, routing) : unsubscribeSession(context, session, [routing])[0];
  });
}

export const SUBSCRIPTION_QUERIES = [
  { name: 'subscriptions', on: 'all', isRepeatable: true, run: listSubscriptions },
  { name: 'add-subscription', on: 'all', run: addSubscription },
  { name: 'remove-subscription', on: 'all', run: removeSubscription },
] as const;
