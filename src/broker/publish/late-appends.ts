import type { GroupId } from '../../journal/ports.js';
import { topicBytesOf } from '../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { Route } from '../ports.js';
import { routeOf } from './spread.js';

/* Shards hear of a change of streams one after another, so the group that a topic has left goes on taking appends for it. */

/** The filters that index a topic in a group of this shard. */
export function filtersIn({ broker }: ShardContext, route: Route<Session>, group: GroupId): readonly string[] {
  return route.log?.group === group ? route.durable : broker.filters.indexed.matching(group, route.routing);
}

/** Tells queues of the committed run in `context.run`. The route's plan has only the queues of the topic's present group. */
export function noteLateRun(context: ShardContext, route: Route<Session>): void {
  const { logGroup, sequence, count } = context.run;
  for (const filter of filtersIn(context, route, logGroup))
    for (const queue of context.broker.queues.ofFilter(filter)) queue.note(logGroup, sequence, count, 0);
}

/** Whether the message has to wait, because a change of streams is moving its topic. */
export function isOfMovingTopic(context: ShardContext, tenant: string, frame: Uint8Array): boolean {
  if (context.broker.filters.versions.isSettled) return false;
  const topic = context.transport.internTopic(topicBytesOf(frame, 0));
  return topic >= 0 && routeOf(context, context.tenantOf(tenant), topic).isMoving;
}
