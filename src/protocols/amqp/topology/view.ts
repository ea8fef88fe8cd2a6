import type { ExchangeMeter } from './exchange-meter.js';
import { itemsOf } from './few.js';
import type { Graph } from './graph.js';
import type { BindingSpec, ExchangeEntry, PolicySpec, QueueEntry, RoutedMessage, Routing, VhostView } from './ports.js';
import { type RoutingParts, route } from './routing.js';
import type { TopologyState } from './state.js';

/** One vhost of a copy. */
export class CopyView implements VhostView {
  readonly #copy: { readonly state: TopologyState };
  readonly #vhostId: number;
  readonly #parts: RoutingParts;

  constructor(copy: { readonly state: TopologyState }, vhostId: number, parts: RoutingParts) {
    this.#copy = copy;
    this.#vhostId = vhostId;
    this.#parts = parts;
  }

  exchange(name: string): ExchangeEntry | undefined {
    return this.#graph.exchanges.get(name)?.entry;
  }

  meterOf(exchange: string): ExchangeMeter | undefined {
    return this.#graph.exchanges.get(exchange)?.meters[0];
  }

  queue(name: string): QueueEntry | undefined {
    return this.#graph.queues.get(name)?.entry;
  }

  *exchanges(): Iterable<ExchangeEntry> {
    for (const { entry } of this.#graph.exchanges.values()) yield entry;
  }

  *queues(): Iterable<QueueEntry> {
    for (const { entry } of this.#graph.queues.values()) yield entry;
  }

  *policies(): Iterable<PolicySpec> {
    for (const { spec } of this.#graph.policies.values()) yield spec;
  }

  *bindings(): Iterable<BindingSpec> {
    for (const { bindings } of this.#graph.exchanges.values()) for (const { spec } of bindings) yield spec;
  }

  *bindingsFrom(exchange: string): Iterable<BindingSpec> {
    for (const { spec } of this.#graph.exchanges.get(exchange)?.bindings ?? []) yield spec;
  }

  hasBindingsFrom(exchange: string): boolean {
    return (this.#graph.exchanges.get(exchange)?.bindings.size ?? 0) > 0;
  }

  *bindingsTo(kind: 'queue' | 'exchange', name: string): Iterable<BindingSpec> {
    for (const { spec } of itemsOf(this.#graph.destination(kind, name)?.inbound)) yield spec;
  }

  route(exchange: string, keys: readonly string[], message: () => RoutedMessage, isDue = false): Routing {
    return route(this.#copy.state.ownGraphOf(this.#vhostId), exchange, keys, message, isDue, this.#parts);
  }

  get #graph(): Graph {
    return this.#copy.state.graphOf(this.#vhostId);
  }
}
