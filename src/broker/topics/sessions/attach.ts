import type { Identity, Origin } from '../../../auth/ports.js';
import { assert } from '../../../base/assert.js';
import { CAUSE, LANE_DOWN } from '../cause.js';
import type { Connection } from '../clients/connection.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { fetchFlights, hasUnavailableFlights } from '../cursors/flights.js';
import { noteProgress, whenSaved } from '../cursors/turn.js';
import { awaitRows } from '../flow/patience.js';
import { releaseWaiters } from '../flow/throttle.js';
import { REFUSED } from '../homes/ports.js';
import { endReplays } from '../replay/replay.js';
import { onSharedOffline, onSharedOnline } from '../shared/membership.js';
import { onOffline, onOnline, openDurable } from './life.js';
import type { ClaimOutcome } from './ports.js';
import { admitWill } from './publish-will.js';
import { dropForbidden, takeIdentity } from './rights.js';
import { endByTenant, endSession, keepSession, scheduleExpiry, scheduleWill } from './session-end.js';
import { keepOrphan } from './take-over.js';

/*
  A client comes and goes. In this order, each step called by its protocol:

    claimSession    no other connection has the session any more
    attachSession   it is this connection's
    whenReady       what an earlier process had in flight is here again, and its rows are durable; then the client hears that it is in
    bringOnline     what waited goes to it
    detachSession   the connection is over: the session waits for its client, or ends
*/

/**
 * Claims the session of a client for a connection, wherever it is. Not called back if the connection is gone by then. If `done`
 * attaches no session, the claim is given back.
 * @param discard an earlier session ends.
 * @param done with the state of a session that was on another shard; null: it is here, or there is none; REFUSED: it is another user's.
 */
export function claimSession(
  context: ShardContext,
  connection: TopicConnection,
  key: string,
  identity: Identity,
  discard: boolean,
  done: (outcome: ClaimOutcome) => void,
): void {
  connection.phase = 'claiming';
  const { tenant, clientId, user, address } = identity;
  const isWanted = (): boolean => connection.phase === 'claiming';
  const tenantNumber = context.tenants.numberToStore(tenant);
  context.holder.claim({ key, owner: user, tenantNumber, discard }, isWanted, (outcome) => {
    if (outcome === 'unavailable') {
      connection.end(CAUSE.unavailable, LANE_DOWN);
      return;
    }
    const isTenantGone = !context.tenants.owns(tenant, tenantNumber);
    if (isTenantGone) connection.end(CAUSE.administrative, 'the tenant was deleted');
    if (connection.phase === 'claiming') {
      if (outcome === REFUSED)
        context.accessEvents.refused({ what: 'session', why: 'it is that of another user', tenant, clientId, user, address });
      done(outcome);
    } else if (outcome !== null && outcome !== REFUSED) {
      const orphan = keepOrphan(context, key, outcome);
      if (isTenantGone) endByTenant(context, orphan);
    }
    if (outcome !== REFUSED) context.holder.release(key);
  });
}

/** @param expirySeconds that the session outlives the connection; 0: it ends with it. */
export function attachSession(
  context: ShardContext,
  connection: TopicConnection,
  session: Session,
  identity: Identity,
  expirySeconds: number,
): void {
  assert(session.connection === null, 'the earlier connection of the session was closed');
  keepSession(context, session);
  if (session.durable !== null) context.holder.offline.delete(session);
  session.claimedAtMs = Math.max(context.nowMs, session.claimedAtMs + 1);
  session.expirySeconds = expirySeconds;
  session.endsAtMs = 0;
  session.silentSinceMs = context.nowMs;
  session.pendingWill = null; // The client came back in time (MQTT-3.1.3-9).
  session.outbound?.resize(Math.min(context.limits.inflightMax, connection.receiveMaximum));
  session.connection = connection;
  connection.session = session;
  takeIdentity(context, connection, session, identity);
}

/**
 * `enter` when what an earlier process had in flight is here again, and the rows of the session are durable: its will outlives this process, and the ids
 * that go out once more are those that it has in the journal. On a full disk after a second all the same: that keeps nobody out who comes to read.
 * @param prepare what else has to be done before the client is in.
 */
export function whenReady(
  context: ShardContext,
  connection: TopicConnection,
  session: Session,
  prepare: (done: () => void) => void,
  enter: () => void,
): void {
  if (hasUnavailableFlights(context, session)) {
    connection.will = null; // The client was never accepted.
    connection.deniedWill = null;
    connection.end(CAUSE.unavailable, LANE_DOWN);
    return;
  }
  openDurable(context, session);
  noteProgress(context, session);
  const maybeEnter = (): void => {
    if (connection.phase === 'claiming' && connection.session === session) enter();
  };
  fetchFlights(context, session, () => {
    // Most clients wait for nothing, and enter within this call.
    let isInTime = (): boolean => true;
    let isWaiting = true;
    prepare(() => {
      const enterInTime = (): void => {
        isWaiting = false;
        if (isInTime()) maybeEnter();
      };
      noteProgress(context, session); // All this may have taken turns: there must be a commit to wait for.
      if ((session.durable === null && connection.will === null) || context.journal.state === 'full') {
        enterInTime();
        return;
      }
      const endWait = context.streamChanges.stalls.wait(enterInTime, () => !session.hasEnded);
      whenSaved(context, session, () => {
        connection.wasSavedAtEntry = true;
        endWait();
        enterInTime();
      });
    });
    if (isWaiting) isInTime = awaitRows(context, maybeEnter);
  });
}

/** The client has heard that it is in. @param resend sends again what was in flight; null: the session is new. */
export function bringOnline(context: ShardContext, session: Session, resend: (() => void) | null): void {
  session.updateReady();
  if (resend !== null || session.queue !== null) dropForbidden(context, session);
  resend?.();
  onSharedOnline(context, session);
  onOnline(context, session); // Before anything is pulled: the limits of its queue are looked at.
  session.drain();
}

/** Disconnects a client whose way of logging in is no longer allowed. */
export function endIfUnwelcome(context: ShardContext, connection: Connection, origin: Origin, identity: Identity): void {
  const why = origin.internal === undefined ? context.authenticator.whyUnwelcome(origin, identity) : null;
  if (why !== null) connection.end(CAUSE.notAuthorized, why);
}

/** Parts session and connection: the will is scheduled, the session waits for its client or ends. @param willIsDue false where the client took its will back. */
export function detachSession(context: ShardContext, connection: TopicConnection, willIsDue: boolean): void {
  const { session } = connection;
  if (session === null) return;
  context.rates.settle(connection.id);
  connection.session = null;
  context.authenticator.letGo(connection.id);
  context.commands.listForget(connection.id);
  session.connection = null;
  endReplays(context, session);
  session.slot = -1;
  session.overflow?.end();
  context.plans.onSessionChanged(session);
  session.isCongested = false;
  session.updateReady();
  releaseWaiters(context, session);
  const { will, deniedWill } = connection;
  if (willIsDue && will !== null) scheduleWill(context, session, will);
  else if (willIsDue && deniedWill !== null && admitWill(context, session, deniedWill)) scheduleWill(context, session, deniedWill);
  connection.will = null;
  connection.deniedWill = null;
  if (session.expirySeconds === 0) endSession(context, session);
  else {
    scheduleExpiry(context, session);
    onSharedOffline(context, session);
    onOffline(context, session);
  }
}
