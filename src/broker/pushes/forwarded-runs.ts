import { DROP } from '../../telemetry/metrics/drops.js';
import { topicHashOf, topicOfFrame } from '../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import { topicConnectionAt } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import type { ShardId } from '../model.js';
import { type ForwardedRun, NO_GROUP } from '../ports.js';
import { deliver } from '../publish/spread.js';
import { planOf } from '../routes/compile-plan.js';
import type { RouteCache } from '../routes/route-cache.js';
import type { Tenant } from '../tenants/tenants.js';
import { deliverToPersistent } from './deliver-missed.js';
import type { LivePushes } from './live-pushes.js';

/** Delivers the runs that other shards push to this front. */
export class ForwardedRuns {
  readonly #context: ShardContext;
  readonly #pushes: LivePushes;
  /** For each shard and tenant, the routes by that shard's topic numbers. */
  readonly #routes = new Map<ShardId, WeakMap<Tenant<Session>, RouteCache<Session>>>();

  constructor(context: ShardContext, pushes: LivePushes) {
    this.#context = context;
    this.#pushes = pushes;
  }

  take(from: ShardId, forwarded: ForwardedRun): void {
    const context = this.#context;
    const { sharedGroup, topic, generation, bytes, offset, publisher } = forwarded;
    const run = context.run;
    run.set(forwarded.space, bytes, offset, forwarded.length, forwarded.count, forwarded.version);
    run.logGroup = forwarded.logGroup;
    run.sequence = forwarded.sequence;
    run.orderUs = forwarded.orderUs;
    const connection = publisher < 0 ? null : topicConnectionAt(context.connections, publisher);
    if (connection !== null && connection.openedUs < forwarded.orderUs) {
      run.connection = connection.id;
      run.session = connection.session;
    }
    // Peers forward to us what they have receivers for here; what reached us goes no further.
    if (sharedGroup !== NO_GROUP) {
      const choice = context.memberChoice;
      choice.askForFrame(bytes, offset, topicHashOf(bytes, offset), forwarded.publisherHash, run.qos);
      const member = context.broker.sharedMember(sharedGroup, choice);
      if (member === null) context.counts[DROP.groupEmpty] += 1;
      else if (choice.isForbidden(member.subscriber)) context.counts[DROP.receiverDenied] += 1;
      else member.subscriber.protocol.fanOutToOne(member).deliver();
      return;
    }
    const tenant = context.tenants.ofNumber(forwarded.tenant);
    if (tenant === null) return; // Nobody of it was ever here.
    const routes = this.#routes.get(from)?.get(tenant) ?? this.#addRoutes(from, tenant);
    const route =
      routes.find(topic, generation) ?? routes.compile(topic, generation, routes.nameOf(topic, generation) ?? topicOfFrame(bytes, offset));
    if (this.#pushes.admit(route)) deliver(context, planOf(context, route));
    else deliverToPersistent(context, route);
  }

  /** The topic numbers of a dead shard mean nothing any more. */
  onShardReplaced(shard: ShardId): void {
    for (const tenant of this.#context.tenants.all()) this.#routes.get(shard)?.get(tenant)?.clear();
    this.#routes.delete(shard);
  }

  #addRoutes(shard: ShardId, tenant: Tenant<Session>): RouteCache<Session> {
    const routes = this.#context.newRouteCache(tenant.name);
    this.#routes.set(shard, (this.#routes.get(shard) ?? new WeakMap()).set(tenant, routes));
    return routes;
  }
}
