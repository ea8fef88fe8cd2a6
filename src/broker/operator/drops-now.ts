import type { Session } from '../topics/clients/session.js';
import type { ShardContext } from '../topics/context.js';
import { dropCountOf } from '../topics/observe/session-drops.js';

/** Messages that a session did not get, with what the transport has passed it over with since somebody looked. */
export function dropsNow(context: ShardContext, session: Session): number {
  context.observers.settleWithheld();
  if (session.slot >= 0) context.observers.rates.settle(session.slot);
  return dropCountOf(session);
}
