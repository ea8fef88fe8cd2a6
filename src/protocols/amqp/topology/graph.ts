import type { FieldTable } from '../wire/fields.js';
import { ExchangeMeter } from './exchange-meter.js';
import { countOf, type Few, itemsOf, withItem, withoutItem } from './few.js';
import type { Policy } from './policies.js';
import type { BindingSpec, ExchangeEntry, QueueEntry } from './ports.js';
import { hasWildcard, TopicPatterns } from './topic-patterns.js';
import { tableKey, textIn, valueKey } from './values.js';

export const DELAYED = 'x-delayed-message';
/** The id of a predeclared exchange that has no row. It gets one only when a policy applies to it. */
export const NO_ROW = 0;

const PREDECLARED: ReadonlyMap<string, string> = new Map([
  ['', 'direct'],
  ['amq.direct', 'direct'],
  ['amq.fanout', 'fanout'],
  ['amq.headers', 'headers'],
  ['amq.match', 'headers'],
  ['amq.rabbitmq.trace', 'topic'],
  ['amq.topic', 'topic'],
]);

export function isPredeclared(exchange: string): boolean {
  return PREDECLARED.has(exchange);
}

/** The arguments of a binding. Bindings with the same arguments share one of these. */
export class BindingArguments {
  readonly table: FieldTable;
  /** The same for equal arguments. */
  readonly key: string;
  /** What a headers exchange tests: whether all headers must match, and each with its `valueKey`, or null if its presence is enough. */
  readonly needsAll: boolean;
  readonly tests: readonly (readonly [name: string, value: string | null])[];

  constructor(table: FieldTable) {
    const match = textIn(table, 'x-match') ?? 'all';
    this.table = table;
    this.key = tableKey(table);
    this.needsAll = !match.startsWith('any');
    this.tests = table
      .filter(([name]) => (match.endsWith('-with-x') ? name !== 'x-match' : !name.startsWith('x-')))
      .map(([name, value]) => [name, value.type === 'V' ? null : valueKey(value)]);
  }
}

export class Binding {
  readonly id: number;
  readonly source: Exchange;
  readonly destination: Exchange | Queue;
  readonly routingKey: string;
  readonly arguments: BindingArguments;

  constructor(id: number, source: Exchange, destination: Exchange | Queue, routingKey: string, args: BindingArguments) {
    this.id = id;
    this.source = source;
    this.destination = destination;
    this.routingKey = routingKey;
    this.arguments = args;
  }

  get spec(): BindingSpec {
    return {
      source: this.source.entry.name,
      destinationKind: this.destination instanceof Queue ? 'queue' : 'exchange',
      destination: this.destination.entry.name,
      routingKey: this.routingKey,
      arguments: this.arguments.table,
    };
  }
}

export class Queue {
  readonly id: number;
  /** It is replaced when its policies change. */
  entry: QueueEntry;
  /** The `applied` of its row. */
  applied: string;
  inbound: Few<Binding> = undefined;

  constructor(id: number, entry: QueueEntry, applied: string) {
    this.id = id;
    this.entry = entry;
    this.applied = applied;
  }

  get vhostId(): number {
    return this.entry.vhostId;
  }
}

export class Exchange {
  /** A list, so that a routing through this exchange alone needs none of its own. */
  readonly meters: readonly [ExchangeMeter] = [new ExchangeMeter()];
  readonly vhostId: number;
  id: number = NO_ROW;
  entry: ExchangeEntry;
  applied = '';
  alternate: string | null = null;
  inbound: Few<Binding> = undefined;
  /** The type by which it routes. A delayed exchange has it in an argument. */
  readonly routingType: string;
  /** The bindings from this exchange, oldest first, and the same by their routing keys. */
  readonly bindings: Set<Binding> = new Set();
  readonly byKey: Map<string, Few<Binding>> = new Map();
  /** Only a topic exchange has them. */
  readonly patterns: TopicPatterns | null;
  #list: readonly Binding[] | null = null;

  constructor(vhostId: number, entry: ExchangeEntry) {
    this.vhostId = vhostId;
    this.entry = entry;
    this.routingType = entry.type === DELAYED ? (textIn(entry.arguments, 'x-delayed-type') ?? '') : entry.type;
    this.patterns = this.routingType === 'topic' ? new TopicPatterns() : null;
  }

  /** The same as `bindings`. Every copy has them in this order. */
  get list(): readonly Binding[] {
    this.#list ??= [...this.bindings];
    return this.#list;
  }

  add(binding: Binding): void {
    const { routingKey, destination } = binding;
    const others = this.byKey.get(routingKey);
    if (others === undefined && this.patterns !== null && hasWildcard(routingKey)) this.patterns.add(routingKey);
    this.byKey.set(routingKey, withItem(others, binding));
    this.bindings.add(binding);
    this.#list = null;
    destination.inbound = withItem(destination.inbound, binding);
  }

  remove(binding: Binding): void {
    const { routingKey, destination } = binding;
    const others = withoutItem(this.byKey.get(routingKey), binding);
    if (others !== undefined) this.byKey.set(routingKey, others);
    else {
      this.byKey.delete(routingKey);
      this.patterns?.delete(routingKey);
    }
    this.bindings.delete(binding);
    this.#list = null;
    destination.inbound = withoutItem(destination.inbound, binding);
  }
}

/** The exchanges, queues and policies of one vhost. */
export class Graph {
  readonly vhostId: number;
  readonly exchanges: Map<string, Exchange> = new Map();
  readonly queues: Map<string, Queue> = new Map();
  /** By `policyKey`. */
  readonly policies: Map<string, Policy> = new Map();
  /** Predeclared exchanges do not count. */
  readonly counts: { exchanges: number; bindings: number } = { exchanges: 0, bindings: 0 };
  rowCount = 0;

  constructor(vhostId: number) {
    this.vhostId = vhostId;
    for (const [name, type] of PREDECLARED) {
      const isInternal = name === 'amq.rabbitmq.trace';
      this.exchanges.set(
        name,
        new Exchange(vhostId, { name, type, isDurable: true, isAutoDelete: false, isInternal, arguments: [], policy: null }),
      );
    }
  }

  destination(kind: BindingSpec['destinationKind'], name: string): Exchange | Queue | undefined {
    return kind === 'queue' ? this.queues.get(name) : this.exchanges.get(name);
  }

  findBinding(spec: BindingSpec): Binding | undefined {
    const source = this.exchanges.get(spec.source);
    const destination = this.destination(spec.destinationKind, spec.destination);
    if (source === undefined || destination === undefined) return undefined;
    const withKey = source.byKey.get(spec.routingKey);
    const key = tableKey(spec.arguments);
    for (const binding of itemsOf(countOf(withKey) < countOf(destination.inbound) ? withKey : destination.inbound)) {
      const hasSameEnds = binding.source === source && binding.destination === destination;
      if (hasSameEnds && binding.routingKey === spec.routingKey && binding.arguments.key === key) return binding;
    }
    return undefined;
  }
}

export function policyKey({ name, isOperator }: { readonly name: string; readonly isOperator: boolean }): string {
  return (isOperator ? 'operator ' : 'user ') + name;
}
