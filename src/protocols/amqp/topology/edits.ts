import { assert } from '../../../base/assert.js';
import type { Task } from '../../../base/task.js';
import type { GroupLog, StateTable } from '../../../journal/ports.js';
import { declarersAfter, type VhostFacts } from './declarations.js';
import { type Few, itemsOf, withItem, withoutItem } from './few.js';
import { type Binding, type Exchange, type Graph, isPredeclared, NO_ROW, policyKey, type Queue } from './graph.js';
import { RowMemory } from './limits.js';
import { matchPolicies } from './policies.js';
import type { Change, OwnerId } from './ports.js';
import { completeQueue, typeIn } from './queue-arguments.js';
import { optionsOf } from './queue-options.js';
import { Releases } from './releases.js';
import type { TopologyHost } from './requests.js';
import {
  bindingRow,
  exchangeRow,
  type NewQueue,
  packRow,
  policyRow,
  queueRow,
  REVISION_KEY,
  type Row,
  readApplied,
  storageOf,
  TABLE,
  textOfApplied,
} from './rows.js';
import { TopologyState } from './state.js';

/**
 * Writes the home's rows, together with the orders for the broker's queues. Its state includes what is not committed yet.
 * The rows are consistent wherever a task pauses.
 */
export class Edits {
  readonly state: TopologyState = new TopologyState();
  readonly releases: Releases;
  /** The exclusive queues of each connection. */
  readonly owned: Map<OwnerId, Few<Queue>> = new Map();
  revision: number;
  readonly memory: RowMemory = new RowMemory();
  readonly #host: TopologyHost;
  readonly #log: GroupLog;
  readonly #table: StateTable;

  constructor(host: TopologyHost, log: GroupLog) {
    this.#host = host;
    this.#log = log;
    this.#table = log.table(TABLE);
    this.revision = Number(Buffer.from(this.#table.get(REVISION_KEY) ?? []).toString());
    this.releases = new Releases(host, log, this.revision);
  }

  rowOf(id: number): Uint8Array | null {
    return this.#table.get(String(id)) ?? null;
  }

  /** Builds the state from the table. */
  *restore(): Task {
    const ids: number[] = [];
    for (const [key] of this.#table.entries()) if (key !== REVISION_KEY) ids.push(Number(key));
    for (const id of Float64Array.from(ids).sort()) {
      const row = this.rowOf(id) ?? new Uint8Array(0);
      this.revision = Math.max(this.revision, id);
      try {
        this.state.put(id, row);
        this.memory.count(row, 1);
      } catch (error) {
        this.#host.log.error('amqp.topology-damaged', 'a stored exchange, queue, binding or policy cannot be read, and is ignored', {
          id,
          error,
        });
      }
      const queue = this.state.byStorage.get(storageOf(id));
      if (queue !== undefined) this.#noteOwner(queue);
      yield;
    }
  }

  /** @param change one that `judge` has found to be needed. */
  *apply(vhost: VhostFacts, change: Change): Task {
    const graph = this.state.graphOf(vhost.id);
    switch (change.kind) {
      case 'declare-exchange': {
        const applied = yield* matchPolicies(graph.policies.values(), 'exchange', change.exchange.name);
        this.#put(NO_ROW, exchangeRow(vhost.id, change.exchange, applied));
        return;
      }
      case 'delete-exchange':
        return yield* this.deleteExchange(existing(graph.exchanges.get(change.name)));
      case 'declare-queue': {
        const declaredBy = declarersAfter(graph, change);
        if (declaredBy !== null) {
          const { id, entry, applied } = existing(graph.queues.get(change.queue.name));
          this.#put(id, queueRow(vhost.id, { ...entry, declaredBy }, readApplied(applied)));
          return;
        }
        const owner = change.queue.isExclusive ? change.owner : null;
        return yield* this.#declareQueue(vhost.id, { ...completeQueue(vhost, change.queue), owner, declaredBy: change.declaredBy });
      }
      case 'delete-queue':
        return yield* this.deleteQueue(existing(this.state.byStorage.get(change.storage)));
      case 'bind':
        this.#put(NO_ROW, bindingRow(vhost.id, change.binding));
        return;
      case 'unbind':
        return yield* this.#unbind([existing(graph.findBinding(change.binding))]);
      case 'put-policy':
        this.#put(graph.policies.get(policyKey(change.policy))?.id ?? NO_ROW, policyRow(vhost.id, change.policy));
        return yield* this.applyPolicies(vhost.id);
      case 'delete-policy':
        this.#delete(existing(graph.policies.get(policyKey(change))).id);
        return yield* this.applyPolicies(vhost.id);
      case 'release-owner':
        return yield* this.releaseOwner(change.owner);
    }
  }

  /** @param existsInBroker false if the broker has deleted its queue already. */
  *deleteQueue(queue: Queue, existsInBroker = true): Task {
    const { storage, type, owner } = queue.entry;
    yield* this.#unbind(itemsOf(queue.inbound));
    this.#delete(queue.id);
    if (existsInBroker && type !== 'stream') this.releases.order({ kind: 'delete', queue: storage });
    if (owner === null) return;
    const others = withoutItem(this.owned.get(owner), queue);
    if (others === undefined) this.owned.delete(owner);
    else this.owned.set(owner, others);
  }

  *deleteExchange(exchange: Exchange): Task {
    yield* this.#unbind([], new Set([exchange]));
  }

  *releaseOwner(owner: OwnerId): Task {
    for (const queue of itemsOf(this.owned.get(owner))) {
      yield* this.deleteQueue(queue);
      yield;
    }
  }

  /** Deletes the queues and exchanges that `isMeant` selects, with their bindings. */
  *sweep(graph: Graph, isMeant: (entry: { readonly isDurable: boolean }) => boolean): Task {
    for (const queue of graph.queues.values()) {
      if (isMeant(queue.entry)) yield* this.deleteQueue(queue);
      yield;
    }
    for (const exchange of graph.exchanges.values()) {
      if (isMeant(exchange.entry)) yield* this.deleteExchange(exchange);
      yield;
    }
  }

  *deleteVhost(graph: Graph): Task {
    yield* this.sweep(graph, () => true);
    for (const { id } of graph.policies.values()) {
      this.#delete(id);
      yield;
    }
  }

  /** Rewrites the queues and exchanges whose rows do not agree with the vhost's policies. */
  *applyPolicies(vhostId: number): Task {
    const graph = this.state.graphOf(vhostId);
    for (const queue of graph.queues.values()) {
      const { entry } = queue;
      const applied = yield* matchPolicies(graph.policies.values(), entry.type, entry.name);
      if (textOfApplied(applied) !== queue.applied) {
        this.#put(queue.id, queueRow(vhostId, entry, applied));
        this.#orderOptions('configure', queue);
      }
      yield;
    }
    for (const exchange of graph.exchanges.values()) {
      const { entry, id } = exchange;
      if (entry.name === '') continue;
      const applied = yield* matchPolicies(graph.policies.values(), 'exchange', entry.name);
      const text = textOfApplied(applied);
      if (text === '' && id !== NO_ROW && isPredeclared(entry.name)) this.#delete(id);
      else if (text !== exchange.applied) this.#put(id, exchangeRow(vhostId, entry, applied));
      yield;
    }
  }

  *#declareQueue(vhostId: number, spec: NewQueue): Task {
    const applied = yield* matchPolicies(this.state.graphOf(vhostId).policies.values(), typeIn(spec.arguments), spec.name);
    this.#skipUnavailableIds();
    const id = this.#put(NO_ROW, queueRow(vhostId, spec, applied));
    const queue = existing(this.state.byStorage.get(storageOf(id)));
    this.#noteOwner(queue);
    this.#orderOptions('put', queue);
  }

