import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { isLongRow } from '../homes/long-rows.js';
import type { Change } from '../homes/requests.js';
import type { DurableSession } from './durable-session.js';
import type { Holding } from './holding.js';
import { rowTermsOf } from './late-departures.js';
import { encodeAmendment, encodeSession } from './rows.js';

/*
  A gateway's row lists thousands of subscriptions, and changes with each connection and each further subscription. So once its home has
  the whole row from this holding, the holder sends only an amendment: all that differs from that row. Each amendment replaces the one before
  it, so a change may be repeated like any other.
*/

const CHANGES_MIN = 32;

export type RowChange = Pick<Change, 'session' | 'filters' | 'amendment'>;

/** Each step pays for all changes so far, and a rewrite for all filters. About this many changes between rewrites keep the sum lowest. */
export function changesWorthRewriting(filterCount: number): number {
  return Math.max(CHANGES_MIN, Math.sqrt(filterCount));
}

/** Encodes the session's row for its next change. @param fallsAsleep the home then needs the whole row and all filters. */
export function takeRowChange(
  context: ShardContext,
  session: Session,
  durable: DurableSession,
  holding: Holding<Session>,
  fallsAsleep: boolean,
): RowChange {
  const { amendedFilters } = holding;
  const { areFiltersDirty } = durable;
  durable.areFiltersDirty = false;
  holding.connectedTerms = session.connection === null ? null : rowTermsOf(session);
  if (!fallsAsleep) context.holder.notePlace(session);
  if (
    !fallsAsleep &&
    amendedFilters !== null &&
    amendedFilters.size <= changesWorthRewriting(context.broker.subscriptionCountOf(session))
  ) {
    const row = encodeAmendment(context, session, durable, amendedFilters);
    const filters = areFiltersDirty ? Array.from(amendedFilters, (filter) => [filter, durable.filters.has(filter)] as const) : [];
    return { session: null, filters: null, amendment: { row, filters } };
  }
  const row = encodeSession(context, session, durable);
  holding.amendedFilters = isLongRow(row) && context.features.has('amended-sessions') ? new Set() : null;
  const filters = areFiltersDirty || fallsAsleep ? [...durable.filters.keys(), ...durable.coming.map(([filter]) => filter)] : null;
  return { session: row, filters };
}
