import { splitSessionKey } from '../../../base/tenant-names.js';
import type { GroupId } from '../../../journal/ports.js';
import { setAside, takeUp } from '../../core/set-aside.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { noteRecord } from '../cursors/turn.js';
import { countInTenant } from '../gate/connections.js';
import type { Restore } from '../homes/requests.js';
import { NOT_LOGGED } from '../ports.js';
import { restartRetained } from '../retained/retained-replay.js';
import { SentRetained } from '../retained/sent-retained.js';
import { DurableSession } from './durable-session.js';
import { restoreExclusive } from './exclusive.js';
import { publishWill } from './publish-will.js';
import { isKept, progressRowOf, type SessionRow, sessionRowOf, TRANSIENT } from './rows.js';
import { keepSession, scheduleExpiry, scheduleWill, setDeadline } from './session-end.js';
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
  const isDurable = row.uid !== TRANSIENT && context.tenants.facts.has(splitSessionKey(key).tenant);
  const isRestored = isDurable
    ? takeUp(context, 'session', key, () => restoreDurable(context, key, row, restore.progress))
    : takeUp(context, 'will', key, () => endStored(context, key, row));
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

function restoreDurable(context: ShardContext, key: string, row: SessionRow, stored: Uint8Array | null): void {
  const session = context.makeSession(key, row.protocol);
  const durable = new DurableSession(row.uid);
  session.durable = durable;
  session.claimedAtMs = row.claimedAtMs;
  session.version = row.version;
  takeOwner(session, row);
  session.expirySeconds = row.expirySeconds;
  keepSession(context, session);
  const progress = stored === null ? null : progressRowOf(stored);
  // Sequences of groups in memory began anew with this process: what is said of them is about other records.
  const lasts = (group: GroupId): boolean => !context.journal.isVolatile(group);
  durable.newestLeadMs = progress?.newestLeadMs ?? 0;
  const since = new Map(progress?.since.map(([filter, places]) => [filter, places.filter(([group]) => lasts(group))]));
  for (const [group, floor, settled, stretches = []] of progress?.cursors ?? []) {
    if (!lasts(group)) continue;
    const cursor = durable.cursorAt(group, floor);
    for (const sequence of settled) cursor.takeAhead(sequence, true);
    cursor.restoreStretches(stretches);
  }
  const flights = (progress?.flights ?? []).map((flight) => {
    const { packetId, state, group } = flight;
    return group === NOT_LOGGED || lasts(group) ? flight : { packetId, state, group: NOT_LOGGED, sequence: 0, message: null };
  });
  for (const { group, sequence, shared } of flights) {
    if (shared !== undefined) continue;
    const cursor = durable.cursors.get(group);
    if (cursor?.has(sequence) === false) cursor.takeAhead(sequence, false);
  }
  const nextPacketId = progress?.nextPacketId ?? 1;
  // Rows before format 15 omit QoS 2 messages that no log has, so the client may have packet ids even if there are no flights.
  durable.restored = flights.length === 0 && nextPacketId === 1 ? null : { flights, nextPacketId };
  const requests = row.subscriptions.map(({ filter, options }) => ({ filter, options: { ...options, retainHandling: 2 as const } }));
  restoreExclusive(context, session, requests);
  durable.coming = requests.filter(isKept).map(({ filter }) => [filter, since.get(filter) ?? []] as const);
  arrive(context, session, requests, () => {});
  const unfinished = new Set(row.unfinishedRetained);
  if (unfinished.size > 0 && progress?.sentRetained !== undefined) durable.sentRetained = new SentRetained(progress.sentRetained);
  restartRetained(
    context,
    session,
    requests.filter(({ filter }) => unfinished.has(filter)),
  );
  restoreDeadlines(context, session, row);
}

function takeOwner(session: Session, { owner = null, isSuperuser = false, roles }: SessionRow): void {
  session.owner = owner;
  session.isSuperuser = isSuperuser;
  session.sourceRoles = roles;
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
  noteRecord(context, session);
}
