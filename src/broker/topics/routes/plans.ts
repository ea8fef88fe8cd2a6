import { routingName } from '../../../base/tenant-names.js';
import { behindTopicOf, textOfRange, topicOffsetOf } from '../../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { isShared, partsOfShared } from '../shared/shared-keys.js';
import type { Tenant } from '../tenants/tenants.js';
import { FilterSets } from './filter-sets.js';
import { CompiledPlan } from './plan.js';
import type { Plan, Plans } from './ports.js';

const DOLLAR = 0x24;
export class ShardPlans implements Plans {
  version = 0;
  decisionBytes = 0;
  readonly #context: ShardContext;
  readonly #sets: FilterSets<CompiledPlan>;
  readonly #dropped: CompiledPlan[] = [];
  /** The routing name of a topic that is not of the default tenant. */
  #routing: Uint8Array = new Uint8Array(256);

  constructor(context: ShardContext) {
    const { broker, transport } = context;
    this.#context = context;
    this.#sets = new FilterSets(broker.hashSeed, transport.topicsMax, (plan) => {
      this.version += 1;
      this.#dropped.push(plan);
    });
    broker.onFilterChanged = (filter, exists) => {
      if (exists) this.version += 1; // A removed filter outdates only the plans that are dropped with it.
      this.#sets.change(filter, exists);
    };
    broker.onAllFiltersChanged = () => this.clear();
  }

  ofFrame(tenant: Tenant, bytes: Uint8Array, offset: number): Plan {
    return this.ofTopic(tenant, bytes, topicOffsetOf(bytes, offset), behindTopicOf(bytes, offset));
  }

  ofTopic(tenant: Tenant, topic: Uint8Array, from: number, to: number): Plan {
    const prefix = topic[from] === DOLLAR ? tenant.dollarPrefix : tenant.prefix;
    const known = prefix.length === 0 ? this.#sets.find(topic, from, to) : this.#findWith(prefix, topic, from, to);
    return known ?? this.#compile(routingName(tenant.name, textOfRange(topic, from, to)));
  }
  onSessionChanged(session: Session): void {
    for (const { filter } of this.#context.broker.subscriptionsOf(session))
      this.#sets.change(isShared(filter) ? partsOfShared(filter).filter : filter, true);
  }

  clear(): void {
    this.#sets.clear();
  }

  releaseDropped(): void {
    for (let plan = this.#dropped.pop(); plan !== undefined; plan = this.#dropped.pop()) plan.release();
  }

  #findWith(prefix: Uint8Array, topic: Uint8Array, from: number, to: number): Plan | undefined {
    const length = prefix.length + to - from;
    if (length > this.#routing.length) this.#routing = new Uint8Array(2 * length);
    const routing = this.#routing;
    routing.set(prefix);
    for (let at = from; at < to; at += 1) routing[prefix.length + at - from] = topic[at];
    return this.#sets.find(routing, 0, length);
  }

  #compile(routing: string): Plan {
    const plan = new CompiledPlan(this.#context, this.#context.broker.audienceOf(routing));
    this.#sets.add(plan);
    return plan;
  }
}
