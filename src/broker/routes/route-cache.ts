import { routingName } from '../../base/tenant-names.js';
import type { TopicId } from '../../transport/ports.js';
import { RateCounter } from '../observe/rate-counter.js';
import type { Broker, Route } from '../ports.js';

/** Routes of one tenant by the topic numbers of one source: this shard's transport, or a peer shard. */
export class RouteCache<S> {
  readonly #broker: Broker<S>;
  readonly #tenant: string;
  readonly #onDropped: (route: Route<S>) => void;
  readonly #routes: (Route<S> | null)[] = [];
  readonly #generations: number[] = [];
  /** What clients of this shard publish to each topic; null until the first publish. It outlasts a new compilation of the route. */
  readonly #traffic: (RateCounter | null)[] = [];

  /** @param onDropped called with a route that is replaced: its plan holds target lists. */
  constructor(broker: Broker<S>, tenant: string, onDropped: (route: Route<S>) => void) {
    this.#broker = broker;
    this.#tenant = tenant;
    this.#onDropped = onDropped;
  }

  /** The route of a number, if it is still that topic's and no subscription changed since; else null. */
  find(topic: TopicId, generation: number): Route<S> | null {
    if (topic >= this.#routes.length) return null;
    const route = this.#routes[topic];
    if (route === null || route.version !== this.#broker.subscriptionVersion || this.#generations[topic] !== generation) return null;
    return route;
  }

  /** Compiles and keeps a route after `find` returned null. @param name as clients know the topic. */
  compile(topic: TopicId, generation: number, name: string): Route<S> {
    while (this.#routes.length <= topic) {
      this.#routes.push(null);
      this.#generations.push(0);
    }
    const old = this.#routes[topic];
    if (old !== null) this.#onDropped(old);
    const route = this.#broker.compileRoute(routingName(this.#tenant, name));
    if (this.#generations[topic] !== generation && topic < this.#traffic.length) this.#traffic[topic] = null;
    this.#routes[topic] = route;
    this.#generations[topic] = generation;
    return route;
  }

  /** The topic's name if a stale route of the same generation knows it: saves asking the transport again. */
  nameOf(topic: TopicId, generation: number): string | null {
    const route = topic < this.#routes.length ? this.#routes[topic] : null;
    return route !== null && this.#generations[topic] === generation ? route.topic : null;
  }

  /** Counts a publish to a topic whose route was just found or compiled. */
  count(topic: TopicId, messages: number, bytes: number, nowMs: number): void {
    (this.trafficOf(topic) ?? this.#addTraffic(topic, nowMs)).add(messages, bytes, nowMs);
  }

  trafficOf(topic: TopicId): RateCounter | null {
    return topic < this.#traffic.length ? this.#traffic[topic] : null;
  }

  #addTraffic(topic: TopicId, nowMs: number): RateCounter {
    while (this.#traffic.length <= topic) this.#traffic.push(null);
    const traffic = new RateCounter(nowMs);
    this.#traffic[topic] = traffic;
    return traffic;
  }

  /** Forgets everything: the source was replaced. */
  clear(): void {
    for (const route of this.#routes) if (route !== null) this.#onDropped(route);
    this.#routes.length = 0;
    this.#generations.length = 0;
    this.#traffic.length = 0;
  }
}
