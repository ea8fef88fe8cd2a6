import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { SourceTested } from '../../auth/chain/test-source.js';
import { makeVerified, verifiedCounts } from '../../auth/passwords/verified-memory.js';
import type { ConnectFacts } from '../../auth/ports.js';
import type { Clock } from '../../base/clock.js';
import { BrokerError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { ShardId } from '../../broker/core/model.js';
import { chainOf, takesAnonymous, UNVERIFIED_SOURCE } from '../../settings/auth-chain.js';
import type { Settings } from '../../settings/schema.js';
import { errorOf } from '../core/threads/fault.js';
import { SupervisedThread, type SupervisionRules, type ThreadExit } from '../core/threads/supervised-thread.js';
import type { Thread } from '../core/threads/worker.js';
import type { AuthHandOver, AuthNotice, AuthOrder, AuthStatus } from '../serving/auth/orders.js';
import type { SpawnAuth } from '../serving/auth/spawn.js';
import type { ShardOrder } from '../serving/shard/orders.js';

/** It reports each second. Silent for this long it hangs: nobody could log in until it is ended. */
export const AUTH_SILENCE_MS_MAX = 10_000;
/** A thread that opens its sources may take its time. */
const RULES: SupervisionRules = {
  servingSilenceMsMax: AUTH_SILENCE_MS_MAX,
  startingSilenceMsMax: Number.POSITIVE_INFINITY,
  restartMs: [100, 200, 400, 800, 1600],
  stableMs: 60_000,
};
const STOP_MS_MAX = 2000;
/** It is below the time for which another node waits for this one. */
const CATCH_UP_MS_MAX = 2500;

export interface AuthSupervisorOptions {
  readonly handOver: Omit<AuthHandOver, 'verified'>;
  readonly spawn: SpawnAuth;
  readonly clock: Clock;
  readonly log: Logger;
  /** Whether the catalogue, as main has it now, has or has had users. */
  readonly hasHadCredentials: () => boolean;
  /** `onFull` follows. */
  readonly wantFull: () => void;
  readonly isServing: (shard: ShardId) => boolean;
  readonly postToShard: (shard: ShardId, order: ShardOrder, ports: readonly MessagePort[]) => void;
}

/**
 * Main's end of the thread of authentication. It runs only where a client has to prove who it is: by the settings, or from the first user of the
 * catalogue on. One that dies is replaced within two seconds; logins that waited for it have failed by then, and connected clients stay.
 */
export class AuthSupervisor {
  status: AuthStatus | null = null;
  readonly #options: AuthSupervisorOptions;
  readonly #shardCount: number;
  readonly #thread: SupervisedThread<AuthOrder, AuthNotice>;
  /** Passwords that were right stay known when the thread is replaced. */
  readonly #verified = makeVerified();
  /** Counts of passwords, by VERIFIED, of all threads that there were. */
  readonly passwords: Float64Array = verifiedCounts(this.#verified);
  /** Tests of sources that have no answer yet. */
  readonly #tests = new Map<number, { resolve(result: SourceTested | null): void; reject(error: Error): void }>();
  /** The callers of `caughtUp` that have no response yet. */
  readonly #catchUps = new Map<number, (isCaughtUp: boolean) => void>();
  #ticketLast = 0;
  /** A new thread starts with it. */
  #handOver: AuthSupervisorOptions['handOver'];
  #isWanted = false;
  /** The thread of now has the catalogue. */
  #hasFull = false;
  /** The thread of now cannot go on. */
  #fatal: BrokerError | null = null;
  #onReady: (fault: BrokerError | null) => void = () => {};
  /** Takes the answer to the order `settings`. */
  #onTaken: (fault: BrokerError | null) => void = () => {};

  constructor(options: AuthSupervisorOptions) {
    const { clock, log, handOver } = options;
    this.#options = options;
    this.#handOver = handOver;
    this.#shardCount = handOver.settings.runtime.shards;
    this.#thread = new SupervisedThread({
      name: 'auth',
      what: 'the authentication thread',
      rules: RULES,
      clock,
      log,
      spawn: (events) => {
        this.#fatal = null;
        const thread = options.spawn({ ...this.#handOver, verified: this.#verified }, events);
        this.#introduce(thread);
        return thread;
      },
      onNotice: (notice) => this.#onNotice(notice),
      onExit: (exit) => this.#onExit(exit),
    });
    if (isNeededBy(handOver.settings)) this.#want();
  }

  /** Threads that were replaced. */
  get restarts(): number {
    return this.#thread.restarts;
  }

  /** If the settings ask for it: it can answer. @throws BrokerError if a source cannot be opened. */
  ready(): Promise<void> {
    if (!this.#isWanted || this.#thread.phase === 'serving') return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#onReady = (fault) => (fault === null ? resolve() : reject(fault));
      if (this.#fatal !== null) reject(this.#fatal);
    });
  }

  /** @throws BrokerError if a source cannot be opened: then all is as it was. */
  async takeSettings(settings: Settings): Promise<void> {
    const before = this.#handOver;
    this.#handOver = { ...before, settings };
    const isNew = !this.#isWanted && isNeededBy(settings);
    try {
      if (isNew) {
        this.#want();
        await this.ready();
      } else if (this.#thread.phase === 'serving') {
        await new Promise<void>((resolve, reject) => {
          this.#onTaken = (fault) => (fault === null ? resolve() : reject(fault));
          this.#thread.post({ kind: 'settings', settings });
        });
      }
    } catch (error) {
      this.#handOver = before;
      if (isNew) {
        this.#isWanted = false;
        this.#thread.end(null);
      }
      throw error;
    }
  }

  /** The whole catalogue is here. */
  onFull(chunks: readonly Uint8Array[]): void {
    this.#hasFull = true;
    this.#thread.post({ kind: 'catalogue', chunks });
    this.#maybeWant();
  }

  onDelta(delta: Uint8Array): void {
    if (this.#hasFull) this.#thread.post({ kind: 'catalogue-change', delta });
    this.#maybeWant();
  }

  /** Waits until the thread has all changes of the catalogue so far. @returns false if it stays silent. */
  caughtUp(): Promise<boolean> {
    // A thread that has not yet been sent the whole catalogue gets the changes with it, and answers no login before that.
    if (!this.#thread.isRunning || !this.#hasFull) return Promise.resolve(true);
    this.#ticketLast += 1;
    const ticket = this.#ticketLast;
    return new Promise((resolve) => {
      const finish = (isCaughtUp: boolean): void => {
        clearTimeout(timer);
        this.#catchUps.delete(ticket);
        resolve(isCaughtUp);
      };
      const timer = setTimeout(() => finish(false), CATCH_UP_MS_MAX);
      this.#catchUps.set(ticket, finish);
      this.#thread.post({ kind: 'catch-up', ticket });
    });
  }

  onShardServing(shard: ShardId): void {
    if (this.#thread.isRunning) this.#connect(shard, this.#thread);
  }

  onShardDown(shard: ShardId): void {
    this.#thread.post({ kind: 'shard-down', shard });
  }

  /** Asks a source about a user. Null: no chain names it. @throws BrokerError RMQ-1024. */
  testSource(source: string, facts: ConnectFacts): Promise<SourceTested | null> {
    if (this.#thread.phase !== 'serving') return Promise.resolve(null);
    this.#ticketLast += 1;
    const ticket = this.#ticketLast;
    return new Promise((resolve, reject) => {
      this.#tests.set(ticket, { resolve, reject });
      this.#thread.post({ kind: 'test', ticket, source, facts });
    });
  }

  /** Ends the thread as by a bug. For tests. */
  failThread(): void {
    this.#thread.terminate();
  }

  /** Every 100 ms or so. */
  tick(): void {
    this.#thread.tick();
  }

  stop(): Promise<void> {
    return this.#thread.stop({ kind: 'stop' }, STOP_MS_MAX);
  }

  #maybeWant(): void {
    if (!this.#isWanted && this.#options.hasHadCredentials()) this.#want();
  }

  #want(): void {
    this.#isWanted = true;
    this.#thread.start();
  }

  /** A new thread gets the catalogue, and a way to each shard. */
  #introduce(thread: Thread<AuthOrder>): void {
    if (this.#hasFull) this.#options.wantFull(); // Else it is on its way: the node is starting.
    this.#hasFull = false;
    for (let shard = 0; shard < this.#shardCount; shard += 1) if (this.#options.isServing(shard)) this.#connect(shard, thread);
  }

  #connect(shard: ShardId, thread: Pick<Thread<AuthOrder>, 'post'>): void {
    const { port1, port2 } = new MessageChannel();
    thread.post({ kind: 'shard', shard, port: port1 }, [port1]);
    this.#options.postToShard(shard, { kind: 'auth', port: port2 }, [port2]);
  }

  #onNotice(notice: AuthNotice): void {
    switch (notice.kind) {
      case 'ready':
        this.#thread.becomeServing();
        this.#onReady(null);
        return;
      case 'caught-up':
        this.#catchUps.get(notice.ticket)?.(true);
        return;
      case 'status':
        this.status = notice.status;
        return;
      case 'settings':
        this.#onTaken(notice.fault === null ? null : errorOf(notice.fault));
        return;
      case 'tested':
        this.#tests.get(notice.ticket)?.resolve(notice.result);
        this.#tests.delete(notice.ticket);
        return;
      case 'fatal':
        this.#fatal = errorOf(notice.fault);
        this.#onReady(this.#fatal);
    }
  }

  /** @returns its death, if another takes its place. */
  #onExit({ isExpected, exitCode, lastWords }: ThreadExit): BrokerError | null {
    for (const { reject } of this.#tests.values()) reject(new BrokerError('RMQ-1024', '(the authentication thread is restarting)'));
    this.#tests.clear();
    for (const finish of this.#catchUps.values()) finish(true); // The next thread starts with the whole catalogue.
    if (isExpected) return null;
    for (let shard = 0; shard < this.#shardCount; shard += 1) this.#options.postToShard(shard, { kind: 'auth', port: null }, []);
    if (!this.#isWanted) return null; // Settings that it could not start with were refused.
    const error = this.#fatal ?? new BrokerError('RMQ-1037', `(exit code ${exitCode})`, { cause: lastWords });
    this.#onReady(error);
    this.#onTaken(null); // Its successor starts with the settings that it was to take.
    return error;
  }
}

/** Whether the settings need the authentication thread, even if there are no users. */
function isNeededBy({ auth, security }: Settings): boolean {
  const names = ['', ...auth.listeners.map(({ name }) => name)]; // Empty: any listener without settings of its own.
  const hasSource = auth.sources.length > 0 || names.some((name) => chainOf(auth, name).includes(UNVERIFIED_SOURCE));
  return hasSource || names.some((name) => !takesAnonymous(auth, security.profile, name, false));
}
