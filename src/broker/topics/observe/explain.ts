import type { BanVerdict } from '../../../auth/ports.js';
import { matchesFilter } from '../../../base/filter-match.js';
import { runTask } from '../../../base/task.js';
import { plainFilter, routingName, sessionKey } from '../../../base/tenant-names.js';
import type { SubscriptionOptions } from '../../core/model.js';
import { keepAliveMsOf, MS_PER_TICK } from '../clients/keep-alive.js';
import { EXPIRY_NEVER, type Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { type Excess, forecastExcess } from '../cursors/forecast.js';
import { countLeftovers } from '../cursors/leftovers.js';
import { latestOf } from '../latest/latest-of.js';
import { filterToMatch, parseShared, withoutLatest } from '../names/topic-syntax.js';
import { namesOf } from '../rewrite/rewrite-names.js';
import { targetFor } from '../rewrite/rewrite-rule.js';
import { withSession } from '../sessions/find-session.js';
import { expectedRightsOf } from '../sessions/rights.js';
import { type ExplainedPublisher, explainPublisher } from './explain-publisher.js';
import type { RecentEvent } from './recent-events.js';
import type { RefusedTopic } from './refused-topics.js';
import { type DropFacts, dropsOf } from './session-drops.js';
import type { RefusalFacts, SubscribeRefusal } from './session-refusals.js';
import type { TurnedAway } from './turned-away.js';

/* Why a client does or does not get messages of a topic, and whether it can publish there: what this shard knows of it. findings.ts makes sentences of it. */

/** Where no subscription matches, so many are named. */
const FILTERS_NAMED = 3;

export interface ExplainAsk {
  readonly tenant: string;
  readonly clientId: string;
  readonly topic: string;
}

export interface MatchingSubscription extends SubscriptionOptions {
  readonly filter: string;
  /** The group; empty: it is not shared. */
  readonly group: string;
}

/** A filter that matches the topic, and that the client did not get. */
export interface RefusedFilter extends RefusalFacts<SubscribeRefusal> {
  /** By the rules as they are now, and which of them decide, in words. */
  readonly isAllowedNow: boolean;
  readonly rule: string;
}

export interface ExplainedSession {
  readonly state: 'connected' | 'connecting' | 'away';
  /** When a connection had it last, or when it got the one it has: milliseconds since the epoch. */
  readonly claimedAtMs: number;
  readonly isDurable: boolean;
  /** Seconds that it outlives its connection; null: for ever. */
  readonly expirySeconds: number | null;
  /** Milliseconds since the epoch; null: it is connected, or never ends. */
  readonly endsAtMs: number | null;
  readonly subscriptions: number;
  /** Of the first few of them. */
  readonly filters: readonly string[];
  readonly matching: readonly MatchingSubscription[];
  readonly refused: readonly RefusedFilter[];
  /** Whether the rules let it have messages of the topic, and which one decides, in words. */
  readonly mayReceive: boolean;
  readonly rule: string;
  /** The rules were applied without the client's address and token, because the session has slept. */
  readonly isLoginUnknown?: boolean;
  readonly isCongested: boolean;
  /** Bytes on the way to its socket. */
  readonly outputBytes: number;
  /** Since anything came from the client, and how often it promised a sign of life; 0: it is not there, or promised none. */
  readonly idleMs: number;
  readonly keepAliveMs: number;
  readonly queued: number;
  readonly inFlight: number;
  /** Since when it has acknowledged nothing of what is in flight; null: nothing is. */
  readonly silentSinceMs: number | null;
  /** More may be in flight now. */
  readonly room: number;
  readonly acknowledged: number;
  /** Messages of the log that went by while nobody could keep them. */
  readonly gap: number;
  /** The part of `gap` that is not among the drops yet, because the client has not been back. */
  readonly uncounted?: number;
  readonly excess?: Excess | null;
  readonly drops: readonly DropFacts[];
  /** Where it is in the log of the topic; null: it has no place there. */
  readonly place: { readonly next: number; readonly taken: number; readonly isLive: boolean } | null;
}

export interface Explanation {
  /** Null: it is not here. */
  readonly session: ExplainedSession | null;
  /** Of the client of that session. */
  readonly publisher: ExplainedPublisher | null;
  /** That keeps the client out now, as far as this shard knows its user and address. */
  readonly ban: BanVerdict | null;
  readonly turnedAway: TurnedAway | null;
  /** The recent refusals of publishes to the topic, by any client of this shard. */
  readonly refused?: RefusedTopic | null;
  /** The newest last. */
  readonly events: readonly RecentEvent[];
  /** This shard has the retained message of the topic. */
  readonly isRetained: boolean;
  /** Where messages of the topic of QoS 1 and 2 go; null: into no log. */
  readonly log: { readonly stream: number; readonly partition: number; readonly group: number; readonly takesQos0: boolean } | null;
  /** Shared subscriptions that match, and how many members they have on this shard. */
  readonly shared: readonly { readonly filter: string; readonly members: number }[];
  /** What the topic becomes when it is published: by a client of any name, as far as that does not matter. Null: it stays as it is; empty: it is refused. The rest is about that topic. */
  readonly rewritten: string | null;
  readonly now: number;
}

function explain(context: ShardContext, { tenant, clientId, topic }: ExplainAsk): Explanation {
  const key = sessionKey(tenant, clientId);
  const session = context.sessions.get(key) ?? null;
  const rewritten = rewrittenOf(context, tenant, session, topic);
  const published = rewritten || topic; // Under this name it is looked for: nobody gets it under the other one.
  const routing = routingName(tenant, published);
  const route = context.broker.compileRoute(routing);
  const { log } = route;
  const turnedAway = context.observers.turnedAway.of(key);
  const { user, address } = session?.identity ?? turnedAway ?? { user: session?.owner ?? '', address: '' };
  return {
    session: session === null ? null : explained(context, session, published, log?.group ?? null),
    publisher: session === null ? null : explainPublisher(context, session, route),
    ban: context.gate.banOf({ tenant, clientId, user, address }),
    turnedAway,
    refused: context.observers.refusedTopics.of(routing, context.nowMs),
    events: context.observers.recentEvents.of(key),
    isRetained: context.broker.firstRetained(routing).messages.length > 0,
    log: log === null ? null : { stream: log.stream, partition: log.partition, group: log.group, takesQos0: log.takesQos0 },
    shared: route.shared.map(({ key: filter, members }) => ({ filter: plainFilter(filter), members: members.length })),
    rewritten,
    now: context.nowMs,
  };
}

/** A front must ask the topic's home before it can say that the topic has no subscriber. */
function explainInCluster(context: ShardContext, ask: ExplainAsk): Explanation | Promise<Explanation> {
  const explanation = explain(context, ask);
  const { publisher, rewritten } = explanation;
  if (!context.routes.isEnabled || publisher?.isUnheard !== true) return explanation;
  return new Promise((resolve) =>
    context.routes.findUnlisted(ask.tenant, rewritten || ask.topic, (isHeard) =>
      resolve({ ...explanation, publisher: { ...publisher, isUnheard: !isHeard } }),
    ),
  );
}

function explained(context: ShardContext, session: Session, topic: string, group: number | null): ExplainedSession {
  const subscriptions = [...context.broker.subscriptionsOf(session), ...latestOf(context, session)];
  const matching = subscriptions.flatMap(({ filter, options }): MatchingSubscription[] => {
    const plain = plainFilter(filter);
    return matchesFilter(filterToMatch(withoutLatest(plain)), topic)
      ? [{ ...options, filter: plain, group: parseShared(plain)?.group ?? '' }]
      : [];
  });
  const rights = expectedRightsOf(context, session);
  context.observers.settleWithheld();
  const { durable, outbound, expirySeconds, endsAtMs } = session;
  if (session.slot >= 0) context.observers.rates.settle(session.slot);
  const cursor = group === null ? undefined : durable?.cursors.get(group);
  const inFlight = outbound?.inFlight ?? 0;
  const { transport } = context;
  return {
    state: session.slot >= 0 ? 'connected' : session.connection === null ? 'away' : 'connecting',
    claimedAtMs: session.claimedAtMs,
    isDurable: durable !== null,
    expirySeconds: expirySeconds === EXPIRY_NEVER ? null : expirySeconds,
    endsAtMs: session.connection === null && Number.isFinite(endsAtMs) ? endsAtMs : null,
    subscriptions: subscriptions.length,
    filters: subscriptions.slice(0, FILTERS_NAMED).map(({ filter }) => plainFilter(filter)),
    matching,
    refused: refusedFilters(session, rights, topic),
    mayReceive: rights.mayReceive(topic),
    rule: rights.explain('receive', topic, 0, false),
    isLoginUnknown: session.identity === null,
    isCongested: session.isCongested,
    outputBytes: session.slot < 0 ? 0 : transport.outputBytesOf(session.slot),
    idleMs: session.slot < 0 ? 0 : (transport.now() - transport.activity[session.slot]) * MS_PER_TICK,
    keepAliveMs: keepAliveMsOf(session.connection?.silenceTicksMax ?? 0),
    queued: session.queue?.length ?? 0,
    inFlight,
    silentSinceMs: inFlight === 0 ? null : session.silentSinceMs,
    room: outbound?.windowLeft ?? context.limits.inflightMax,
    acknowledged: session.acknowledged,
    gap: durable?.gap ?? 0,
    drops: dropsOf(session),
    place: cursor === undefined ? null : { next: cursor.next, taken: cursor.length, isLive: cursor.isLive },
  };
}

function refusedFilters({ refusals }: Session, rights: Session['rights'], topic: string): RefusedFilter[] {
  const refused = refusals?.filters.list() ?? [];
  return refused
    .filter(({ name }) => matchesFilter(filterToMatch(withoutLatest(name)), topic))
    .map((facts) => {
      const filter = filterToMatch(withoutLatest(facts.name));
      return { ...facts, isAllowedNow: rights.maySubscribe(filter, 0) !== 'no', rule: rights.explain('subscribe', filter, 0, false) };
    });
}

function rewrittenOf(context: ShardContext, tenant: string, session: Session | null, topic: string): string | null {
  const rewritten = context.tenants.rewritesOf(tenant)?.ofPublish(topic);
  if (rewritten === undefined || rewritten.kind === 'unchanged') return null;
  if (rewritten.kind === 'refused') return '';
  const whole = rewritten.parts.map((part) => (typeof part === 'string' ? part : `\${${part.of}}`)).join('');
  return session === null ? whole : (targetFor(rewritten.parts, namesOf(session)) ?? whole);
}

/** A session counts what the logs have lost only when it reads on, so the logs are asked about one whose client is away. */
async function explainWithLosses(context: ShardContext, ask: ExplainAsk, session: Session | undefined): Promise<Explanation> {
  const durable = session?.connection === null ? session.durable : null;
  const losses = new Promise<number>((resolve) =>
    durable === null ? resolve(0) : countLeftovers(context, durable, ({ lost }) => resolve(lost)),
  );
  const forecast = new Promise<Excess | null>((resolve) =>
    session === undefined ? resolve(null) : runTask(context, forecastExcess(context, session), undefined, resolve),
  );
  const [explanation, uncounted, excess] = await Promise.all([explainInCluster(context, ask), losses, forecast]);
  if (explanation.session === null) return explanation;
  return { ...explanation, session: { ...explanation.session, gap: explanation.session.gap + uncounted, uncounted, excess } };
}

function wakeAndExplain(context: ShardContext, ask: ExplainAsk): Promise<Explanation> {
  const key = sessionKey(ask.tenant, ask.clientId);
  return new Promise((resolve) =>
    context.broker.retained.whenLoaded(() => resolve(withSession(context, key, (session) => explainWithLosses(context, ask, session)))),
  );
}

export const EXPLAIN_QUERIES = [{ name: 'explain', on: 'all', isRepeatable: true, run: wakeAndExplain }] as const;
