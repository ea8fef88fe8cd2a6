import { plainName, routingName, tenantOf } from '../../../base/tenant-names.js';
import { behindTopicOf, textOfRange, topicBytesOf, topicOfFrame, topicOffsetOf } from '../../../wire/frame/frame.js';
import type { LogTarget } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { ShardFilters } from '../filters/shard-filters.js';
import type { Audience, Route } from '../ports.js';
import type { Tenant } from '../tenants/tenants.js';

/** Describes one topic, for callers that need its name. It is valid until the subscriptions or streams change; `log` has no key. */
export function routeOf(context: ShardContext, tenant: Tenant, topic: Uint8Array): Route<Session> {
  const { filters } = context.broker;
  const plan = context.plans.ofTopic(tenant, topic, 0, topic.length);
  const log = filters.versions.resolver.logOf(tenant.name, topic, 0, topic.length);
  const routing = routingName(tenant.name, textOfRange(topic, 0, topic.length));
  return describeRoute(filters, routing, plan.audience, log, log === null ? [] : plan.indexesIn(log.group));
}

export function describeRoute<S>(
  { versions }: ShardFilters,
  routing: string,
  audience: Audience<S>,
  log: LogTarget | null,
  durable: readonly string[],
): Route<S> {
  const { hasReceivers, shards, shared } = audience;
  const isIndexed = durable.length > 0 || audience.mayBeIndexed;
  return {
    routing,
    topic: plainName(routing),
    tenant: tenantOf(routing),
    shards,
    shared,
    // A session on its way to another front has no subscriptions for a moment, but its filters stay indexed.
    isUnheard: !hasReceivers && shards.length === 0 && !isIndexed,
    log,
    isMoving: log !== null && versions.isMoving(routing, log),
    isIndexed,
    durable,
  };
}

/** The partition of a frame's topic; null while its tenant has no streams. */
export function logOfFrame({ broker }: ShardContext, { name }: Tenant, bytes: Uint8Array, offset: number): LogTarget | null {
  return broker.filters.versions.resolver.logOf(name, bytes, topicOffsetOf(bytes, offset), behindTopicOf(bytes, offset));
}

/** See `Route.isMoving`. */
export function isFrameMoving({ broker }: ShardContext, tenant: Tenant, bytes: Uint8Array, offset: number, log: LogTarget): boolean {
  const { versions } = broker.filters;
  return !versions.isSettled && versions.isMoving(routingOfFrame(tenant, bytes, offset), log);
}

export function routingOfFrame({ name }: Tenant, bytes: Uint8Array, offset: number): string {
  return routingName(name, topicOfFrame(bytes, offset));
}

/** Whether the message has to wait, because a change of streams is moving its topic. */
export function isOfMovingTopic(context: ShardContext, tenant: string, frame: Uint8Array): boolean {
  if (context.broker.filters.versions.isSettled) return false;
  return routeOf(context, context.tenantOf(tenant), topicBytesOf(frame, 0)).isMoving;
}
