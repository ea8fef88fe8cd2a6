import { isKeptFromUser } from '../../../base/ownership.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { askAllLeaders } from '../../core/peers/all-leaders.js';
import { afterLinksFlushed } from '../../core/peers/round-trip.js';
import { CAUSE } from '../cause.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { REFUSED } from '../homes/ports.js';
import {
  type Claim,
  KEEP_AWAKE,
  PLACE,
  RESTORE,
  REVOKE,
  type RevocationCause,
  SURRENDER,
  type Surrender,
  type Surrendered,
} from '../homes/requests.js';
import { TAKEN_OVER } from '../observe/turned-away.js';
import { NO_NUMBER } from '../tenants/tenants.js';
import { detachSession } from './disconnect.js';
import { onPlaced } from './follow.js';
import { carriesLargeMessage } from './large-moves.js';
import { endByTenant, endSession } from './session-end.js';
import { encodeSessionState } from './session-state.js';
import { restoreSession } from './waking.js';

const LINK_LOST = 'this node lost its link to the node that stores the session; connect again';

/** Has this front answer the homes of sessions. Called once, before the shard starts. */
export function serveHomes(context: ShardContext): void {
  const { peers, holder, sessions } = context;
  holder.onFenced = (session, cause) => dropFenced(context, session, cause);
  peers.serveFront(SURRENDER, (surrender, answer) => onSurrender(context, surrender, answer));
  peers.serveFront(REVOKE, (revocation) => holder.fence(revocation, revocation));
  peers.serveFront(RESTORE, (restore, answer) => answer(restoreSession(context, restore)));
  peers.serveFront(KEEP_AWAKE, (key, answer) => {
    const session = sessions.get(key);
    if (session !== undefined) holder.offline.keepAwake(session);
    answer(true);
  });
  peers.serveFront(PLACE, (placed, answer) => {
    for (const [key, starts] of placed) {
      const session = sessions.get(key);
      if (session !== undefined) onPlaced(context, session, starts);
    }
    answer(true);
  });
}

/**
 * Another connection claims a session of this front (MQTT-3.1.4-3): its connection here hears 0x8E and goes. A session that outlives its
 * connection moves to the claimant, or stays where it is if the claimant is this front.
 */
function onSurrender(context: ShardContext, surrender: Surrender, answer: (outcome: Surrendered) => void): void {
  const session = context.holder.find(surrender)?.session ?? null;
  if (session === null) {
    answer('gone');
    return;
  }
  const verdict = judgeClaim(context, session, surrender);
  if (verdict === 'taken') {
    answer(REFUSED);
    return;
  }
  if (verdict === 'over') endByTenant(context, session);
  if (session.connection !== null) {
    context.counts[COUNT.sessionsTakenOver] += 1;
    session.connection.end(CAUSE.takenOver, TAKEN_OVER);
  }
  if (surrender.discard) endSession(context, session);
  if (session.hasEnded) answer('gone');
  else if (!surrender.isOwn) whenQos2Arrived(context, session, () => moveAway(context, session, answer));
  // Without its filters it would take what waits for messages that are not its own.
  else session.whenArrived(() => answer(keep(context, session)));
}

/**
 * The links of a cluster keep no order among each other. A QoS 2 publish that is still on its way could reach its log after the client has
 * sent it again through the next holder and released it, and would be stored twice.
 */
function whenQos2Arrived({ peers }: ShardContext, { received }: Session, done: () => void): void {
  if (!peers.isClustered || (received?.count ?? 0) === 0) done();
  else askAllLeaders(peers, (leader, settle) => afterLinksFlushed(peers, [leader], settle), done);
}

function keep({ holder }: ShardContext, session: Session): Surrendered {
  const { holding } = session;
  if (holding === null) return 'gone';
  // The home must have the will of the earlier connection before it lets the next one in.
  if (holding.unsaved !== null) holder.saves.sendNow(holding, session, null);
  return 'kept';
}

function moveAway(context: ShardContext, session: Session, answer: (outcome: Surrendered) => void): void {
  const move = (): number => {
    // The home has got a new leader meanwhile, which has given the session to a connection here.
    if (session.connection !== null) {
      answer(REFUSED);
      return 0;
    }
    const state = session.holding === null ? null : giveAway(context, session);
    answer(state ?? 'gone');
    return state?.length ?? 0;
  };
  if (carriesLargeMessage(context, session)) context.flow.largeDeliveries.paceMove(move);
  else move();
}

/** @returns all that the session is, for the front where it goes on. */
function giveAway(context: ShardContext, session: Session): Uint8Array {
  const state = encodeSessionState(context, session);
  // The rows keep a will that waits for its delay, in case the client does not arrive.
  context.holder.giveUp(session, 'leaves');
  endSession(context, session);
  return state;
}

/** The home has given the session to another front, or has restored it from its rows. */
function dropFenced(context: ShardContext, session: Session, cause?: RevocationCause): void {
  const { connection } = session;
  if (cause?.mayClaimAgain === true && connection?.phase === 'claiming') {
    claimAgain(context, connection, session);
    return;
  }
  context.log.warn('session.lost', 'a shard dropped its copy of a session, which goes on from its stored state', {
    clientId: session.key,
    why: 'the session has a later holder',
  });
  // Many clients do not come back after they were taken over.
  if (cause?.isTakenBack === true && context.peers.isClustered) connection?.end(CAUSE.unavailable, LINK_LOST);
  else connection?.end(CAUSE.takenOver, TAKEN_OVER);
  endSession(context, session);
}

/** A new leader does not know the grants that its predecessor had not stored. The client has heard nothing yet, so it just waits longer. */
function claimAgain(context: ShardContext, connection: TopicConnection, session: Session): void {
  const { will, deniedWill } = connection;
  detachSession(context, connection, false);
  endSession(context, session);
  connection.will = will;
  connection.deniedWill = deniedWill;
  connection.claimAgain?.();
}

/**
 * A session that is not kept for its owner goes to the client that logs in with its identifier (MQTT-3.1.2-4), whose rights then decide
 * which of the waiting messages it gets.
 * @returns `over` if this shard has not yet heard that the session's tenant was deleted.
 */
function judgeClaim({ tenants, access: { authenticator } }: ShardContext, session: Session, claim: Claim): 'granted' | 'taken' | 'over' {
  const { tenant } = session;
  const { tenantNumber = NO_NUMBER } = claim;
  if (tenantNumber !== NO_NUMBER && !tenants.owns(tenant, tenantNumber)) return tenants.wasDeleted(tenant, tenantNumber) ? 'taken' : 'over';
  return isKeptFromUser(authenticator, tenant, session, claim.owner) ? 'taken' : 'granted';
}
