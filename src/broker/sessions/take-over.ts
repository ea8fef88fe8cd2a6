import { ANONYMOUS } from '../../auth/ports.js';
import { splitSessionKey } from '../../base/tenant-names.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import { CAUSE } from '../cause.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { ShardId } from '../model.js';
import { TAKEN_OVER } from '../observe/turned-away.js';
import type { ClaimVerdict } from '../ports.js';
import { whenKept } from '../shared/membership.js';
import { leaveDurable, onSessionMoved } from './life.js';
import { awaitWill } from './publish-will.js';
import { endSession, keepSession, scheduleExpiry } from './session-end.js';
import { decodeSessionState, encodeSessionState, restoreSubscriptions } from './session-state.js';

/**
 * Another connection claims a session of this shard (MQTT-3.1.4-3): its connection here hears 0x8E and goes. A session that outlives its
 * connection moves to the claimant, or stays where it is if the claimant is on this shard. The claimant waits until the will of the
 * earlier connection is in its log.
 */
export function onSurrender(
  context: ShardContext,
  clientId: string,
  discard: boolean,
  claimant: ShardId,
  answer: (state: Uint8Array | null) => void,
): void {
  const session = context.sessions.get(clientId);
  if (session === undefined) {
    awaitWill(context, clientId, () => answer(null));
    return;
  }
  session.isLeaving = true;
  if (session.connection !== null) {
    context.counts[COUNT.sessionsTakenOver] += 1;
    session.connection.end(CAUSE.takenOver, TAKEN_OVER);
  }
  if (session.hasEnded || discard) {
    endSession(context, session);
    awaitWill(context, clientId, () => answer(null));
  } else awaitWill(context, clientId, () => passOn(context, session, claimant, answer));
}

function passOn(context: ShardContext, session: Session, claimant: ShardId, answer: (state: Uint8Array | null) => void): void {
  if (session.hasEnded) {
    answer(null); // It expired while the claim waited for its will.
    return;
  }
  if (claimant === context.broker.shard) {
    session.isLeaving = false;
    // Without its filters it would take what waits for messages that are not its own.
    if (session.whenArrived === null) answer(null);
    else session.whenArrived.push(() => answer(null));
    return;
  }
  whenKept(context, session, () => answer(session.hasEnded ? null : giveAway(context, session, claimant)));
}

/** @returns all that the session is, for the shard where it goes on. */
function giveAway(context: ShardContext, session: Session, claimant: ShardId): Uint8Array {
  session.isMoving = true;
  const state = encodeSessionState(context, session);
  if (session.durable !== null) onSessionMoved(context, session.durable.uid); // It may have gone once before, and come back.
  leaveDurable(context, session, claimant);
  session.pendingWill = null; // The client is back: its will is not due.
  endSession(context, session);
  return state;
}

/** Its new connection went away while the session moved: it waits here for the next one. */
export function keepOrphan(context: ShardContext, clientId: string, state: Uint8Array): void {
  const moved = decodeSessionState(context, clientId, state);
  moved.session.claimedAtMs += 1; // After a crash its rows here count, and not those of the shard that it left.
  keepSession(context, moved.session);
  restoreSubscriptions(context, moved, () => {});
  scheduleExpiry(context, moved.session);
}

/**
 * A session is its owner's; one that an earlier version kept without goes to whoever comes first. One that nobody in particular opened keeps no user
 * out, but what waits in it was meant for anybody: it ends, and the user begins a new one.
 */
export function judgeClaim(context: ShardContext, clientId: string, owner: string): ClaimVerdict {
  const known = context.sessions.get(clientId)?.owner ?? null;
  if (known === null || known === owner) return 'mine';
  if (known !== ANONYMOUS) return 'taken';
  context.log.info('session.unowned-ended', 'ended an anonymous session because a user connected with its client id', {
    ...splitSessionKey(clientId),
    user: owner,
  });
  return 'unowned';
}

/** At the start: another shard has a later state of the session, with the same number or, after a clean start, another one. */
export function dropOutdated(context: ShardContext, clientId: string): void {
  const session = context.sessions.get(clientId);
  if (session === undefined || session.durable === null) return;
  session.isLeaving = true;
  session.isMoving = true;
  leaveDurable(context, session, context.broker.shard);
  session.pendingWill = null;
  endSession(context, session);
  onSessionMoved(context, session.durable.uid);
}
