import type { QueueName } from '../../../broker/queues/ports.js';
import type { FieldTable } from '../wire/fields.js';
import { Binding, BindingArguments, Exchange, Graph, isPredeclared, NO_ROW, policyKey, Queue } from './graph.js';
import { type Applied, Policy } from './policies.js';
import type { ExchangeEntry, QueueEntry, QueueSettings, QueueType } from './ports.js';
import { typeIn } from './queue-arguments.js';
import { settingsOf } from './queue-options.js';
import { FLAG, type Row, readApplied, readArguments, storageOf, unpackRow } from './rows.js';
import { textIn } from './values.js';

/** At this limit, the oldest vhost without rows loses the counters of its predeclared exchanges. */
const ROWLESS_GRAPHS_MAX = 1024;

const SHARED_MAX = 256;

export type Item = Exchange | Queue | Binding | Policy;

interface QueueShape extends Applied {
  readonly type: QueueType;
  readonly arguments: FieldTable;
  readonly settings: QueueSettings;
  readonly applied: string;
  readonly declaredBy: string | undefined;
}

/** Lets rows with equal arguments share their decoded form. It remembers only recent ones. */
class Shared<Value> {
  readonly #values = new Map<string, Value>();

  get(key: string, make: () => Value): Value {
    const known = this.#values.get(key);
    if (known !== undefined) return known;
    if (this.#values.size >= SHARED_MAX) this.#values.clear();
    const value = make();
    this.#values.set(key, value);
    return value;
  }
}

/** The topology of all vhosts, built from rows. The home and every copy have one. */
export class TopologyState {
  /** The vhosts that have rows. */
  readonly graphs: Map<number, Graph> = new Map();
  readonly byStorage: Map<QueueName, Queue> = new Map();
  /** Everything that has a row, by rising id. */
  readonly items: Map<number, Item> = new Map();
  readonly counts: { exchanges: number; bindings: number } = { exchanges: 0, bindings: 0 };
  readonly #empty = new Graph(-1);
  /** Vhosts that route messages without having any row. They cannot share `#empty`, because exchanges count their messages. */
  readonly #rowless = new Map<number, Graph>();
  readonly #queueShapes = new Shared<QueueShape>();
  readonly #bindingArguments = new Shared<BindingArguments>();

  /** The result is for reading, and only until the next change. */
  graphOf(vhostId: number): Graph {
    return this.graphs.get(vhostId) ?? this.#rowless.get(vhostId) ?? this.#empty;
  }

  /** Like `graphOf`, but the result belongs to this vhost alone. */
  ownGraphOf(vhostId: number): Graph {
    const known = this.graphOf(vhostId);
    if (known !== this.#empty) return known;
    const [oldest] = this.#rowless.keys();
    if (this.#rowless.size >= ROWLESS_GRAPHS_MAX) this.#rowless.delete(oldest);
    const graph = new Graph(vhostId);
    this.#rowless.set(vhostId, graph);
    return graph;
  }

  /** Adds a row, or replaces the row of an exchange, a queue or a policy. @throws if the row is damaged, or a binding lacks an end. */
  put(id: number, bytes: Uint8Array): void {
    const row = unpackRow(bytes);
    const graph = this.ownGraphOf(row[1]);
    this.#rowless.delete(graph.vhostId);
    const item = this.#read(graph, id, row);
    if (!this.items.has(id)) graph.rowCount += 1;
    this.items.set(id, item);
    this.graphs.set(graph.vhostId, graph);
  }

  /** The bindings of an exchange or a queue are deleted before it. */
  delete(id: number): void {
    const item = this.items.get(id);
    const graph = item && this.graphs.get(item instanceof Binding ? item.source.vhostId : item.vhostId);
    if (item === undefined || graph === undefined) return;
    this.items.delete(id);
    if (item instanceof Binding) {
      item.source.remove(item);
      this.#count(graph, 'bindings', -1);
    } else if (item instanceof Queue) {
      graph.queues.delete(item.entry.name);
      this.byStorage.delete(item.entry.storage);
    } else if (item instanceof Policy) graph.policies.delete(policyKey(item.spec));
    else if (isPredeclared(item.entry.name)) this.#setExchange(item, NO_ROW, item.entry, '');
    else {
      graph.exchanges.delete(item.entry.name);
      this.#count(graph, 'exchanges', -1);
    }
    graph.rowCount -= 1;
    if (graph.rowCount === 0) this.graphs.delete(graph.vhostId);
  }

  #count(graph: Graph, kind: 'exchanges' | 'bindings', change: 1 | -1): void {
    this.counts[kind] += change;
    graph.counts[kind] += change;
  }

  #read(graph: Graph, id: number, row: Row): Item {
    switch (row[0]) {
      case 'x':
        return this.#readExchange(graph, id, row);
      case 'q':
        return this.#readQueue(graph, id, row);
      case 'b':
        return this.#readBinding(graph, id, row);
      case 'p': {
        const policy = new Policy(id, graph.vhostId, row[2]);
        graph.policies.set(policyKey(policy.spec), policy);
        return policy;
      }
      default:
        throw new Error('the row is of an unknown kind');
    }
  }

