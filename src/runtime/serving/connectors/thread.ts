import { isDeepStrictEqual } from 'node:util';
import type { MessagePort } from 'node:worker_threads';
import { connectorCalls } from '../../../connectors/control/calls.js';
import type { ConnectorCalls, ConnectorPlan } from '../../../connectors/control/ports.js';
import { RunningConnectors } from '../../../connectors/control/running-connectors.js';
import { redactorOf } from '../../../connectors/delivery/faults.js';
import type { AskBroker } from '../../../connectors/delivery/ports.js';
import { faultOf } from '../../core/threads/fault.js';
import { PortLogger } from '../../core/threads/port-logger.js';
import { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import { ThreadCells } from '../../core/threads/thread-cells.js';
import type { ThreadNotice } from '../../core/threads/worker.js';
import { Gateway } from './gateway.js';
import type { ConnectorHandOver, ConnectorNotice, ConnectorOrder } from './orders.js';
import { REPORTS_EVERY_MS, threadOfConnector } from './orders.js';
import { ThreadSite } from './thread-site.js';

/** Runs connectors on this thread until main ends it. */
export async function runConnectors(handOver: ConnectorHandOver, port: MessagePort): Promise<void> {
  const thread = new ConnectorThread(handOver, (notice) => port.postMessage(notice));
  process.on('uncaughtException', (error) => thread.fail(error));
  port.on('message', (order: ConnectorOrder) => thread.onOrder(order));
  setInterval(() => thread.onTick(), REPORTS_EVERY_MS);
}

export function isConnectorHandOver(value: unknown): value is ConnectorHandOver {
  return typeof value === 'object' && value !== null && 'cells' in value && 'threads' in value;
}

class ConnectorThread {
  readonly #handOver: ConnectorHandOver;
  readonly #post: (notice: ConnectorNotice | ThreadNotice) => void;
  readonly #catalogue = new ThreadCatalogue();
  readonly #gateway = new Gateway();
  readonly #site: ThreadSite;
  readonly #running: RunningConnectors;
  readonly #calls: ConnectorCalls;
  #plans: readonly ConnectorPlan[] = [];

  constructor(handOver: ConnectorHandOver, post: (notice: ConnectorNotice | ThreadNotice) => void) {
    this.#handOver = handOver;
    this.#post = post;
    const log = new PortLogger(post, new ThreadCells(handOver.cells));
    this.#site = new ThreadSite(this.#catalogue, this.#gateway.ask.bind(this.#gateway) as AskBroker, log);
    this.#running = new RunningConnectors(this.#site);
    this.#calls = connectorCalls(this.#site, () => this.#plans);
  }

  onOrder(order: ConnectorOrder): void {
    switch (order.kind) {
      case 'catalogue':
        this.#catalogue.load(order.chunks);
        return;
      case 'catalogue-change':
        this.#catalogue.apply(order.delta);
        return;
      case 'settings':
        this.#takeSettings(order.allowed, order.holdBytesMax);
        return;
      case 'plans':
        this.#takePlans(order.plans);
        return;
      case 'shard':
        this.#gateway.connect(order.port);
        return;
      case 'call':
        void this.#answer(order);
        return;
      case 'stop':
        this.#plans = [];
        void this.#running.take([]).then(() => process.exit(0));
    }
  }

  onTick(): void {
    this.#post({ kind: 'reports', reports: this.#running.reports });
    void this.#place();
  }

  /** The error of a client library may have its configuration attached, so only its text is passed on. */
  fail(error: unknown): never {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#post({ kind: 'failed', error: new Error(this.#plans.reduce((rest, plan) => redactorOf(plan)(rest), text)) });
    process.exit(1);
  }

  /** Restricted connectors connect again when the list changes, so that a removed entry takes effect. */
  #takeSettings(allowed: readonly string[], holdBytesMax: number): void {
    if (!isDeepStrictEqual(allowed, this.#site.allowed))
      this.#plans = this.#plans.map((plan) => (plan.definition.isRestricted ? { ...plan } : plan));
    this.#site.allowed = allowed;
    this.#site.holdBytesMax = holdBytesMax;
  }

  /** An unchanged plan stays the same object, so that its connector runs on. */
  #takePlans(plans: readonly ConnectorPlan[]): void {
    const before = new Map(this.#plans.map((plan) => [plan.definition.id, plan]));
    this.#plans = plans.map((plan) => {
      const known = before.get(plan.definition.id);
      return known !== undefined && isDeepStrictEqual(known, plan) ? known : plan;
    });
    void this.#place();
  }

  async #place(): Promise<void> {
    const { thread, threads } = this.#handOver;
    const plans = this.#plans;
    const own = plans.filter((plan) => threadOfConnector(plan, threads) === thread);
    const ids = own.map(({ definition }) => definition.id);
    // While the shard restarts, everything stays where it is.
    const areHere = ids.length === 0 ? [] : await this.#gateway.ask('hosts', ids).catch(() => []);
    if (plans === this.#plans) await this.#running.take(own.filter((_, at) => areHere[at] ?? this.#running.has(ids[at])));
  }

  async #answer({ ticket, name, args }: Extract<ConnectorOrder, { kind: 'call' }>): Promise<void> {
    try {
      this.#post({ kind: 'answer', ticket, answer: await Reflect.apply(this.#calls[name], this.#calls, args) });
    } catch (error) {
      this.#post({ kind: 'refusal', ticket, fault: faultOf(error, 'RMQ-1046') });
    }
  }
}
