import { DROP } from '../../../telemetry/metrics/drops.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { dropFor } from '../observe/drop-for.js';

/* What goes to a client beyond its rate: see input.ts. */

/** Whether QoS 0 may go to the client now; if not it is dropped. */
export function mayDeliver(context: ShardContext, session: Session, messages: number, bytes: number): boolean {
  const meter = session.connection?.meter ?? null;
  if (meter === null || !meter.limitsOutput) return true;
  if (meter.takeOutput(messages, bytes, context.nowMs) === 0) return true;
  meter.takeOutput(-messages, -bytes, context.nowMs);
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
