import { behindTopicOf, textOfRange, topicOffsetOf } from '../../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { filterOfShape } from '../filters/filter-shapes.js';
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
      this.#dropped.push(...(plan.variants?.values() ?? [plan]));
    });
    broker.onFilterChanged = (filter, exists) => {
      if (exists) this.version += 1; // A removed filter outdates only the plans that are dropped with it.
      this.#sets.change(filter, exists);
    };
    broker.onAllFiltersChanged = () => this.clear();
    broker.onShapedAdded = () => {
      this.version += 1;
    };
  }

  ofFrame(tenant: Tenant, bytes: Uint8Array, offset: number): Plan {
    return this.ofTopic(tenant, bytes, topicOffsetOf(bytes, offset), behindTopicOf(bytes, offset));
  }

  ofTopic(tenant: Tenant, topic: Uint8Array, from: number, to: number): Plan {
    const prefix = topic[from] === DOLLAR ? tenant.dollarPrefix : tenant.prefix;
    if (prefix.length === 0) return this.#ofRouting(topic, from, to);
    const length = prefix.length + to - from;
    if (length > this.#routing.length) this.#routing = new Uint8Array(2 * length);
    const routing = this.#routing;
    routing.set(prefix);
    for (let at = from; at < to; at += 1) routing[prefix.length + at - from] = topic[at];
    return this.#ofRouting(routing, 0, length);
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

  #ofRouting(routing: Uint8Array, from: number, to: number): Plan {
    const first = this.#sets.find(routing, from, to) ?? this.#addFirst(routing, from, to);
    const { variants, audience } = first;
    if (variants === null) return first;
    const mask = this.#context.broker.filters.subscribedAmong(audience.shapes, routing, from, to);
    let plan = variants.get(mask);
    if (plan === undefined) {
      plan = variants.size === 0 ? first : this.#compile(routing, from, to);
      variants.set(mask, plan);
    }
    return plan;
  }

  #addFirst(routing: Uint8Array, from: number, to: number): CompiledPlan {
    const plan = this.#compile(routing, from, to);
    const { shapes } = plan.audience;
    if (shapes.length > 0 && !this.#areAllSubscribed(shapes, routing, from, to)) plan.variants = new Map();
    this.#sets.add(plan);
    return plan;
  }

  /** Whether each shape stands for a subscribed filter that is among those of the plan. All its topics then match that filter. */
  #areAllSubscribed(shapes: readonly Uint8Array[], routing: Uint8Array, from: number, to: number): boolean {
    if (this.#context.broker.filters.subscribedAmong(shapes, routing, from, to) !== 2 ** shapes.length - 1) return false;
    const topic = textOfRange(routing, from, to);
    return shapes.every((shape) => this.#sets.has(filterOfShape(textOfRange(shape, 0, shape.length), topic)));
  }

  #compile(routing: Uint8Array, from: number, to: number): CompiledPlan {
    return new CompiledPlan(this.#context, this.#context.broker.audienceOf(textOfRange(routing, from, to)));
  }
}
