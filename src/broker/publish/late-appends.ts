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

/** Whether the message has to wait, because a change of streams is moving its topic. */
export function isOfMovingTopic(context: ShardContext, tenant: string, frame: Uint8Array): boolean {
  if (context.broker.filters.versions.isSettled) return false;
  const topic = context.transport.internTopic(topicBytesOf(frame, 0));
  return topic >= 0 && routeOf(context, context.tenantOf(tenant), topic).isMoving;
}
