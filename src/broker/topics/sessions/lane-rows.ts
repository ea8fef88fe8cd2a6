import { pack, unpack } from 'msgpackr';
import type { GroupId, GroupLog, Journal, Sequence } from '../../../journal/ports.js';
import { homeOf } from '../../core/leadership/ports.js';
import { EXCLUSIVE_TABLE, type ExclusiveHolder, NO_FRONT } from './exclusive-filters.js';
import { type ProgressRow, type SessionRow, sessionRowOf, TRANSIENT } from './rows.js';

/*
  Up to format 8 each lane had a group without records, for the sessions of its shard. This is where their rows are in format 9:

    session, progress    the home of the session. Of several durable rows the one that was claimed last counts
    a second will        table `former-session` of the home, if another row has taken the place of a session that was only its will
    will-under-way       group 0
    claims on queues     table `shared-offer` of the message's group, as taken
    exclusive filters    table `exclusive` of the filter's home. They were in the memory of the shards
    unreadable rows      table `set-aside` of group 0, unless the start finds them in their usual place
    durable-filter       nowhere: the first start has the filters of all sessions watched
*/
export const FORMER_SESSION_TABLE = 'former-session';
export const WILL_TABLE = 'will-under-way';
const SESSION_TABLE = 'session';
const PROGRESS_TABLE = 'progress';
const CLAIMS_TABLE = 'shared-claims';
const OFFER_TABLE = 'shared-offer';
const SET_ASIDE_TABLE = 'set-aside';
const FIRST_GROUP: GroupId = 0;

/** The tables that the move fills. Groups with records had none of them before. */
export const MOVED_TABLES: readonly string[] = [
  SESSION_TABLE,
  PROGRESS_TABLE,
  FORMER_SESSION_TABLE,
  WILL_TABLE,
  OFFER_TABLE,
  EXCLUSIVE_TABLE,
  SET_ASIDE_TABLE,
];

export type MovedRow = readonly [group: GroupId, table: string, key: string, value: Uint8Array];
type Claim = readonly [queue: string, group: GroupId, sequence: Sequence];
type Placement = Pick<Journal, 'groupOf' | 'isVolatile'>;
type OnSetAside = (table: string, key: string) => void;

interface Candidate {
  readonly lane: number;
  /** Null if it cannot be read. */
  readonly row: SessionRow | null;
}

/** Lists the rows that groups with records get. Of two with the same key the later counts. @param lanes the lane groups, in order. */
export function* movedRows(journal: Placement, lanes: readonly GroupLog[], onSetAside: OnSetAside): Generator<MovedRow> {
  const setAside = (lane: number, table: string, key: string, value: Uint8Array): MovedRow => {
    onSetAside(table, key);
    return [FIRST_GROUP, SET_ASIDE_TABLE, `${lane}.${table}.${key}`, value];
  };
  const sessions = new Map<string, Candidate[]>();
  for (const [lane, log] of lanes.entries()) {
    for (const [key, value] of log.table(SESSION_TABLE).entries())
      sessions.set(key, [...(sessions.get(key) ?? []), { lane, row: sessionRowOf(value) }]);
    for (const [key, value] of log.table(WILL_TABLE).entries()) yield [FIRST_GROUP, WILL_TABLE, `${key}.${lane}`, value];
    // An unreadable row of progress goes to its home, where the start names it.
    for (const [, value] of log.table(PROGRESS_TABLE).entries()) yield* takenOffers(journal, () => claimsOfProgress(value)) ?? [];
    for (const [key, value] of log.table(CLAIMS_TABLE).entries())
      yield* takenOffers(journal, () => unpack(value) as Claim[]) ?? [setAside(lane, CLAIMS_TABLE, key, value)];
  }
  for (const [key, candidates] of sessions) {
    const home = homeOf(journal, key);
    const chosen = candidates.reduce((best, other) => (rankOf(other) > rankOf(best) ? other : best));
    for (const candidate of candidates) {
      const { lane, row } = candidate;
      for (const table of [SESSION_TABLE, PROGRESS_TABLE]) {
        const value = lanes[lane].table(table).get(key);
        if (value === undefined) continue;
        if (candidate === chosen) yield [home, table, key, value];
        else if (row === null) yield setAside(lane, table, key, value);
        else if (row.uid === TRANSIENT && table === SESSION_TABLE) yield [home, FORMER_SESSION_TABLE, `${lane}.${key}`, value];
      }
    }
    for (const request of chosen.row?.subscriptions ?? [])
      if (request?.options?.isExclusive === true && typeof request.filter === 'string')
        yield [homeOf(journal, request.filter), EXCLUSIVE_TABLE, request.filter, pack([key, NO_FRONT] satisfies ExclusiveHolder)];
  }
}

function rankOf({ row }: Candidate): number {
  if (row === null) return -2;
  return row.uid === TRANSIENT ? -1 : row.claimedAtMs;
}

function claimsOfProgress(value: Uint8Array): readonly Claim[] {
  const { claims = [], flights } = unpack(value) as Pick<ProgressRow, 'flights'> & { readonly claims?: readonly Claim[] };
  return [
    ...claims,
    ...flights.flatMap(({ shared, group, sequence }): Claim[] => (shared === undefined ? [] : [[shared, group, sequence]])),
  ];
}

/** An empty offer says that a session has taken the message. @returns null if the claims cannot be read. */
function takenOffers(journal: Placement, read: () => readonly Claim[]): MovedRow[] | null {
  try {
    const onDisk = read().filter(([, group]) => !journal.isVolatile(group));
    return onDisk.map(([queue, group, sequence]) => [group, OFFER_TABLE, `${sequence} ${queue}`, new Uint8Array(0)]);
  } catch {
    return null; // No msgpack, or of no form that any version wrote.
  }
}
