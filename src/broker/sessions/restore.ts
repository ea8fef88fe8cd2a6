import { splitSessionKey } from '../../base/tenant-names.js';
import type { GroupId, GroupLog } from '../../journal/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { noteRecord } from '../cursors/turn.js';
import { countInTenant } from '../flow/entry.js';
import type { ShardId } from '../model.js';
import type { RestoredSession } from '../ports.js';
import { restartRetained } from '../retained/retained-replay.js';
import { claimShared } from '../shared/claims.js';
import { joinShared } from '../shared/membership.js';
import { DurableSession } from './durable-session.js';
import { restoreExclusive } from './exclusive.js';
import { isKept, resumeFilters } from './life.js';
import { AWAITS_PUBREC } from './outbound.js';
import { publishWill } from './publish-will.js';
import { deleteRows, readProgress, readSession, readSessions, type SessionRow, TRANSIENT } from './rows.js';
import { keepSession, scheduleExpiry, scheduleWill, setDeadline } from './session-end.js';
import { setAside, takeUp } from './set-aside.js';

/** The start: sessions that the journal has are here again, off line. @returns what the session directory needs to know. `done` when their filters are known everywhere. */
export function restoreSessions(context: ShardContext, done: () => void): RestoredSession[] {
  const restored: RestoredSession[] = [];
  let open = 1;
  const settle = (): void => {
    open -= 1;
    if (open === 0) done();
  };
  for (const home of context.journal.sessionGroups)
    for (const [clientId, row] of readSessions(home)) {
      if (row === null) {
        setAside(context, 'session', clientId, 'the stored session has an unknown format');
        continue;
      }
      if (row.uid === TRANSIENT) {
        publishTransient(context, home, clientId, row);
        continue;
      }
      if (!context.tenants.facts.has(splitSessionKey(clientId).tenant)) {
        deleteRows(home, clientId); // Its tenant was deleted while the node was down.
        continue;
      }
      if (isOutdated(context, home, clientId, row)) {
        deleteRows(home, clientId);
        continue;
      }
      open += 1;
      if (takeUp(context, 'session', clientId, () => restoreSession(context, home, clientId, row, settle)))
        restored.push({ clientId, claimedAtMs: row.claimedAtMs });
      else {
        forgetHalfRestored(context, clientId);
        settle();
      }
    }
  settle();
  return restored;
}

/** It was on its way from one shard to another, and this one has the rows of both by now: of two that are equal the first counts. */
function isOutdated(context: ShardContext, home: GroupLog, clientId: string, { claimedAtMs }: SessionRow): boolean {
  const homes = context.journal.sessionGroups;
  return homes.some((other, at) => {
    const row = other === home ? null : readSession(other, clientId);
    if (row === null || row.uid === TRANSIENT) return false;
    return row.claimedAtMs > claimedAtMs || (row.claimedAtMs === claimedAtMs && at < homes.indexOf(home));
  });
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

/**
 * Sessions that went to a shard that died are here again as far as they are meant, as our rows have them: no client had heard of the other shard
 * before its rows were durable. If they were, its successor has a later state, and ours is dropped as outdated.
 */
export function takeBackSessions(context: ShardContext, isMeant: (clientId: string, claimant: ShardId) => boolean): RestoredSession[] {
  const restored: RestoredSession[] = [];
  for (const [uid, { clientId, claimant, home, filters }] of [...context.moving]) {
    if (!isMeant(clientId, claimant) || context.sessions.has(clientId)) continue;
    const row = readSession(home, clientId);
    if (row?.uid !== uid) continue;
    context.moving.delete(uid);
    // Its will was that of a connection whose client came back.
    const left = context.leftBehind.get(uid);
    context.leftBehind.delete(uid);
    restoreSession(context, home, clientId, { ...row, will: null }, () => {
      if (left !== undefined) context.broker.forget(left);
      for (const filter of filters) context.watches.remove(home, filter); // As of before the move: there is one more by now.
      const session = context.sessions.get(clientId);
      if (session?.durable?.uid === uid) claimShared(context, session, context.shards, false);
    });
    restored.push({ clientId, claimedAtMs: row.claimedAtMs });
  }
  return restored;
}

function publishTransient(context: ShardContext, home: GroupLog, clientId: string, row: SessionRow): void {
  takeUp(context, 'will', clientId, () => {
    const session = context.makeSession(clientId, row.protocol);
    session.version = row.version;
    takeOwner(session, row);
    if (row.will !== null) publishWill(context, session, row.will, home);
    session.hasEnded = true;
    deleteRows(home, clientId);
  });
}

function restoreSession(context: ShardContext, home: GroupLog, clientId: string, row: SessionRow, done: () => void): void {
  const session = context.makeSession(clientId, row.protocol);
  const durable = new DurableSession(row.uid, home);
  session.durable = durable;
  session.claimedAtMs = row.claimedAtMs;
  session.version = row.version;
  takeOwner(session, row);
  session.expirySeconds = row.expirySeconds;
  keepSession(context, session);
  const progress = readProgress(home, clientId);
  // Sequences of groups in memory began anew with this process: what is said of them is about other records.
  const lasts = (group: GroupId): boolean => !context.journal.isVolatile(group);
  const since = new Map(progress?.since.map(([filter, places]) => [filter, places.filter(([group]) => lasts(group))]));
  for (const [group, floor, settled, stretches = []] of progress?.cursors ?? []) {
    if (!lasts(group)) continue;
    const cursor = durable.cursorAt(group, context.ownerOfGroup(group), floor);
    for (const sequence of settled) cursor.takeAhead(sequence, true);
    cursor.restoreStretches(stretches);
  }
  const flights = progress?.flights.filter(({ group, state }) => lasts(group) || state !== AWAITS_PUBREC) ?? [];
  for (const { group, sequence, shared } of flights) {
    if (shared !== undefined) continue;
    const cursor = durable.cursors.get(group);
    if (cursor?.has(sequence) === false) cursor.takeAhead(sequence, false);
  }
  const nextPacketId = progress?.nextPacketId ?? 1;
  // Also without flights: the client may still have ids of QoS 2 messages that no log has.
  durable.restored = flights.length === 0 && nextPacketId === 1 ? null : { flights, nextPacketId };
  const requests = row.subscriptions.map(({ filter, options }) => ({ filter, options: { ...options, retainHandling: 2 as const } }));
  let open = 1;
  const settle = (): void => {
    open -= 1;
    if (open === 0) done();
  };
  open += 1;
  restoreExclusive(context, session, requests);
  const unfinished = new Set(row.unfinishedRetained);
  restartRetained(
    context,
    session,
    requests.filter(({ filter }) => unfinished.has(filter)),
  );
  context.broker.subscribe(session, requests, settle);
  const kept = requests.filter(isKept).map(({ filter }) => [filter, since.get(filter) ?? []] as const);
  open += 1;
  resumeFilters(context, session, durable, kept, settle);
  for (const claim of progress?.claims ?? []) session.openShares(context.doneLines).claim(claim);
  open += 1;
  joinShared(context, session, requests, settle);
  restoreDeadlines(context, session, row);
  settle();
}

function takeOwner(session: Session, { owner = null, isSuperuser = false }: SessionRow): void {
  session.owner = owner;
  session.isSuperuser = isSuperuser;
}

/** It was on line when the process ended: then its connection ended now. */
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
