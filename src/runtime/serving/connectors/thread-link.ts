import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import type { ConnectorCalls, ConnectorReport } from '../../../connectors/control/ports.js';
import { takeThread } from '../../core/threads/early-threads.js';
import { errorOf } from '../../core/threads/fault.js';
import type { SupervisionRules, ThreadExit } from '../../core/threads/supervised-thread.js';
import { SupervisedThread } from '../../core/threads/supervised-thread.js';
import { CONNECTOR_THREAD } from '../../core/threads/thread-kinds.js';
import type { ThreadNotice } from '../../core/threads/worker.js';
import { followWorker } from '../../core/threads/worker.js';
import type { ConnectorHandOver, ConnectorNotice, ConnectorOrder } from './orders.js';
import { REPORTS_EVERY_MS } from './orders.js';

const RULES: SupervisionRules = {
  servingSilenceMsMax: 60_000,
  startingSilenceMsMax: 60_000,
  restartMs: [100, 200, 400, 800, 1600],
  stableMs: 60_000,
};
const STOP_MS_MAX = 4000;
const CALL_MS_MAX = 30_000;
const CALLS_MAX = 1024;

export interface ThreadLinkOptions {
  readonly handOver: ConnectorHandOver;
  /** `introduce` follows. */
  readonly wantFull: () => void;
  readonly isShardServing: () => boolean;
  readonly connectShard: (port: MessagePort) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

interface OpenCall {
  readonly order: ConnectorOrder;
  readonly deadlineMs: number;
  resolve(answer: unknown): void;
  reject(error: BrokerError): void;
}

/** Main's end of one connector thread. It replaces a thread that dies or hangs. */
export class ThreadLink {
  reports: readonly ConnectorReport[] = [];
  /** An estimate from the last two reports. */
  recordsPerSecond = 0;
  readonly #options: ThreadLinkOptions;
  readonly #thread: SupervisedThread<ConnectorOrder, ConnectorNotice>;
  readonly #calls = new Map<number, OpenCall>();
  #ticketLast = 0;
  /** The present thread has the catalogue. Until then it gets nothing else. */
  #isIntroduced = false;

  constructor(options: ThreadLinkOptions) {
    this.#options = options;
    this.#thread = new SupervisedThread({
      name: 'connectors',
      what: 'a connector thread',
      rules: RULES,
      clock: options.clock,
      log: options.log,
      spawn: (events) => {
        const { worker, handOver } = takeThread(CONNECTOR_THREAD);
        handOver.postMessage(options.handOver);
        options.wantFull();
        return followWorker(worker, events);
      },
      onNotice: (notice) => this.#onNotice(notice),
      onExit: (exit) => this.#onExit(exit),
    });
    this.#thread.start();
  }

  /** @param orders the whole catalogue, and all else that a thread starts from. */
  introduce(orders: readonly ConnectorOrder[]): void {
    if (!this.#thread.isRunning) return;
    const isNew = !this.#isIntroduced;
    this.#isIntroduced = true;
    if (isNew && this.#options.isShardServing()) this.connectShard();
    for (const order of orders) this.post(order);
    if (isNew) for (const { order } of this.#calls.values()) this.post(order);
  }

  post(order: ConnectorOrder): void {
    if (this.#isIntroduced) this.#thread.post(order);
  }

  connectShard(): void {
    if (!this.#isIntroduced) return;
    const { port1, port2 } = new MessageChannel();
    this.#thread.post({ kind: 'shard', port: port1 }, [port1]);
    this.#options.connectShard(port2);
  }

  call(name: keyof ConnectorCalls, args: readonly unknown[]): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.#calls.size >= CALLS_MAX) throw new BrokerError('RMQ-1046', '(too many requests are open)');
      this.#ticketLast += 1;
      const order = { kind: 'call', ticket: this.#ticketLast, name, args } as const;
      this.#calls.set(order.ticket, { order, resolve, reject, deadlineMs: this.#options.clock.monotonicMs() + CALL_MS_MAX });
      this.post(order);
    });
  }

  tick(): void {
    this.#thread.tick();
    const nowMs = this.#options.clock.monotonicMs();
    for (const [ticket, { deadlineMs }] of this.#calls)
      if (deadlineMs <= nowMs) this.#take(ticket)?.reject(new BrokerError('RMQ-1046', `(no answer within ${CALL_MS_MAX / 1000} s)`));
  }

  /** Ends the thread as a bug would. For tests. */
  fail(): void {
    this.#thread.terminate();
  }

  stop(): Promise<void> {
    return this.#thread.stop({ kind: 'stop' }, STOP_MS_MAX);
  }

  #onNotice(notice: ConnectorNotice | ThreadNotice): void {
    this.#thread.becomeServing();
    if (notice.kind === 'reports') this.#takeReports(notice.reports);
    else if (notice.kind === 'answer') this.#take(notice.ticket)?.resolve(notice.answer);
    else if (notice.kind === 'refusal') this.#take(notice.ticket)?.reject(errorOf(notice.fault));
  }

  #takeReports(reports: readonly ConnectorReport[]): void {
    const recordsIn = (all: readonly ConnectorReport[]): number => all.reduce((sum, { counts }) => sum + counts.records, 0);
    this.recordsPerSecond = (Math.max(0, recordsIn(reports) - recordsIn(this.reports)) * 1000) / REPORTS_EVERY_MS;
    this.reports = reports;
  }

  #take(ticket: number): OpenCall | undefined {
    const call = this.#calls.get(ticket);
    this.#calls.delete(ticket);
    return call;
  }

  #onExit({ isExpected, exitCode, lastWords }: ThreadExit): BrokerError | null {
    this.#isIntroduced = false;
    this.reports = [];
    for (const ticket of this.#calls.keys()) this.#take(ticket)?.reject(new BrokerError('RMQ-1046', '(the connector thread has ended)'));
    return isExpected ? null : new BrokerError('RMQ-1045', `(exit code ${exitCode})`, { cause: lastWords });
  }
}
