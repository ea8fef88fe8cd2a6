import { homeOf } from '../../../../src/broker/core/leadership/ports.js';
import { Refusal } from '../../../../src/protocols/amqp/message/refusal.js';
import type { Change, OwnerId, Topology, VhostView } from '../../../../src/protocols/amqp/topology/ports.js';
import { optionsOf } from '../../../../src/protocols/amqp/topology/queue-options.js';
import { HOME_KEY } from '../../../../src/protocols/amqp/topology/shard-topology.js';
import type { OpenProtocol } from '../../../../src/runtime/serving/shard/parts.js';
import { messageOf, QueueEngine } from '../../../broker/queues/queue-engine.js';
import { bind, deleteExchange, exchange, linesOf, policy, queue, unbind, VHOST } from '../../../protocols/amqp/topology/changes.js';
import { Stored } from '../../../protocols/amqp/topology/stored.js';
import { mayLaneBeDown } from '../checkers/refusals.js';
import type { History } from '../history.js';
import type { Actor } from '../scheduler.js';

const TICK_MS = 100;
/** The shard of an idle lane runs four ticks at once (src/runtime/cluster/member/bundled-ticks.ts). A shard that pauses for longer has ended. */
const TICK_PAUSE_MS_MAX = 5 * TICK_MS;
const ACTIONS_PER_TICK = 3;
/** Queues expire within this time. A cluster also waits for fronts that are gone. */
const QUIET_MS = 2000;
const QUIET_CLUSTER_MS = 13_000;

/** A durable queue that only one client touches. While a change of it is unanswered, it may exist or not. */
type Fate = 'declaring' | 'exists' | 'deleting' | 'deleted';

/** What the clients of all shards share. */
interface Ledger {
  readonly history: History;
  readonly isCluster: boolean;
  readonly clients: TopologyClient[];
  readonly fates: Map<string, Fate>;
  report(kind: string, text: string): void;
}

/** Clients that declare and delete. They use the port of their shard directly, so they die with it as connections do. */
export class TopologyCrowd {
  readonly #ledger: Ledger;

  constructor(history: History, isCluster: boolean) {
    const report = (kind: string, text: string): void => void history.topology.faults.push({ kind, text });
    this.#ledger = { history, isCluster, clients: [], fates: new Map(), report };
  }

