import { askAll } from '../../../base/ask-all.js';
import type { ShardContext } from '../context.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { COUNT_WAITING } from './requests.js';

/** What the logs have, and what they have lost, beyond the position of a session. A lane that is down adds nothing. */
export interface Leftovers {
  readonly waiting: number;
  readonly lost: number;
}

/** Asks the leaders about a session that is not reading. The session may end as soon as this call returns. */
export function countLeftovers({ peers }: ShardContext, durable: DurableSession, done: (leftovers: Leftovers) => void): void {
  const filters = [...new Map([...durable.coming, ...durable.positions()])];
  const cursors = filters.length === 0 ? [] : [...durable.cursors.values()];
  // These were delivered, or are in flight, although earlier ones were not.
  const taken = cursors.reduce((sum, cursor) => sum + cursor.countFrom(cursor.next), 0);
  const from = cursors.map(({ group, next }) => [group, next] as const);
  let waiting = 0;
  let lost = -cursors.reduce((sum, { countedAhead }) => sum + countedAhead, 0);
  askAll(
    peers.byLeader(from, ([group]) => group),
    (ofLeader, settle) =>
      peers.ask(
        COUNT_WAITING,
        ofLeader[0][0],
        { filters, from: ofLeader, isExact: true, skipsBytes: true },
        (groups) => {
          for (const [, count, , , gone = 0] of groups ?? []) {
            waiting += count;
            lost += gone;
          }
          settle();
        },
        () => true,
      ),
    () => done({ waiting: Math.max(0, waiting - taken), lost: Math.max(0, lost - Math.max(0, taken - waiting)) }),
  );
}
