import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { assert } from '../../../base/assert.js';
import { SystemClock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import type { Settings } from '../../../settings/schema.js';
import { errorOf } from '../../core/threads/fault.js';
import { levelIndexOf } from '../../core/threads/port-logger.js';
import { SupervisedThread, type ThreadExit } from '../../core/threads/supervised-thread.js';
import { ThreadCells } from '../../core/threads/thread-cells.js';
import type { Thread, ThreadEvents } from '../../core/threads/worker.js';
import type { PeerFiles } from '../../core/tls/read-material.js';
import type { ClusterPlan } from '../formation/ports.js';
import { advertisedAddressOf, listenAddressOf } from './address.js';
import type { HubOrder, HubReport } from './orders.js';
import type { Hub } from './ports.js';
import { type SpawnHub, spawnHub } from './spawn.js';

const RULES = { servingSilenceMsMax: 10_000, startingSilenceMsMax: 60_000, restartMs: [0, 500, 2000], stableMs: 10_000 } as const;
/** After this many replacements in a row that could not start, the node gives up. */
const FAILED_STARTS_MAX = 5;
const STOP_MS_MAX = 2000;

export interface HubThreadOptions {
  readonly settings: () => Settings;
  readonly log: Logger;
  readonly spawn?: SpawnHub;
}

/** What exists from `start` to `stop`. */
interface Run {
  plan: ClusterPlan;
  readonly thread: SupervisedThread<HubOrder, HubReport>;
  readonly cells: ThreadCells;
  /** The promise of `start`, until it is settled. */
  starting: { resolve(address: string): void; reject(error: BrokerError): void } | null;
  /** Why the current thread could not start. */
  fault: BrokerError | null;
}

/** The main thread's end of the hub. It starts the hub thread, and replaces it when it crashes or hangs. */
export class HubThread implements Hub<MessagePort> {
  onReplaced: (address: string) => void = () => {};
  /** Called once if the thread cannot be replaced. */
  onFatal: (error: unknown) => void = () => {};
  readonly #options: HubThreadOptions;
  readonly #sessionCounter = new SharedArrayBuffer(4);
  /** The hub's ends of ports that were opened while no thread ran, by thread. */
  readonly #waitingPorts = new Map<number, MessagePort>();
  #peerFiles: PeerFiles | undefined;
  #run: Run | null = null;
  #lastPort = 0;

  constructor(options: HubThreadOptions) {
    this.#options = options;
  }

  start(plan: ClusterPlan): Promise<string> {
    assert(this.#run === null, 'the hub is stopped before it starts again');
    const { log } = this.#options;
    return new Promise((resolve, reject) => {
      const thread = new SupervisedThread<HubOrder, HubReport>({
        name: 'hub',
        what: 'the thread of the cluster links',
        rules: RULES,
        clock: new SystemClock(),
        log,
        spawn: (events) => this.#spawn(run, events),
        onNotice: (report) => this.#onReport(run, report),
        onExit: (exit) => this.#onExit(run, exit),
        onUnstoppable: () => this.#giveUp(run, new BrokerError('RMQ-1014', '(the thread of the cluster links cannot be terminated)')),
      });
      const run: Run = { plan, thread, cells: ThreadCells.create(1), starting: { resolve, reject }, fault: null };
      run.cells.logLevel = levelIndexOf(log);
      this.#run = run;
      thread.start();
    });
  }

  /** Every 100 ms. */
  tick(): void {
    if (this.#run === null) return;
    this.#run.cells.logLevel = levelIndexOf(this.#options.log);
    this.#run.thread.tick();
  }

  takePlan(plan: ClusterPlan): void {
    if (this.#run === null) return;
    this.#run.plan = plan;
    this.#run.thread.post({ kind: 'plan', plan });
  }

  openPort(thread: number): MessagePort {
    const { port1, port2 } = new MessageChannel();
    if (this.#run?.thread.isRunning) this.#run.thread.post({ kind: 'port', thread, port: port1 }, [port1]);
    else {
      this.#waitingPorts.get(thread)?.close();
      this.#waitingPorts.set(thread, port1);
    }
    return port2;
  }

  /** New connections use these certificates. A thread that starts later gets them too, because the files may be invalid by then. */
  renew(files: PeerFiles): void {
    this.#peerFiles = files;
    this.#run?.thread.post({ kind: 'tls', files });
  }

  async stop(): Promise<void> {
    for (const port of this.#waitingPorts.values()) port.close();
    this.#waitingPorts.clear();
    const run = this.#run;
    if (run === null) return;
    this.#run = null;
    run.starting?.reject(new BrokerError('RMQ-1003', '(the cluster links were stopped before their port was open)'));
    run.starting = null;
    await run.thread.stop({ kind: 'stop' }, STOP_MS_MAX);
  }

  #spawn(run: Run, events: ThreadEvents<HubReport>): Thread<HubOrder> {
    const settings = this.#options.settings();
    run.fault = null;
    const thread = (this.#options.spawn ?? spawnHub)(
      {
        plan: run.plan,
        listen: listenAddressOf(settings, this.#lastPort),
        token: settings.metadata.token,
        tls: settings.grpc.tls,
        peerFiles: this.#peerFiles,
        cells: run.cells.memory,
        sessionCounter: this.#sessionCounter,
      },
      events,
    );
    for (const [number, port] of this.#waitingPorts) thread.post({ kind: 'port', thread: number, port }, [port]);
    this.#waitingPorts.clear();
    return thread;
  }

  #onReport(run: Run, report: HubReport): void {
    if (report.kind === 'fatal') run.fault = errorOf(report.fault);
    if (report.kind !== 'listening' || run.thread.becomeServing() === null) return;
    this.#lastPort = report.port;
    const address = advertisedAddressOf(this.#options.settings(), report.port);
    const { starting } = run;
    run.starting = null;
    if (starting === null) this.onReplaced(address);
    else starting.resolve(address);
  }

  /** @returns the error to log, if another thread takes its place. */
  #onExit(run: Run, { exitCode, isExpected, lastWords, failedStarts }: ThreadExit): BrokerError | null {
    if (isExpected || run !== this.#run) return null;
    const detail = `(the thread of the cluster links exited with code ${exitCode})`;
    if (run.starting === null && failedStarts < FAILED_STARTS_MAX)
      return run.fault ?? new BrokerError('RMQ-1013', detail, { cause: lastWords });
    this.#giveUp(run, run.fault ?? new BrokerError('RMQ-1014', detail, { cause: lastWords }));
    return null;
  }

  #giveUp(run: Run, error: BrokerError): void {
    this.#run = null;
    if (run.starting === null) this.onFatal(error);
    else run.starting.reject(error);
  }
}
