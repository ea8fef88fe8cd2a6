import { DROP } from '../../../telemetry/metrics/drops.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { dropFor } from '../observe/drop-for.js';

/* What goes to a client beyond its rate: see input.ts. */

/** Counts messages against the client's rate if it allows all of them now. Otherwise it counts none. */
export function takeRate({ nowMs }: ShardContext, session: Session, messages: number, bytes: number): boolean {
  const meter = session.connection?.meter ?? null;
  if (meter === null || !meter.limitsOutput || meter.takeOutput(messages, bytes, nowMs) === 0) return true;
  meter.takeOutput(-messages, -bytes, nowMs);
  return false;
}

/** Like `takeRate`, but counts nothing. */
export function hasRate(context: ShardContext, session: Session, messages: number, bytes: number): boolean {
  if (!takeRate(context, session, messages, bytes)) return false;
  drained(context, session, -messages, -bytes);
  return true;
}

/** Whether QoS 0 may go to the client now; if not it is dropped. */
export function mayDeliver(context: ShardContext, session: Session, messages: number, bytes: number): boolean {
  if (takeRate(context, session, messages, bytes)) return true;
  dropFor(context, session, DROP.deliveryRateLimited, messages);
  return false;
}

/** Whether the next of the queue may go; if not the session is drained again when it may. */
export function mayDrain(context: ShardContext, session: Session): boolean {
  const meter = session.connection?.meter ?? null;
  if (meter === null || !meter.limitsOutput || meter.takeOutput(0, 0, context.nowMs) === 0) return true;
  context.flow.throttle.slow(session);
  return false;
}

export function drained(context: ShardContext, session: Session, messages: number, bytes: number): void {
  const meter = session.connection?.meter ?? null;
  if (meter?.limitsOutput === true) meter.takeOutput(messages, bytes, context.nowMs);
}
