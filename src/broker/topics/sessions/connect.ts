import type { Identity, Origin } from '../../../auth/ports.js';
import { assert } from '../../../base/assert.js';
import { runTask, type Task, wait } from '../../../base/task.js';
import { CAUSE, LANE_DOWN } from '../cause.js';
import type { Protocol } from '../clients/protocol.js';
import type { Session, SessionTerms } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { countBacklog } from '../cursors/backlog.js';
import { fetchFlights, hasUnavailableFlights } from '../cursors/flights.js';
import { isRowStored, noteFlights, noteRecord, whenSaved } from '../cursors/turn.js';
import { mayOpenSession } from '../gate/connections.js';
import { REFUSED } from '../homes/ports.js';
import { onSharedOnline } from '../shared/membership.js';
import { type Arrival, restoreSubscriptions } from './arrival.js';
import { DurableSession } from './durable-session.js';
import { endIfUnwelcome } from './entry-checks.js';
import { hasConnectedRow } from './late-departures.js';
import type { ClaimOutcome } from './ports.js';
import { dropForbidden, takeIdentity } from './rights.js';
import { storeSessionRow } from './rows.js';
import { endByTenant, keepSession, scheduleExpiry, setDeadline } from './session-end.js';
import { decodeMoved, unpackGranted } from './session-state.js';
import { wakeForClient } from './waking.js';

const TWO_TO_21 = 2 ** 21;

/** A client that has logged in and wants its session, with the steps that its protocol adds. */
export interface Entrance {
  readonly protocol: Protocol;
  readonly key: string;
  readonly identity: Identity;
  readonly origin: Origin;
  /** An earlier session ends. */
  readonly discard: boolean;
  /** Ends the connection, because the session is another user's or the tenant has too many. */
  refuse(why: 'owner' | 'quota'): void;
  /** The connection is about to get this session. */
  attach(session: Session): SessionTerms;
  /** Work that precedes the admission. On a full disk the client does not wait for its end. */
  prepare(session: Session): Task;
  /** Tells the client that it is in. That may close the connection. */
  admit(session: Session, isPresent: boolean): void;
  /** Sends again what was in flight. */
  resend(session: Session): void;
  /** The client is online, or has gone during `prepare`. */
  finish(session: Session): void;
}

/**
 * Gives a client its session, wherever that is. The connection is `claiming` until the client is admitted, and may close at any step.
 * @param makeEntrance called for each attempt. Another one follows if the home takes its grant back (take-over.ts).
 */
export function connectSession(context: ShardContext, connection: TopicConnection, makeEntrance: () => Entrance): void {
  connection.phase = 'claiming';
  connection.claimAgain = () => connectSession(context, connection, makeEntrance);
  runTask(context, connect(context, connection, makeEntrance()));
}

function* connect(context: ShardContext, connection: TopicConnection, entrance: Entrance): Task {
  // 1. No other connection has the session any more, and this front holds it.
  const claimed = yield* claim(context, connection, entrance);
  if (claimed === null) return;
  const { session, arrival, isPresent } = claimed;

  // 2. It is this connection's, with all that it had before.
  attach(context, connection, session, entrance);
  if (arrival !== null) yield* wait((resume) => restoreSubscriptions(context, arrival, resume));
  if (connection.session !== session) return;
  if (hasUnavailableFlights(context, session)) {
    connection.will = null; // The client was never accepted.
    connection.deniedWill = null;
    connection.end(CAUSE.unavailable, LANE_DOWN);
    return;
  }
  openDurable(context, session);
  if (!isStoredAlready(context, session)) storeSessionRow(context, session);
  if (session.durable?.restored) yield* wait((resume) => fetchFlights(context, session, resume));
  if (connection.session !== session) return;

  // 3. Its rows are durable, so its will outlives this process, and the ids that go out again are those in the journal.
  yield* context.flow.patience.within(prepareAndSave(context, connection, session, entrance));

  // 4. The client hears that it is in, and gets what has waited.
  if (connection.session === session) bringOnline(context, connection, session, entrance, isPresent);
  entrance.finish(session);
}

interface Claimed {
  readonly session: Session;
  /** Null unless the session comes from another front or from its rows. */
  readonly arrival: Arrival | null;
  readonly isPresent: boolean;
}

