import { behindTopicOf, textOfRange, topicOffsetOf } from '../../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { filterOfShape } from '../filters/filter-shapes.js';
import type { Audience } from '../ports.js';
import type { Tenant } from '../tenants/tenants.js';
import { FilterSets } from './filter-sets.js';
import { CompiledPlan } from './plan.js';
import type { Plan, Plans } from './ports.js';
import { ReceiverCache } from './receiver-cache.js';

const DOLLAR = 0x24;
export class ShardPlans implements Plans {
  version = 0;
  decisionBytes = 0;
  readonly #context: ShardContext;
  readonly #sets: FilterSets<CompiledPlan>;
  readonly #receivers: ReceiverCache;
  readonly #dropped: CompiledPlan[] = [];
  /** The plans of a fleet mostly have equal audiences, and then share one object. */
  #lastAudience: Audience<Session> | null = null;
  /** The routing name of a topic that is not of the default tenant. */
  #routing: Uint8Array = new Uint8Array(256);

  constructor(context: ShardContext) {
    const { broker, transport } = context;
    this.#context = context;
    this.#receivers = new ReceiverCache(context);
    this.#sets = new FilterSets(broker.hashSeed, transport.topicsMax, (plan) => {
      this.version += 1;
      this.#dropped.push(...(plan.variants?.values() ?? [plan]));
    });
    broker.onFilterChanged = (filter, exists) => {
      if (exists) this.version += 1; // A removed filter outdates only the plans that are dropped with it.
      this.#sets.change(filter, exists);
    };
    broker.onSubscribersChanged = (filter) => this.#receivers.outdate(filter);
    broker.onAllFiltersChanged = () => this.#sets.clear();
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
    for (const filter of this.#context.broker.filtersOf(session)) this.#receivers.outdate(filter);
  }

  clear(): void {
    this.#sets.clear();
    this.#receivers.clear();
  }

  releaseDropped(): void {
    for (let plan = this.#dropped.pop(); plan !== undefined; plan = this.#dropped.pop()) plan.release();
    this.#receivers.releaseRetired();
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
    const name = textOfRange(routing, from, to);
    const audience = this.#context.broker.audienceOf(name);
    if (this.#lastAudience === null || !isSameAudience(this.#lastAudience, audience)) this.#lastAudience = audience;
    return new CompiledPlan(this.#receivers, name, this.#lastAudience);
  }
}

function isSameAudience(left: Audience<Session>, right: Audience<Session>): boolean {
  return (
    left.hasReceivers === right.hasReceivers &&
    left.isLagging === right.isLagging &&
    left.lagsWithThisShard === right.lagsWithThisShard &&
    left.mayBeIndexed === right.mayBeIndexed &&
    hasSameItems(left.shards, right.shards) &&
    hasSameItems(left.shared, right.shared) &&
    hasSameItems(left.indexed, right.indexed) &&
    hasSameItems(left.shapes, right.shapes)
  );
}

function hasSameItems<Item>(left: readonly Item[], right: readonly Item[]): boolean {
  return left.length === right.length && left.every((item, at) => item === right[at]);
}
