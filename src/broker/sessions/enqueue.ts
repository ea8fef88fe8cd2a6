import { DROP } from '../../telemetry/metrics/drops.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { Delivery } from '../messages/stored-run.js';
import { dropFor } from '../observe/drop-for.js';

/** Puts a delivery in the session's queue. What has no room is dropped, or left to the log. */
export function enqueue(context: ShardContext, session: Session, delivery: Delivery): void {
  const refused = session.openQueue(context.limits).append(delivery);
  if (refused > 0 && session.durable !== null && delivery.log !== null)
    session.durable.giveBack(delivery.log, delivery.run.count - refused);
  else dropFor(context, session, DROP.queueFull, refused);
  session.updateReady();
}

/** Like `enqueue`, for a run that was just published. Its pace is not the client's, so it is dropped when memory is short. */
export function enqueuePublished(context: ShardContext, session: Session, delivery: Delivery): void {
  const { backlogs } = context.overload;
  if (session.durable === null && backlogs.drops(session.acknowledgedAtTick) && session.isFullForNow) {
    backlogs.sacrifices += delivery.run.count;
    dropFor(context, session, DROP.queueFull, delivery.run.count);
  } else enqueue(context, session, delivery);
}