  protocolsOf(thread: Actor): OpenProtocol[] {
    return [(broker, _take, amqp) => new TopologyClient(new QueueEngine(broker, amqp, 'topology'), thread, this.#ledger).engine];
  }

  /** Compares the copies, the table of the home and the broker's queues, when everything has come to rest. */
  async audit(director: Actor): Promise<void> {
    const { clients, fates, isCluster, report } = this.#ledger;
    await director.sleep(isCluster ? QUIET_CLUSTER_MS : QUIET_MS);
    const living = clients.filter(({ tickedMs }) => director.nowMs - tickedMs <= TICK_PAUSE_MS_MAX);
    const stored = new Stored(living.map(({ engine }) => engine.context));
    const home = homeOf(living[0].engine.context.journal, HOME_KEY);
    const view = stored.view(VHOST.id);
    const lines = linesOf(view).join('\n');
    for (const { name, topology, unanswered, isMember } of living) {
      if (!isMember) continue;
      if (!topology.isReady || unanswered > 0) report('stuck', `${name} is not ready, or has ${unanswered} unanswered changes`);
      else if (linesOf(topology.view(VHOST.id)).join('\n') !== lines) report('copy differs from the home', name);
    }
    for (const storage of stored.queues.keys()) if (!stored.state.byStorage.has(storage)) report('queue without entry', storage);
    const owners = new Set(living.map(({ owner }) => owner));
    const policyName = [...view.policies()][0]?.name ?? null;
    for (const entry of view.queues()) {
      const options = stored.queues.get(entry.storage);
      if (options === undefined) report('entry without queue', entry.name);
      else if (JSON.stringify(options) !== JSON.stringify(optionsOf(entry, home))) report('options differ from the entry', entry.name);
      if (entry.owner !== null && !owners.has(entry.owner)) report('exclusive queue outlives its connection', entry.name);
      if (entry.policy !== policyName) report('policy is not applied', entry.name);
    }
    for (const [name, fate] of fates)
      if (fate === (view.queue(name) === undefined ? 'exists' : 'deleted')) report('answered change is lost', `${name} ${fate}`);
    for (const client of living) client.checkOwnQueues(view);
  }
}

class TopologyClient {
  readonly name: string;
  readonly engine: QueueEngine;
  readonly topology: Topology;
  tickedMs = Number.NEGATIVE_INFINITY;
  unanswered = 0;
  /** Its present connection. */
  owner: OwnerId | null = null;
  readonly #thread: Actor;
  readonly #ledger: Ledger;
  /** Its durable queues that exist, and the exclusive ones of its present connection. */
  readonly #durable: string[] = [];
  #exclusive: string[] = [];
  #count = 0;

  constructor(engine: QueueEngine, thread: Actor, ledger: Ledger) {
    this.name = `client ${ledger.clients.length}`;
    this.engine = engine;
    this.topology = engine.amqp.topology;
    this.#thread = thread;
    this.#ledger = ledger;
    ledger.clients.push(this);
    engine.afterTick = () => this.#onTick();
    this.topology.onChanged(() => this.#probe());
  }

  /** A node that has yet to join a cluster has a topology of its own. */
  get isMember(): boolean {
    return !this.#ledger.isCluster || this.engine.context.peers.isClustered;
  }

  checkOwnQueues(view: VhostView): void {
    for (const name of this.#exclusive) if (view.queue(name) === undefined) this.#ledger.report('exclusive queue is lost', name);
  }

  get #isServing(): boolean {
    const { context, isDraining } = this.engine;
    return !isDraining && context.unavailable === null && this.isMember && (!this.#ledger.isCluster || context.led.size === 0);
  }

  #onTick(): void {
    const thread = this.#thread;
    this.tickedMs = thread.nowMs;
    if (!this.#isServing) this.#disconnect();
    else
      for (let count = 0; count < ACTIONS_PER_TICK; count += 1)
        thread.after(thread.random.nextFraction() * TICK_MS, () => this.engine.context.later(() => this.#act()));
  }

  #act(): void {
    if (!this.#isServing || this.#ledger.history.queues.isEnding || this.unanswered >= 8) return;
    const { random } = this.#thread;
    const actions = [this.#declareDurable, this.#deleteDurable, this.#declareExclusive, this.#changeShared, this.#changeShared];
    if (random.below(20) === 0) this.#disconnect();
    else actions[random.below(actions.length)].call(this);
  }

  #declareDurable(): void {
    const name = this.#newName();
    this.#ledger.fates.set(name, 'declaring');
    this.#change(queue(name), () => {
      this.#durable.push(name);
      this.#note(name, 'exists');
    });
  }

  #deleteDurable(): void {
    const name = this.topology.isReady ? this.#durable.shift() : undefined;
    if (name === undefined) return;
    const entry = this.topology.view(VHOST.id).queue(name);
    if (entry === undefined) {
      this.#ledger.report('answered change is lost', `${name} is gone`);
      return;
    }
    this.#ledger.fates.set(name, 'deleting');
    this.#change({ kind: 'delete-queue', storage: entry.storage }, () => this.#note(name, 'deleted'));
  }

  #declareExclusive(): void {
    const name = this.#newName();
    const exclusive = this.#exclusive;
    this.owner ??= this.topology.newOwner();
    this.#change(queue(name, {}, { isExclusive: true }, this.owner), () => exclusive.push(name));
  }

  #disconnect(): void {
    const { owner } = this;
    this.owner = null;
    this.#exclusive = [];
    if (owner !== null) this.#change({ kind: 'release-owner', owner });
  }

  /** All clients race for these few names. */
  #changeShared(): void {
    const { random } = this.#thread;
    const [x, y, q] = [random.below(3), random.below(3), random.below(4)];
    const binding = [`x${x}`, random.below(4) === 0 ? `x:x${y}` : `q${q}`, `key.${random.below(2)}.#`] as const;
    const declareExchange = exchange(`x${x}`, 'topic', {}, { isAutoDelete: x === 0, isDurable: x !== 1 });
    const declareQueue = queue(`q${q}`, q < 2 ? { 'x-expires': 300 } : {}, { isDurable: q % 2 === 0 });
    const changes: readonly Change[] = [
      ...[declareExchange, declareExchange, declareQueue, declareQueue, bind(...binding), bind(...binding), bind(...binding)],
      unbind(...binding),
      deleteExchange(`x${y}`),
      policy('limit', '', { 'max-length': 10 + q }),
      { kind: 'delete-policy', name: 'limit', isOperator: false },
    ];
    this.#change(changes[random.below(changes.length)]);
  }

  /** When the answer comes, every copy that is ready has the change. In a cluster, a front may not have noticed yet that it is cut off. */
  #note(name: string, fate: Fate): void {
    const { fates, clients, isCluster, report } = this.#ledger;
    fates.set(name, fate);
    for (const client of isCluster ? [this] : clients) {
      if (!client.#thread.isAlive || !client.topology.isReady) continue;
      if ((client.topology.view(VHOST.id).queue(name) !== undefined) !== (fate === 'exists'))
        report('ready copy lacks an answered change', `${client.name}: ${name} ${fate}`);
    }
  }

  /** Publishes to each durable queue as soon as it is seen, and before its declaration is answered. */
  #probe(): void {
    const { fates, report } = this.#ledger;
    for (const { name, storage } of this.topology.view(VHOST.id).queues()) {
      if (fates.get(name) !== 'declaring') continue;
      this.engine.queues.publish(storage, [messageOf(name)], ([outcome]) => {
        if (outcome === 'no-queue' && !fates.get(name)?.startsWith('delet')) report('queue is seen before it exists', name);
      });
    }
  }

  #change(change: Change, onMade: () => void = () => {}): void {
    this.unanswered += 1;
    this.topology.change(VHOST, change, (result) => {
      this.unanswered -= 1;
      this.#ledger.history.topology.changes += 1;
      const expected = ['NOT_FOUND', 'RESOURCE_ERROR'];
      if (mayLaneBeDown(this.#ledger.history, this.#thread.nowMs)) expected.push('RESOURCE_LOCKED');
      if (!(result instanceof Refusal)) onMade();
      else if (!expected.includes(result.reply)) this.#ledger.report('refused', result.text);
    });
  }

  #newName(): string {
    this.#count += 1;
    return `${this.name} queue ${this.#count}`;
  }
}
