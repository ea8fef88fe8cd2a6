import { ANONYMOUS } from '../../../auth/ports.js';
import { rolesField } from '../../../base/client-roles.js';
import type { GroupId } from '../../../journal/ports.js';
import type { SubscribeRequest } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { NOT_LOGGED } from '../ports.js';
import { SentRetained } from '../retained/sent-retained.js';
import { DurableSession } from './durable-session.js';
import { isKept, lastSeenOf, progressRowOf, type SessionRow, sessionRowOf, type WillLogin } from './rows.js';
import { restoreCounters } from './stored-counters.js';

/** Stands for the login in a row from before format 22. */
const UNKNOWN_LOGIN: WillLogin = { address: '', source: '', rules: null };

/**
 * Makes a new persistent session from its rows.
 * @param placedRevision null unless the session has slept.
 * @throws if the progress is damaged.
 */
export function sessionOfRows(
  context: ShardContext,
  key: string,
  row: SessionRow,
  stored: Uint8Array | null,
  placedRevision: number | null = null,
): Session {
  const session = context.makeSession(key, row.protocol);
  const durable = new DurableSession(row.uid);
  session.durable = durable;
  // A session that was online when its holder died has lost its client just now.
  if (Number.isFinite(row.endsAtMs)) durable.leftAtMs = row.endsAtMs === 0 ? context.nowMs : row.endsAtMs - row.expirySeconds * 1000;
  durable.lastSeenMs = lastSeenOf(row);
  durable.placedRevision = placedRevision ?? Number.POSITIVE_INFINITY;
  durable.queueLimits = row.queueLimits ?? null;
  session.claimedAtMs = row.claimedAtMs;
  session.version = row.version;
  takeOwner(session, row);
  session.expirySeconds = row.expirySeconds;
  const progress = stored === null ? null : progressRowOf(stored);
  // Log groups in memory restart their sequences with their leader, so stored positions in them may refer to other records.
  const lasts = (group: GroupId): boolean => !context.journal.isVolatile(group);
  durable.newestLeadMs = progress?.newestLeadMs ?? 0;
  const since = new Map(progress?.since.map(([filter, places]) => [filter, places.filter(([group]) => lasts(group))]));
  for (const [group, floor, settled, stretches = []] of progress?.cursors ?? []) {
    if (!lasts(group)) continue;
    durable.cursors.begin(group, floor, false);
    if (settled.length + stretches.length === 0) continue;
    const cursor = durable.cursors.at(group, floor);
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
  durable.hasStoredFlights = flights.length > 0;
  durable.hasCommittedWatches = false;
  // A session that has slept through no change of streams is exactly what its rows say.
  if (placedRevision !== null) {
    durable.isProgressDirty = false;
    durable.areFiltersDirty = false;
  }
  const nextPacketId = progress?.nextPacketId ?? 1;
  // Rows before format 15 omit QoS 2 messages that no log has, so the client may have packet ids even if there are no flights.
  durable.restored = flights.length === 0 && nextPacketId === 1 ? null : { flights, nextPacketId };
  durable.coming = row.subscriptions.filter(isKept).map(({ filter }) => [filter, since.get(filter) ?? []] as const);
  if (row.unfinishedRetained !== undefined && progress?.sentRetained !== undefined)
    durable.sentRetained = new SentRetained(progress.sentRetained);
  if (progress?.counters !== undefined) restoreCounters(session, progress.counters);
  return session;
}

/** Gives the subscriptions from before format 22 a time. See `HeldSubscription.sinceMs`. */
export function subscriptionsOfRow({ nowMs }: ShardContext, row: SessionRow): readonly SubscribeRequest[] {
  return row.subscriptions.map((request) => (request.sinceMs ? request : { ...request, sinceMs: -(lastSeenOf(row) || nowMs) }));
}

/** A session with a will also gets the identity of its client, by which the access rules judge the will when it is due. */
export function takeOwner(session: Session, row: SessionRow): void {
  const { owner = null, isOwnerStored, isSuperuser = false, roles, will, willLogin = UNKNOWN_LOGIN } = row;
  const { tenant, clientId } = session;
  if (will !== null)
    session.identity = { tenant, user: owner ?? ANONYMOUS, clientId, isSuperuser, expiresAtMs: 0, ...willLogin, ...rolesField(roles) };
  session.takeOwner({ owner, isOwnerStored: isOwnerStored === true, isSuperuser, sourceRoles: roles });
}

/** A session and its subscriptions. The routing tables do not have the subscriptions of a sleeping session. */
export interface SessionView {
  readonly session: Session;
  readonly subscriptions: readonly SubscribeRequest[];
}

/** Shows a sleeping session of this shard without waking it. Changes to the result are lost. @returns null if there is no such session. */
export function viewOfSleeping(context: ShardContext, key: string): SessionView | null {
  const stored = context.homes.sleeping.rowsOf(key);
  const row = stored === null ? null : sessionRowOf(stored.session);
  if (stored === null || row === null) return null;
  const session = sessionOfRows(context, key, row, stored.progress);
  const { durable } = session;
  session.expireAt(row.endsAtMs);
  for (const [filter, since] of durable?.coming ?? []) durable?.restoreFilter(filter, since);
  return { session, subscriptions: subscriptionsOfRow(context, row) };
}
