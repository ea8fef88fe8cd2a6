import { splitSessionKey } from '../../../base/tenant-names.js';
import { setAside, takeUp } from '../../core/set-aside.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { noteRows } from '../cursors/turn.js';
import { countInTenant } from '../gate/connections.js';
import type { Restore } from '../homes/requests.js';
import { restartRetained } from '../retained/retained-replay.js';
import { restoreExclusive } from './exclusive.js';
import { sessionOfRows, takeOwner } from './from-rows.js';
import { publishWill } from './publish-will.js';
import { type SessionRow, sessionRowOf, TRANSIENT } from './rows.js';
import { keepSession, onDeadline, scheduleExpiry, scheduleWill, setDeadline } from './session-end.js';
import { arrive } from './session-state.js';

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
  session.hasEnded = true;
  session.chargeTo(null);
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
  session.hasEnded = true;
  context.holder.giveUp(session, 'ends');
}

function restoreDurable(context: ShardContext, { key, progress, placedRevision }: Restore, row: SessionRow): void {
  const session = sessionOfRows(context, key, row, progress);
  const hasSlept = placedRevision !== undefined;
  if (session.durable !== null) session.durable.placedRevision = placedRevision ?? Number.POSITIVE_INFINITY;
  keepSession(context, session);
  const requests = row.subscriptions.map(({ filter, options }) => ({ filter, options: { ...options, retainHandling: 2 as const } }));
  restoreExclusive(context, session, requests);
  arrive(context, session, requests, () => {});
  const unfinished = new Set(row.unfinishedRetained);
  restartRetained(
    context,
    session,
    requests.filter(({ filter }) => unfinished.has(filter)),
  );
  restoreDeadlines(context, session, row);
  context.holder.offline.add(session);
  // A client must not resume a session that has expired in its sleep.
  if (hasSlept) onDeadline(context, session);
  else noteRows(context, session);
}

/** If it was online when its holder died, its connection ended now. */
function restoreDeadlines(context: ShardContext, session: Session, row: SessionRow): void {
  if (row.endsAtMs === 0) {
    const { will } = row;
    if (will !== null) takeUp(context, 'will', session.key, () => scheduleWill(context, session, will));
    scheduleExpiry(context, session);
  } else {
    session.endsAtMs = row.endsAtMs;
    if (row.will !== null && row.willAtMs > 0) {
      session.pendingWill = row.will;
      session.pendingWillAtMs = row.willAtMs;
    }
    setDeadline(context, session);
  }
}
