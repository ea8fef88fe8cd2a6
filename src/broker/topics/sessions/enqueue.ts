import { DROP } from '../../../telemetry/metrics/drops.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { Delivery } from '../messages/stored-run.js';
import { dropFor } from '../observe/drop-for.js';
import { maybeOverflow } from './overflow.js';

/** Puts a delivery in the session's queue. What has no room is dropped, or left to the log. */
export function enqueue(context: ShardContext, session: Session, delivery: Delivery): void {
  onRefused(context, session, delivery, session.openQueue(context.limits).append(delivery));
}

/** The last `refused` messages of the delivery are not in the queue. */
function onRefused(context: ShardContext, session: Session, delivery: Delivery, refused: number): void {
  const { count } = delivery.run;
  if (refused > 0 && session.durable !== null && delivery.log !== null) session.durable.giveBack(delivery.log, count - refused);
  else if (refused > 0 && !maybeOverflow(context, session, delivery, count - refused)) dropFor(context, session, DROP.queueFull, refused);
  session.updateReady();
}

/** Like `enqueue`, for a run that was just published. Its pace is not the client's, so it is dropped when memory is short. */
export function enqueuePublished(context: ShardContext, session: Session, delivery: Delivery): void {
  const { backlogs } = context.flow.overload;
  const isShort = session.durable === null && backlogs.drops(session.acknowledgedAtTick) && session.isFullForNow;
  // A download counts like an acknowledgement at this tick.
  if (isShort && (backlogs.drops(backlogs.tick) || !context.flow.largeDeliveries.isDownloading(session))) {
    backlogs.sacrifices += delivery.run.count;
    dropFor(context, session, DROP.queueFull, delivery.run.count);
  } else if (session.overflow !== null && delivery.qos > 0) onRefused(context, session, delivery, delivery.run.count);
  else enqueue(context, session, delivery);
}
