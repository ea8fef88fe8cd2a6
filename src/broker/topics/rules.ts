import { runTask, type Task } from '../../base/task.js';
import { eachConnection, eachSession } from './clients/passes.js';
import type { Session } from './clients/session.js';
import type { ShardContext } from './context.js';
import type { OverloadLimits } from './flow/overload.js';
import { countAgain } from './gate/connections.js';
import type { ShardLimits } from './limits.js';
import { type SlowSettings, SlowSubscriptions } from './observe/slow-subscriptions.js';
import type { ClientQuota } from './quotas/client-quotas.js';
import type { NodeQuotas } from './quotas/ports.js';

/*
  What operators set and the broker reads while it runs. There is one object of each kind on a shard, and other values are assigned to it: whoever
  holds it sees them from then on, and the hot path has nothing more to ask.
*/
export interface BrokerRules {
  readonly limits: ShardLimits;
  readonly quotas: NodeQuotas;
  readonly overload: OverloadLimits;
  /** Null: it is not measured how long deliveries take. */
  readonly slow: SlowSettings | null;
}

/** Within a turn: other rules from now on. Nobody is ended for them. */
export function takeRules(context: ShardContext, { limits, quotas, overload, slow }: BrokerRules): void {
  Object.assign(context.limits, limits);
  context.flow.overload.take(overload);
  takeSlow(context, slow);
  runTask(
    context,
    eachSession(context, (session) => limitSession(context, session)),
  );
  if (isSame(context.access.quotas, quotas)) return;
  Object.assign(context.access.quotas, quotas, { rows: context.access.quotas.rows });
  countAnew(context);
}

function limitSession({ limits, observers: { slow } }: ShardContext, session: Session): void {
  session.queue?.limit(limits.queueMessagesMax, limits.queueBytesMax);
  session.outbound?.resize(Math.min(limits.inflightMax, session.connection?.receiveMaximum ?? limits.inflightMax));
  if (slow === null) session.closeMarks();
}

/** Within a turn: quotas of users and clients, all there are. */
export function takeClientQuotas(context: ShardContext, quotas: readonly ClientQuota[]): void {
  context.access.clientQuotas.update(quotas);
  countAnew(context);
}

/** Limits have changed: connected clients count by the new ones. */
export function countAnew(context: ShardContext): void {
  context.flow.throttle.releaseRated(Number.POSITIVE_INFINITY); // How long they wait was reckoned by the old rates.
  runTask(context, countConnections(context));
}

function takeSlow(context: ShardContext, slow: SlowSettings | null): void {
  if (slow !== null && context.observers.slow !== null) context.observers.slow.take(slow);
  else context.observers.slow = slow === null ? null : new SlowSubscriptions(slow);
}

function countConnections(context: ShardContext): Task {
  return eachConnection(context, (connection) => {
    if (connection.phase !== 'connected') return;
    countAgain(context, connection);
    const { session, meter } = connection;
    if (session === null || session.isMetered || meter?.limitsOutput !== true) return;
    session.meter();
    context.plans.onSessionChanged(session);
  });
}

function isSame(known: NodeQuotas, given: NodeQuotas): boolean {
  const valuesOf = ({ onExcess, client, address, user, node }: NodeQuotas): string =>
    JSON.stringify([onExcess, client, address, user, node]);
  return valuesOf(known) === valuesOf(given);
}
