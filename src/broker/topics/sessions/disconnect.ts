import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { dropDowngraded } from '../cursors/downgraded.js';
import { forgetPulls } from '../cursors/pull.js';
import { endReplays } from '../replay/replay.js';
import { onSharedOffline } from '../shared/membership.js';
import { isShared } from '../shared/places.js';
import type { DurableSession } from './durable-session.js';
import { admitWill } from './publish-will.js';
import { endSession, scheduleExpiry, scheduleWill } from './session-end.js';

/**
 * The connection is over: its will is scheduled, and its session waits for the client or ends.
 * @param willIsDue false if the client took its will back.
 */
export function detachSession(context: ShardContext, connection: TopicConnection, willIsDue: boolean): void {
  const { session, will, deniedWill } = connection;
  if (session === null) return;
  context.observers.rates.settle(connection.id);
  if (session.isGuarded && session.expirySeconds > 0) context.observers.settleWithheld();
  context.access.authenticator.letGo(connection.id);
  context.commands.listForget(connection.id);
  connection.session = null;
  connection.will = null;
  connection.deniedWill = null;
  session.becomeOffline();
  endReplays(context, session);
  if (session.hasLatest) context.latest.onDisconnected(session);
  session.overflow?.end();
  context.plans.onSessionChanged(session);
  context.flow.throttle.releasePublishersOf(session);

  if (willIsDue && will !== null) scheduleWill(context, session, will);
  else if (willIsDue && deniedWill !== null && admitWill(context, session, deniedWill)) scheduleWill(context, session, deniedWill);
  if (session.expirySeconds === 0) {
    endSession(context, session);
    return;
  }
  scheduleExpiry(context, session);
  onSharedOffline(context, session);
  if (session.durable !== null) leaveToLog(context, session, session.durable);
}

/** The messages that wait for the session are in the log, so they need not be in memory. */
function leaveToLog(context: ShardContext, session: Session, durable: DurableSession): void {
  forgetPulls(context, durable);
  dropDowngraded(context, session, durable);
  session.queue?.dropLogged(
    ({ group }) => !isShared(group),
    (places, from) => durable.giveBack(places, from),
  );
  durable.onClientLeft(context.nowMs);
  context.holder.offline.onLeft(session);
}
