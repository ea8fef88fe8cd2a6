import type { MessagePort } from 'node:worker_threads';
import type { Clock } from '../../../base/clock.js';
import type { GateRefusal } from '../../../base/entries.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import type { ShardId } from '../../../broker/core/model.js';
import type {
  ConnectorCalls,
  ConnectorName,
  ConnectorPlan,
  ConnectorReport,
  DeadLetterPage,
  DryRun,
  DryRunRequest,
  Inspection,
  NodeConnectors,
  PushedMessages,
  TableProposal,
  TypeDescription,
} from '../../../connectors/control/ports.js';
import type { Settings } from '../../../settings/schema.js';
import { hasFormerSinks } from '../../core/migrations/former-sinks.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import type { ThreadCells } from '../../core/threads/thread-cells.js';
import type { ConnectorOrder } from './orders.js';
import { threadOfConnector } from './orders.js';
import { plansOf } from './plans.js';
import { ThreadLink } from './thread-link.js';

/** Without `connectors.threads` a node has one thread for so many shards. */
const SHARDS_PER_THREAD = 4;

export interface ConnectorThreadsOptions {
  readonly settings: () => Settings;
  readonly cells: ThreadCells;
  readonly catalogue: ThreadCatalogue;
  /** `onFull` follows. */
  readonly wantFull: () => void;
  readonly isServing: (shard: ShardId) => boolean;
  readonly connectShard: (shard: ShardId, port: MessagePort) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The connector threads of a node. A thread starts when it first has a connector or a call, so a node without either has none. */
export class ConnectorThreads implements NodeConnectors {
  readonly #options: ConnectorThreadsOptions;
  readonly #count: number;
  readonly #threads = new Map<number, ThreadLink>();
  #settings: Settings;
  #plans: readonly ConnectorPlan[] = [];
  #arePlansStale = true;
  #isStopped = false;

  constructor(options: ConnectorThreadsOptions) {
    this.#options = options;
    this.#settings = options.settings();
    this.#count = this.#settings.connectors.threads || Math.ceil(options.cells.shardCount / SHARDS_PER_THREAD);
    for (const kind of ['connector', 'rule', 'secret', 'setting', 'node'] as const)
      options.catalogue.follow(kind, () => {
        this.#arePlansStale = true;
      });
  }

  get reports(): readonly ConnectorReport[] {
    return [...this.#threads.values()].flatMap(({ reports }) => reports);
  }

  get recordsPerSecond(): number {
    let sum = 0;
    for (const { recordsPerSecond } of this.#threads.values()) sum += recordsPerSecond;
    return sum;
  }

  types(): Promise<readonly TypeDescription[]> {
    return this.#call('types');
  }

  inspect(plan: ConnectorPlan, shouldConnect: boolean, others?: readonly ConnectorPlan[]): Promise<Inspection> {
    return this.#call('inspect', plan, shouldConnect, others);
  }

  proposeTable(plan: ConnectorPlan): Promise<TableProposal> {
    return this.#call('proposeTable', plan);
  }

  dryRun(request: DryRunRequest): Promise<DryRun> {
    return this.#call('dryRun', request);
  }

  deadLetters({ tenant, name }: ConnectorName, from: number, countMax: number): Promise<DeadLetterPage> {
    return this.#call('deadLetters', { tenant, name }, from, countMax);
  }

  push({ tenant, name }: ConnectorName, messages: PushedMessages, address: string): Promise<GateRefusal | string | null> {
    return this.#call('push', { tenant, name }, messages, address);
  }

  onFull(chunks: readonly Uint8Array[]): void {
    const orders = [{ kind: 'catalogue', chunks }, this.#settingsOrder, { kind: 'plans', plans: this.#plans }] as const;
    for (const thread of this.#threads.values()) thread.introduce(orders);
  }

  onDelta(delta: Uint8Array): void {
    this.#postToAll({ kind: 'catalogue-change', delta });
  }

  onShardServing(shard: ShardId): void {
    for (const [number, thread] of this.#threads) if (this.#shardOf(number) === shard) thread.connectShard();
  }

  /** Call it about every 100 ms. */
  tick(): void {
    if (this.#isStopped) return;
    this.#follow();
    for (const thread of this.#threads.values()) thread.tick();
  }

  /** Ends the threads as a bug would. For tests. */
  failThreads(): void {
    for (const thread of this.#threads.values()) thread.fail();
  }

  /** Connectors finish their writes and store their positions, so the shards must still serve. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    const threads = [...this.#threads.values()];
    this.#threads.clear();
    await Promise.all(threads.map((thread) => thread.stop()));
  }

  get #settingsOrder(): ConnectorOrder {
    const { allow, hold_bytes_max } = this.#settings.connectors;
    return { kind: 'settings', allowed: allow, holdBytesMax: hold_bytes_max };
  }

  /** Tells the threads what has changed. */
  #follow(): void {
    const { settings, catalogue } = this.#options;
    if (settings() !== this.#settings) {
      this.#settings = settings();
      this.#postToAll(this.#settingsOrder);
    }
    if (!this.#arePlansStale) return;
    this.#arePlansStale = false;
    const plans = hasFormerSinks(catalogue.reader) ? [] : plansOf(catalogue.reader);
    this.#plans = plans.filter(({ definition }) => definition.id !== '');
    this.#postToAll({ kind: 'plans', plans: this.#plans });
    for (const plan of this.#plans) this.#threadAt(threadOfConnector(plan, this.#count));
  }

  async #call<K extends keyof ConnectorCalls>(
    name: K,
    ...args: Parameters<ConnectorCalls[K]>
  ): Promise<Awaited<ReturnType<ConnectorCalls[K]>>> {
    if (this.#isStopped) throw new BrokerError('RMQ-1046', '(the node is stopping)');
    this.#follow();
    // Both threads run the same build, so the answer has the type of the call.
    return (await this.#threadAt(0).call(name, args)) as Awaited<ReturnType<ConnectorCalls[K]>>;
  }

  #threadAt(number: number): ThreadLink {
    const { cells, wantFull, isServing, connectShard, clock, log } = this.#options;
    const shard = this.#shardOf(number);
    const thread =
      this.#threads.get(number) ??
      new ThreadLink({
        handOver: { cells: cells.memory, thread: number, threads: this.#count },
        isShardServing: () => isServing(shard),
        connectShard: (port) => connectShard(shard, port),
        wantFull,
        clock,
        log,
      });
    this.#threads.set(number, thread);
    return thread;
  }

  #shardOf(thread: number): ShardId {
    return thread % this.#options.cells.shardCount;
  }

  #postToAll(order: ConnectorOrder): void {
    for (const thread of this.#threads.values()) thread.post(order);
  }
}
