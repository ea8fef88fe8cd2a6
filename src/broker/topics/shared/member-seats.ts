import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { isHashStrategy } from './affinity.js';
import type { Share } from './shares.js';
import { tellOwners } from './tell-owners.js';

/*
  A hash strategy sends a message of QoS 0 to a seat: a front and an index among its members (routes/shared-group.ts). The owners of queues
  are told the seats, so that a key has the same member with every QoS.
*/

/** @returns -1 if the session is no member. The search begins at the end, where a new member is. */
export function seatOf({ broker }: ShardContext, session: Session, key: string): number {
  return broker.sharedGroupOf(key)?.members.findLastIndex(({ subscriber }) => subscriber === session) ?? -1;
}

/** Tells the owners if the member has moved. Seats are not followed while the strategy is no hash. */
export function checkSeat(context: ShardContext, session: Session, share: Share): void {
  const group = share.isDurable ? undefined : context.broker.sharedGroupOf(share.key);
  if (group === undefined || !isHashStrategy(group.policy.strategy)) return;
  if (group.members[share.seat]?.subscriber === session) return;
  share.seat = seatOf(context, session, share.key);
  tellOwners(context, { kind: 'shared-seat', member: share.member, seat: share.seat });
}

/** A member has left, and another may take its seat. That happens when its subscription ends, which may be later in this turn. */
export function refillSeat(context: ShardContext, { key, seat }: Share): void {
  context.later(() => {
    const session = context.broker.sharedGroupOf(key)?.members[seat]?.subscriber;
    const share = session?.shares?.find(key);
    if (session !== undefined && share !== undefined) checkSeat(context, session, share);
  });
}