  /**
   * Deletes bindings and exchanges. An auto-delete exchange that loses its last binding joins the `doomed` ones, and the bindings to it may
   * doom others in turn.
   */
  *#unbind(bindings: Iterable<Binding>, doomed: Set<Exchange> = new Set()): Task {
    yield* this.#deleteBindings(bindings, doomed);
    for (const exchange of doomed) {
      yield* this.#deleteBindings(itemsOf(exchange.inbound), doomed);
      yield* this.#deleteBindings(exchange.bindings, doomed);
      if (exchange.id !== NO_ROW) this.#delete(exchange.id);
    }
  }

  *#deleteBindings(bindings: Iterable<Binding>, doomed: Set<Exchange>): Task {
    for (const { id, source } of bindings) {
      yield;
      this.#delete(id);
      if (!source.entry.isAutoDelete || source.bindings.size > 0 || doomed.has(source)) continue;
      // Where it can, the exchange goes in the same step as its last binding, so that no crash comes between the two.
      if (source.inbound === undefined) this.#delete(source.id);
      else doomed.add(source);
    }
  }

  /** The id of a queue chooses its log group. The group of this home is never down, so the search ends. */
  #skipUnavailableIds(): void {
    const { peers, queues } = this.#host;
    while (peers.isDown(queues.groupOf(storageOf(this.revision + 1)))) this.revision += 1;
  }

  #orderOptions(kind: 'put' | 'configure', { entry }: Queue): void {
    if (entry.type !== 'stream') this.releases.order({ kind, queue: entry.storage, options: optionsOf(entry, this.#log.id) });
  }

  #noteOwner(queue: Queue): void {
    const { owner } = queue.entry;
    if (owner !== null) this.owned.set(owner, withItem(this.owned.get(owner), queue));
  }

  /** @param known the id of the row that is replaced, or NO_ROW. @returns the id of the row. */
  #put(known: number, row: Row): number {
    const id = known === NO_ROW ? this.revision + 1 : known;
    const bytes = packRow(row);
    this.#note(id, bytes);
    this.#table.put(String(id), bytes);
    this.state.put(id, bytes);
    return id;
  }

  #delete(id: number): void {
    this.#note(id, null);
    this.#table.delete(String(id));
    this.state.delete(id);
  }

  #note(id: number, row: Uint8Array | null): void {
    this.memory.count(this.rowOf(id), -1);
    this.memory.count(row, 1);
    this.revision += 1;
    this.#table.put(REVISION_KEY, new TextEncoder().encode(String(this.revision)));
    this.releases.add([id, row]);
  }
}

function existing<Item>(item: Item | undefined): Item {
  assert(item !== undefined, 'a change is applied to the state by which it was judged');
  return item;
}
