import { askAll } from '../../../base/ask-all.js';
import type { GroupRequests } from '../../core/peers/ports.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { COUNT_WAITING } from './requests.js';

/** What the logs have, and what they have lost, beyond the position of a session. A lane that is down adds nothing. */
export interface Leftovers {
  readonly waiting: number;
  readonly lost: number;
}

/** Asks the leaders about a session that is not reading. The session may end as soon as this call returns. */
export function countLeftovers(
  { peers }: { readonly peers: GroupRequests },
  durable: DurableSession,
  done: (leftovers: Leftovers) => void,
): void {
  const filters = [...new Map([...durable.coming, ...durable.positions()])];
  const cursors = filters.length === 0 ? [] : durable.cursors.views();
  // These were delivered, or are in flight, although earlier ones were not.
  const taken = cursors.reduce((sum, cursor) => sum + cursor.countFrom(cursor.next), 0);
  const from = cursors.map(({ group, next }) => [group, next] as const);
  const counted = new Map(cursors.map(({ group, countedAhead }) => [group, countedAhead]));
  let waiting = 0;
  let lost = 0;
  const countAt = (places: typeof from, onCounted: () => void): void =>
    askAll(
      peers.byLeader(places, ([group]) => group),
      (ofLeader, settle) => {
        const { splits } = peers;
        peers.ask(
          COUNT_WAITING,
          ofLeader[0][0],
          { filters, from: ofLeader, isExact: true, skipsBytes: true },
          (groups) => {
            // The answer would lack the groups that have left the lane.
            if (peers.hasSplitSince(ofLeader[0][0], splits)) return countAt(ofLeader, settle);
            for (const [group, count, , , gone = 0] of groups ?? []) {
              // A loss is still among the entries of its index until its segment has gone.
              const known = counted.get(group) ?? 0;
              waiting += Math.max(0, count - Math.max(0, known - gone));
              lost += Math.max(0, gone - known);
            }
            settle();
          },
          () => true,
        );
      },
      onCounted,
    );
  countAt(from, () => done({ waiting: Math.max(0, waiting - taken), lost: Math.max(0, lost - Math.max(0, taken - waiting)) }));
}
