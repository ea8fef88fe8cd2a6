import type { Task } from '../../../base/task.js';
import { routingName } from '../../../base/tenant-names.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { topicBytesOf, topicOfFrame } from '../../../wire/frame/frame.js';
import type { Receiver } from '../../core/model.js';
import { CAUSE } from '../cause.js';
import { eachSession } from '../clients/passes.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { takeFrame } from '../publish/spread.js';
import { compileFanOuts } from '../routes/fan-outs.js';
import type { Plan } from '../routes/ports.js';
import { isClean } from '../routes/receiver-list.js';
import { isShared } from '../shared/shared-keys.js';

/* Deliveries while a front catches up with a log group. Here, a session is clean if it has no position of its own in the logs. */

const TOO_FAR_BEHIND = 'the broker fell too far behind to deliver all messages of this subscription';
const MAY_BE_OWN = 'the broker cannot tell which of the messages that it recovered are excluded by No Local';

/** Delivers the pushed run in `context.run` to persistent sessions. The others get it from the log, or not at all if it has no record. */
export function deliverToPersistent(context: ShardContext, plan: Plan): void {
  const { run } = context;
  const { persistent, cleanCount } = plan.split;
  if (run.logGroup < 0 && cleanCount > 0) context.counts[DROP.linkFull] += run.count;
  context.deliveries.add(persistent);
}

export interface MissedRecord {
  readonly group: GroupId;
  readonly sequence: Sequence;
  readonly tenant: string;
  readonly frame: Uint8Array;
  readonly publishedMs: number;
}

/** Delivers a record that was not pushed to the clean sessions that had subscribed when it was published. */
export function deliverMissed(context: ShardContext, { group, sequence, tenant, frame, publishedMs }: MissedRecord): void {
  takeFrame(context, null, topicBytesOf(frame, 0), frame, 5);
  // A session whose queue is full keeps this position, and reads the record again later (sessions/overflow.ts).
  context.run.logGroup = group;
  context.run.sequence = sequence;
  const plan = context.plans.ofFrame(context.tenantOf(tenant), frame, 0);
  const routing = routingName(tenant, topicOfFrame(frame, 0));
  const { clean, latestSinceMs, hasNoLocal } = plan.split;
  if (latestSinceMs <= publishedMs && !hasNoLocal) {
    for (const fanOut of clean) fanOut.deliver();
    return;
  }
  const nowMs = context.clock.nowMs();
  const receivers = plan.receivers
    .flat()
    .filter(isClean)
    .flatMap(
      // A subscription from the future was made before the clock was set back.
      ({ subscriber }) => context.broker.receiverOf(subscriber, routing, ({ sinceMs }) => sinceMs <= publishedMs || sinceMs > nowMs) ?? [],
    );
  const fanOuts = compileFanOuts(
    context,
    receivers.filter((receiver) => !mayBePublisher(receiver)),
  );
  for (const fanOut of fanOuts) {
    fanOut.deliver();
    fanOut.release();
  }
  // Ending a connection may publish its will, which overwrites `context.run`.
  const isOwed = context.run.qos > 0;
  for (const receiver of receivers)
    if (isOwed && receiver.qos > 0 && mayBePublisher(receiver)) receiver.subscriber.connection?.end(CAUSE.quotaExceeded, MAY_BE_OWN);
}

/** Ends the connections of clean sessions that may have missed QoS 1 or 2 messages of a group, and of `$latest/` viewers. @returns how many. */
export function* endReceiversOf(context: ShardContext, group: GroupId): Task<number> {
  const { broker } = context;
  const mayMatch = (filter: string): boolean => /[+#]/.test(filter) || broker.compileRoute(filter).log?.group === group;
  const isOwed = (session: Session): boolean =>
    broker.subscriptionsOf(session).some(({ filter, options }) => options.qos > 0 && !isShared(filter) && mayMatch(filter));
  let ended = yield* context.latest.endViewers(mayMatch, TOO_FAR_BEHIND);
  yield* eachSession(context, (session) => {
    if (session.durable !== null || session.connection === null || !isOwed(session)) return;
    ended += 1;
    session.connection.end(CAUSE.quotaExceeded, TOO_FAR_BEHIND);
  });
  return ended;
}

/** A record does not name a clean session that published it, so No Local can be honoured only for a client that has published nothing. */
function mayBePublisher({ subscriber, noLocal }: Receiver<Session>): boolean {
  return noLocal && (subscriber.connection?.published ?? null) !== null;
}
