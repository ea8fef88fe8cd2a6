import { matchesGlob } from '../../base/glob.js';
import { sessionKey } from '../../base/tenant-names.js';
import { matchesTenant } from '../../base/tenant-patterns.js';
import type { Session } from '../topics/clients/session.js';
import type { ShardContext } from '../topics/context.js';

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

/** Visits the sessions of this shard that match, in several turns if there are many. One that ends and begins again meanwhile may be met twice. */
export async function forEachSession(
  context: ShardContext,
  { match, tenant }: SessionPatterns,
  visit: (session: Session) => void,
): Promise<void> {
  let looks = 0;
  let untilMs = context.clock.monotonicMs() + STEP_MS;
  for (const session of candidatesOf(context, match, tenant)) {
    looks += 1;
    if (looks % SESSIONS_STEP === 0 || (looks % CLOCK_STEP === 0 && context.clock.monotonicMs() > untilMs)) {
      await new Promise<void>((resolve) => context.later(resolve));
      untilMs = context.clock.monotonicMs() + STEP_MS;
    }
    if ((match === '' || matchesGlob(match, session.clientId)) && matchesTenant(tenant, session.tenant)) visit(session);
  }
}

function candidatesOf({ sessions }: ShardContext, match: string, tenant: string): Iterable<Session> {
  if (!ONE_NAME.test(match) || !ONE_NAME.test(tenant)) return sessions.values();
  const session = sessions.get(sessionKey(tenant, match));
  return session === undefined ? [] : [session];
}