/** @returns null if the connection has ended. */
function* claim(context: ShardContext, connection: TopicConnection, entrance: Entrance): Task<Claimed | null> {
  const { holder, tenants, sessions } = context;
  const { key, identity, discard } = entrance;
  const { tenant, clientId, user, address } = identity;
  const isWanted = (): boolean => connection.phase === 'claiming';
  const tenantNumber = tenants.numberToStore(tenant);
  const outcome = yield* wait<ClaimOutcome>((resume) => holder.claim({ key, owner: user, tenantNumber, discard }, isWanted, resume));
  if (outcome === 'unavailable') {
    connection.end(CAUSE.unavailable, LANE_DOWN);
    return null;
  }
  const isTenantGone = !tenants.owns(tenant, tenantNumber);
  if (isTenantGone) connection.end(CAUSE.administrative, 'the tenant was deleted');
  if (outcome === REFUSED) {
    if (!isWanted()) return null;
    context.access.accessEvents.refused({ what: 'session', why: 'it is that of another user', tenant, clientId, user, address });
    entrance.refuse('owner');
    return null;
  }
  if (outcome !== null) {
    const granted = unpackGranted(outcome);
    const arrival = 'protocol' in granted ? decodeMoved(context, key, granted) : wakeForClient(context, key, granted);
    keepSession(context, arrival.session);
    if (isWanted()) return { session: arrival.session, arrival, isPresent: true };
    keepOrphan(context, arrival);
    if (isTenantGone) endByTenant(context, arrival.session);
    return null;
  }
  const known = sessions.get(key);
  assert(known === undefined || !discard, 'a clean start ended the earlier session');
  if (isWanted() && known !== undefined) return { session: known, arrival: null, isPresent: true };
  if (isWanted() && mayOpenSession(context, context.tenantOf(tenant))) {
    const session = entrance.protocol.makeSession(key);
    keepSession(context, session);
    return { session, arrival: null, isPresent: false };
  }
  if (isWanted()) entrance.refuse('quota');
  holder.release(key);
  return null;
}

/** The connection went away while its session came here, so that waits for the next one. */
function keepOrphan(context: ShardContext, arrival: Arrival): void {
  const { session, hasSlept } = arrival;
  restoreSubscriptions(context, arrival, () => {});
  if (hasSlept) setDeadline(context, session);
  else scheduleExpiry(context, session);
  noteRecord(context, session);
  context.holder.offline.add(session);
}

function attach(context: ShardContext, connection: TopicConnection, session: Session, entrance: Entrance): void {
  if (session.durable !== null) context.holder.offline.delete(session);
  session.becomeConnecting(connection, entrance.attach(session), context.limits.inflightMax, context.nowMs);
  connection.session = session;
  takeIdentity(context, connection, session, entrance.identity);
}

/** A session that outlives its connection has rows in the journal. */
function openDurable(context: ShardContext, session: Session): void {
  if (session.durable === null && session.expirySeconds > 0) {
    const uid = context.random.nextU32() * TWO_TO_21 + (context.random.nextU32() % TWO_TO_21) + 1;
    session.durable = new DurableSession(uid);
    session.durable.mayHaveReceived = false;
    session.durable.followGaps(context.cursors.lastPushGap);
  }
}

/** Whether the rows need no change for this connection. In a cluster only a commit proves that the grant came from the current leader. */
function isStoredAlready(context: ShardContext, session: Session): boolean {
  return !noteFlights(session) && hasConnectedRow(session) && isRowStored(session) && !context.peers.isClustered;
}

function* prepareAndSave(context: ShardContext, connection: TopicConnection, session: Session, entrance: Entrance): Task {
  yield* entrance.prepare(session);
  if (isStoredAlready(context, session)) return;
  if (session.durable !== null && !session.hasEnded) context.holder.saves.noteChanged(session); // There must be a commit to wait for.
  if ((session.durable === null && connection.will === null) || context.journal.state === 'full') return;
  yield* wait((resume) => {
    const endWait = context.streamChanges.stalls.wait(resume, () => !session.hasEnded);
    whenSaved(context, session, () => {
      connection.wasSavedAtEntry = true;
      endWait();
      resume();
    });
  });
}

function bringOnline(context: ShardContext, connection: TopicConnection, session: Session, entrance: Entrance, isPresent: boolean): void {
  connection.phase = 'connected';
  connection.claimAgain = null;
  session.becomeOnline();
  context.plans.onSessionChanged(session);
  entrance.admit(session, isPresent);
  if (connection.session !== session) return;
  session.updateReady();
  if (isPresent || session.queue !== null) dropForbidden(context, session);
  if (isPresent) entrance.resend(session);
  onSharedOnline(context, session);
  if (session.durable !== null) countBacklog(context, session); // The limits of its queue apply before anything is pulled.
  session.drain();
  // The check of all connected clients may have run while this one claimed its session.
  if (connection.session === session) endIfUnwelcome(context, connection, entrance.origin, entrance.identity);
}
