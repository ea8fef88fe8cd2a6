import { DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { CAUSE } from '../cause.js';
import { EXPIRY_NEVER, type Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { forgetPulls } from '../cursors/pull.js';
import { forgetReceivedOf } from '../cursors/received-ids.js';
import { noteRecord } from '../cursors/turn.js';
import { countInTenant } from '../gate/connections.js';
import { endShared } from '../shared/membership.js';
import { leaveExclusive } from './exclusive.js';
import { AWAITS_PUBCOMP } from './outbound.js';
import { publishWill } from './publish-will.js';
import type { Will } from './will.js';

/** The connection ended without DISCONNECT 0x00: the will goes out now, or after its delay if the session lives that long (§3.1.3.2.2). */
export function scheduleWill(context: ShardContext, session: Session, will: Will): void {
  const delaySeconds = Math.min(will.delaySeconds, session.expirySeconds);
  if (delaySeconds === 0) {
    publishWill(context, session, will);
    return;
  }
  session.delayWill(will, context.nowMs + delaySeconds * 1000);
  setDeadline(context, session);
}

/** The session is off line: it ends when its expiry has passed (§3.1.2.11.2). */
export function scheduleExpiry(context: ShardContext, session: Session): void {
  if (session.expirySeconds === EXPIRY_NEVER) {
    session.expireAt(Number.POSITIVE_INFINITY);
    return;
  }
  session.expireAt(context.nowMs + session.expirySeconds * 1000);
  setDeadline(context, session);
}

/** The earlier of its will and its end, of those that are after `afterMs`. */
export function setDeadline({ holder: { deadlines } }: ShardContext, session: Session, afterMs = 0): void {
  const times = [session.pendingWill === null ? 0 : session.pendingWillAtMs, session.endsAtMs];
  const dueMs = Math.min(...times.filter((timeMs) => timeMs > afterMs));
  if (Number.isFinite(dueMs) && !session.hasEnded) deadlines.set(session, dueMs);
  else deadlines.delete(session);
}

/** A deadline of a session came up. What it was for may have gone: the client came back. */
export function onDeadline(context: ShardContext, session: Session): void {
  if (session.hasEnded) return;
  const will = session.pendingWillAtMs <= context.nowMs ? session.takeWill() : null;
  if (will !== null) {
    publishWill(context, session, will);
    noteRecord(context, session);
  }
  const hasExpired = session.endsAtMs > 0 && session.endsAtMs <= context.nowMs;
  if (hasExpired && !context.isDraining) {
    context.counts[COUNT.sessionsExpired] += 1;
    endSession(context, session);
  } else setDeadline(context, session, context.nowMs);
}

/** The session is this shard's from now on. */
export function keepSession(context: ShardContext, session: Session): void {
  if (context.sessions.get(session.key) === undefined) countInTenant(context, session.tenant, 'sessions', 1);
  context.sessions.set(session.key, session);
  session.durable?.followGaps(context.cursors.lastPushGap);
  context.holder.bind(session);
  session.chargeTo(context.flow.overload.backlogs);
}

/** The deliveries in flight of which the client has not said that they have arrived. */
function unreceivedOf({ outbound, durable }: Session): number {
  const restored = durable?.restored?.flights.filter(({ state }) => state !== AWAITS_PUBCOMP).length ?? 0;
  let sent = 0;
  outbound?.forEach((_packetId, state) => {
    if (state !== AWAITS_PUBCOMP) sent += 1;
  });
  return restored + sent;
}

/**
 * Ends an offline session with all that it holds. A will that still waited is due now. If this front has given the session up or lost it,
 * only the copy ends: that changes no rows and sends no will.
 */
export function endSession(context: ShardContext, session: Session): void {
  if (session.hasEnded) return;
  session.becomeOver();
  context.holder.deadlines.delete(session);
  context.flow.throttle.releasePublishersOf(session);
  session.overflow?.end();
  endShared(context, session);
  // What moves to another shard is not lost, and what came from a shared queue has just gone back to it.
  if (session.state === 'ended') context.counts[DROP.sessionEnded] += (session.queue?.length ?? 0) + unreceivedOf(session);
  leaveExclusive(context, session);
  context.broker.forget(session);
  endDurable(context, session);
  if (context.sessions.get(session.key) === session) {
    context.sessions.delete(session.key);
    countInTenant(context, session.tenant, 'sessions', -1);
  }
  const will = session.takeWill();
  if (will !== null) publishWill(context, session, will);
  context.holder.giveUp(session, 'ends');
}

function endDurable(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null) return;
  forgetPulls(context, durable);
  durable.goBehind();
  if (session.state === 'ended') context.cursors.leftoverCounts.add(durable);
  durable.removeAllFilters();
  context.holder.offline.delete(session);
  if (session.state === 'ended') forgetReceivedOf(context, durable);
}

/** The tenant of the session is gone: so are its client, its will and what it kept. */
export function endByTenant(context: ShardContext, session: Session): void {
  const { connection } = session;
  session.takeWill();
  session.holding?.unsaved?.wills.splice(0);
  if (connection !== null) {
    connection.will = null;
    connection.deniedWill = null;
    connection.end(CAUSE.administrative, 'the tenant was deleted');
  }
  endSession(context, session);
}
