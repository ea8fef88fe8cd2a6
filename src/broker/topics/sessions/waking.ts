import { assert } from '../../../base/assert.js';
import { splitSessionKey } from '../../../base/tenant-names.js';
import { setAside, takeUp } from '../../core/set-aside.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { countInTenant } from '../gate/connections.js';
import type { PackedWoken, Restore } from '../homes/requests.js';
import { restartRetained } from '../retained/retained-replay.js';
import { type Arrival, asRestored, restoreSubscriptions } from './arrival.js';
import { sessionOfRows, subscriptionsOfRow, takeOwner } from './from-rows.js';
import { publishWill } from './publish-will.js';
import { type SessionRow, sessionRowOf, TRANSIENT } from './rows.js';
import { keepSession, onDeadline, scheduleExpiry, scheduleWill, setDeadline } from './session-end.js';

/*
  A session without a holder is only its rows. Its home wakes it in one of two ways:

    wakeForClient     its client connects, and the grant has the rows. connect.ts goes on from there
    restoreSession    a deadline, an operator or another user needs it, or its holder has died. It is offline on the home's own shard
*/

export function wakeForClient(context: ShardContext, key: string, woken: PackedWoken): Arrival {
  const [stored, progress, placedRevision, hasCommittedWatches = false] = woken;
  const row = sessionRowOf(stored);
  assert(row !== null, 'the home has read the row');
  const session = sessionOfRows(context, key, row, progress, placedRevision);
  if (session.durable !== null) session.durable.hasCommittedWatches = hasCommittedWatches;
  // The connection cancels these, unless it has gone.
  resumeDeadlines(session, row);
  return { session, subscriptions: subscriptionsOfRow(context, row), hasSlept: true };
}

/**
 * The home has no holder for a session: this front holds it from now on, offline, as its rows have it.
 * @returns false if the rows cannot be taken up.
 */
export function restoreSession(context: ShardContext, restore: Restore): boolean {
  const { key } = restore;
  const row = sessionRowOf(restore.session);
  if (row === null) {
    setAside(context, 'session', key, 'the stored session has an unknown format');
    return false;
  }
  context.holder.take(restore, true);
  // The tenant may have been deleted while the node was down.
  const isOver = restore.isOver === true || !context.tenants.owns(splitSessionKey(key).tenant, row.tenantNumber);
  const isRestored =
    isOver || row.uid === TRANSIENT
      ? takeUp(context, 'will', key, () => endStored(context, key, isOver ? { ...row, will: null } : row))
      : takeUp(context, 'session', key, () => restoreDurable(context, restore, row));
  if (isRestored) return true;
  context.holder.abandon(restore);
  forgetHalfRestored(context, key);
  return false;
}

/** Its rows stay, until its client opens a new session. */
function forgetHalfRestored(context: ShardContext, key: string): void {
  const session = context.sessions.get(key);
  if (session === undefined) return;
  if (!session.hasEnded) session.becomeOver();
  context.holder.offline.delete(session);
  context.sessions.delete(key);
  countInTenant(context, session.tenant, 'sessions', -1);
  context.broker.forget(session);
}

/** Deletes the rows. A session that was stored only for its will publishes it. */
function endStored(context: ShardContext, key: string, row: SessionRow): void {
  const session = context.makeSession(key, row.protocol);
  session.version = row.version;
  takeOwner(session, row);
  context.holder.bind(session);
  if (row.uid === TRANSIENT && row.will !== null) publishWill(context, session, row.will);
  session.becomeOver();
  context.holder.giveUp(session, 'ends');
}

function restoreDurable(context: ShardContext, { key, progress, placedRevision }: Restore, row: SessionRow): void {
  const session = sessionOfRows(context, key, row, progress, placedRevision);
  const { will } = row;
  const subscriptions = subscriptionsOfRow(context, row);
  const hasSlept = placedRevision !== undefined;
  keepSession(context, session);
  restoreSubscriptions(context, { session, subscriptions, hasSlept }, () => {});
  const unfinished = new Set(row.unfinishedRetained);
  restartRetained(context, session, subscriptions.filter(({ filter }) => unfinished.has(filter)).map(asRestored));
  if (row.endsAtMs === 0) {
    // It was online when its holder died, so its connection has ended now.
    if (session.durable !== null) session.durable.lastSeenMs = Math.max(row.claimedAtMs, context.homes.lastRunningMs(key));
    if (will !== null) takeUp(context, 'will', key, () => scheduleWill(context, session, will));
    scheduleExpiry(context, session);
  } else {
    resumeDeadlines(session, row);
    setDeadline(context, session);
  }
  context.holder.offline.add(session);
  // A client must not resume a session that has expired in its sleep.
  if (hasSlept) onDeadline(context, session);
}

function resumeDeadlines(session: Session, { endsAtMs, will, willAtMs }: SessionRow): void {
  session.expireAt(endsAtMs);
  if (will !== null && willAtMs > 0) session.delayWill(will, willAtMs);
}
