import { matchesGlob } from '../../base/glob.js';
import { sessionKey, splitSessionKey } from '../../base/tenant-names.js';
import { matchesTenant } from '../../base/tenant-patterns.js';
import type { SubscribeRequest } from '../core/model.js';
import type { Session } from '../topics/clients/session.js';
import type { ShardContext } from '../topics/context.js';
import { latestOf } from '../topics/latest/latest-of.js';
import { type SessionView, viewOfSleeping } from '../topics/sessions/from-rows.js';
import { sessionRowOf } from '../topics/sessions/rows.js';

/** Of one turn. */
const SESSIONS_STEP = 5000;
/** Costly visits end a turn after this time. The clock is read once for every `CLOCK_STEP` sessions. */
const STEP_MS = 4;
const CLOCK_STEP = 64;
const ONE_NAME = /^[^*?]+$/;

export interface SessionPatterns {
  /** Of client identifiers and of tenants, with * and ?; empty: anything. */
  readonly match: string;
  readonly tenant: string;
}

/**
 * Visits the sessions of this shard that match, in several turns if there are many. One that ends and begins again meanwhile may be met twice.
 * @param visitSleeping gets the keys of the sleeping sessions; null leaves them out.
 */
export async function forEachSession(
  context: ShardContext,
  { match, tenant }: SessionPatterns,
  visit: (session: Session) => void,
  visitSleeping: ((key: string) => void) | null,
): Promise<void> {
  let looks = 0;
  let untilMs = context.clock.monotonicMs() + STEP_MS;
  for (const candidate of candidatesOf(context, match, tenant)) {
    if (typeof candidate === 'string' && visitSleeping === null) return;
    looks += 1;
    if (looks % SESSIONS_STEP === 0 || (looks % CLOCK_STEP === 0 && context.clock.monotonicMs() > untilMs)) {
      await new Promise<void>((resolve) => context.later(resolve));
      untilMs = context.clock.monotonicMs() + STEP_MS;
    }
    const name = typeof candidate === 'string' ? splitSessionKey(candidate) : candidate;
    if ((match !== '' && !matchesGlob(match, name.clientId)) || !matchesTenant(tenant, name.tenant)) continue;
    if (typeof candidate === 'string') visitSleeping?.(candidate);
    else visit(candidate);
  }
}

/** Shows a session of this shard, whether it is in memory or sleeps. */
export function viewOf(context: ShardContext, key: string): SessionView | null {
  const session = context.sessions.get(key);
  return session === undefined ? viewOfSleeping(context, key) : { session, subscriptions: context.broker.subscriptionsOf(session) };
}

/** Lists the subscriptions of a session of this shard. For a sleeping one that is cheaper than `viewOf`. */
export function subscriptionsOf(context: ShardContext, key: string): readonly SubscribeRequest[] {
  const session = context.sessions.get(key);
  if (session !== undefined) return [...context.broker.subscriptionsOf(session), ...latestOf(context, session)];
  const stored = context.homes.sleeping.rowsOf(key);
  return (stored && sessionRowOf(stored.session)?.subscriptions) ?? [];
}

function* candidatesOf({ sessions, homes }: ShardContext, match: string, tenant: string): Iterable<Session | string> {
  if (!ONE_NAME.test(match) || !ONE_NAME.test(tenant)) {
    yield* sessions.values();
    yield* homes.sleeping.keys();
    return;
  }
  const key = sessionKey(tenant, match);
  const session = sessions.get(key);
  if (session !== undefined || homes.sleeping.sleepOf(key) !== null) yield session ?? key;
}
