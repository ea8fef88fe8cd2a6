import { fileURLToPath } from 'node:url';
import type { Piscina } from 'piscina';
import type { Asker } from '../../../auth/chain/attempt.js';
import { Gate } from '../../../auth/chain/gate.js';
import type { HashPool } from '../../../auth/passwords/password-checker.js';
import { costMsOf } from '../../../auth/passwords/verify.js';
import { MACHINE } from '../../../base/machine.js';
import type { StoredPassword } from '../../../base/stored-password.js';
import type { HashTask } from './hash-thread.js';

/** Below everything that serves clients: a storm of logins gets what they leave. */
const NICE = 15;
/** Priority when serving threads leave no time: a third of what such a thread gets. */
const NICE_BESIDE_SHARDS = 5;
/** Priority when other programs leave no time: there is no reason to stand behind those. */
const NICE_BESIDE_OTHERS = 0;
/** Share of the processors: with less than that this process is not what keeps them busy. */
const BUSY_SHARE = 0.5;
/** A password that takes this many times its processor time had to share a processor. */
const LATE_FACTOR = 8;
const LATE_MS_MIN = 200;
/** With the start of the first thread. */
const LATE_MS_FIRST = 1000;
/** Time for which the others are verified at the higher priority, too. */
const NEED_MS = 10_000;
/** A thread that is idle for this long ends. */
const IDLE_MS = 60_000;
/** Time for a password on one thread, until some were verified. */
const GUESS_MS = 25;

export interface HashPoolOptions {
  readonly threads: number;
  /** Beyond it `verify` rejects with TooBusy. */
  readonly waitingMax: number;
  /** A client that would wait longer than that is rejected at once, too. */
  readonly waitMsMax: number;
  readonly nowMs: () => number;
}

/**
 * Threads that verify passwords, at a low priority. They are there when the first password comes. Where the processors are busy for long, a low priority is next to
 * none, and no client could log in: what does not get on is then verified again by threads of a higher one.
 */
export class HashThreads implements HashPool {
  readonly #threads: number;
  readonly #gate: Gate;
  readonly #nowMs: () => number;
  /** Pools, by niceness. */
  readonly #pools = new Map<number, Promise<Piscina<HashTask, boolean>>>();
  #inNeedUntilMs = 0;
  #nicenessInNeed = NICE_BESIDE_OTHERS;
  #hasThread = false;

  constructor({ threads, waitingMax, waitMsMax, nowMs }: HashPoolOptions) {
    this.#threads = threads;
    this.#nowMs = nowMs;
    this.#gate = new Gate(threads, waitingMax, { waitMsMax, guessMs: GUESS_MS / threads, nowMs });
  }

  get waiting(): number {
    return this.#gate.waiting;
  }

  verify(stored: StoredPassword, password: Uint8Array, asker: Asker): Promise<boolean> {
    return this.#gate.run(asker, () => this.#hash({ stored, password }));
  }

  async close(): Promise<void> {
    const pools = [...this.#pools.values()];
    this.#pools.clear();
    for (const pool of pools) await (await pool).destroy();
  }

  async #hash(task: HashTask): Promise<boolean> {
    if (this.#nowMs() < this.#inNeedUntilMs) return await this.#run(task, this.#nicenessInNeed);
    const [startedMs, before] = [this.#nowMs(), process.cpuUsage()];
    const outcome = this.#run(task, NICE);
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<null>((resolve) => {
      const lateMs = Math.max(this.#hasThread ? LATE_MS_MIN : LATE_MS_FIRST, costMsOf(task.stored) * LATE_FACTOR);
      timer = setTimeout(resolve, lateMs, null);
    });
    const inTime = await Promise.race([outcome, late]);
    clearTimeout(timer);
    if (inTime !== null) {
      this.#hasThread = true;
      return inTime;
    }
    const { user, system } = process.cpuUsage(before);
    const share = (user + system) / 1000 / (this.#nowMs() - startedMs) / MACHINE.cpus;
    this.#nicenessInNeed = share < BUSY_SHARE ? NICE_BESIDE_OTHERS : NICE_BESIDE_SHARDS;
    this.#inNeedUntilMs = this.#nowMs() + NEED_MS;
    return await Promise.race([outcome, this.#run(task, this.#nicenessInNeed)]);
  }

  async #run(task: HashTask, niceness: number): Promise<boolean> {
    const pool = this.#pools.get(niceness) ?? this.#open(niceness);
    this.#pools.set(niceness, pool);
    return await (await pool).run(task);
  }

  async #open(niceness: number): Promise<Piscina<HashTask, boolean>> {
    const { Piscina: Pool } = await import('piscina');
    return new Pool<HashTask, boolean>({
      filename: fileURLToPath(new URL('../../../../workers/hash.js', import.meta.url)),
      name: 'verify',
      minThreads: 1,
      maxThreads: this.#threads,
      idleTimeout: IDLE_MS,
      niceIncrement: niceness,
    });
  }
}