  #readExchange(graph: Graph, id: number, [, , name, flags, args, applied, type]: Extract<Row, { 0: 'x' }>): Exchange {
    const entry: ExchangeEntry = {
      name,
      type,
      isDurable: (flags & FLAG.durable) !== 0,
      isAutoDelete: (flags & FLAG.autoDelete) !== 0,
      isInternal: (flags & FLAG.internal) !== 0,
      arguments: readArguments(args),
      policy: null,
    };
    const exchange = graph.exchanges.get(name) ?? new Exchange(graph.vhostId, entry);
    this.#setExchange(exchange, id, entry, applied);
    if (!graph.exchanges.has(name)) this.#count(graph, 'exchanges', 1);
    graph.exchanges.set(name, exchange);
    return exchange;
  }

  #setExchange(exchange: Exchange, id: number, entry: ExchangeEntry, applied: string): void {
    const { policy, effectivePolicy } = readApplied(applied);
    const byPolicy = effectivePolicy['alternate-exchange'];
    exchange.id = id;
    exchange.entry = { ...entry, policy };
    exchange.applied = applied;
    exchange.alternate = textIn(entry.arguments, 'alternate-exchange') ?? (typeof byPolicy === 'string' ? byPolicy : null);
  }

  #readQueue(graph: Graph, id: number, [, vhostId, name, flags, args, applied, owner, by]: Extract<Row, { 0: 'q' }>): Queue {
    const shape = this.#queueShapes.get(`${args}\n${applied}\n${by}`, () => {
      const all = readArguments(args);
      const type = typeIn(all);
      const policies = readApplied(applied);
      return {
        ...policies,
        type,
        arguments: all,
        settings: settingsOf(type, all, policies.effectivePolicy),
        applied,
        declaredBy: by ?? undefined,
      };
    });
    const entry: QueueEntry = {
      name,
      isDurable: (flags & FLAG.durable) !== 0,
      isExclusive: owner !== null,
      isAutoDelete: (flags & FLAG.autoDelete) !== 0,
      arguments: shape.arguments,
      vhostId,
      type: shape.type,
      storage: storageOf(id),
      owner,
      declaredBy: shape.declaredBy,
      settings: shape.settings,
      policy: shape.policy,
      operatorPolicy: shape.operatorPolicy,
      effectivePolicy: shape.effectivePolicy,
    };
    const queue = graph.queues.get(name) ?? new Queue(id, entry, shape.applied);
    queue.entry = entry;
    queue.applied = shape.applied;
    graph.queues.set(name, queue);
    this.byStorage.set(entry.storage, queue);
    return queue;
  }

  #readBinding(graph: Graph, id: number, [, , from, flags, args, to, routingKey]: Extract<Row, { 0: 'b' }>): Binding {
    const source = graph.exchanges.get(from);
    const destination = graph.destination((flags & FLAG.toExchange) === 0 ? 'queue' : 'exchange', to);
    if (source === undefined || destination === undefined) throw new Error('an end of the binding does not exist');
    const shared = this.#bindingArguments.get(args, () => new BindingArguments(readArguments(args)));
    const binding = new Binding(id, source, destination, routingKey, shared);
    source.add(binding);
    this.#count(graph, 'bindings', 1);
    return binding;
  }
}
