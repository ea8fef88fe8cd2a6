import { hasUnwrittenCodeCaches, loadedThreads, setV8Flag } from '../core/threads/code-caches.js';

/** V8's default for the bytes of bytecode that a function runs between two checks for optimisation. */
const DEFAULT_BUDGET_BYTES = 66 * 1024;
/** With the default, even the timers and heartbeats of an idle node are optimised, which costs more than it saves. */
const QUIET_BUDGET_BYTES = 512 * 1024;
/** From this rate on, the node keeps the default. Its shards share the messages, so many shards would otherwise never optimise their code. */
const BUSY_MESSAGES_PER_SECOND = 100;
const BUDGET_FLAG = /^--interrupt[-_]budget(=|$)/;
/** The V8 of Node.js 20. Later versions do not have the flag. */
const V8_WITH_FLAG = '11.3.';
/** A thread that dies before it has written its code cache delays the change by at most this number of ticks. */
const WAIT_TICKS_MAX = 100;

/**
 * Makes V8 optimise less code on all threads, until the node is busy for the first time. V8 refuses cached code that was written with other
 * flags, so the flag is set when the threads have loaded their code, or when a first start has written its code caches.
 */
export class CompilerThreshold {
  #isFinal = !process.versions.v8.startsWith(V8_WITH_FLAG) || process.execArgv.some((flag) => BUDGET_FLAG.test(flag));
  #budgetBytes = DEFAULT_BUDGET_BYTES;
  #ticks = 0;

  /** Called every 100 ms during the start. Optimising the code that loads stored data would double the CPU of a start with little of it. */
  onStartTick(threads: number): void {
    if (!this.#isFinal && loadedThreads() >= threads && !hasUnwrittenCodeCaches()) this.#setBudget(QUIET_BUDGET_BYTES);
  }

  /** Called every 100 ms once the node has started. */
  onTick(messagesPerSecond: number): void {
    if (this.#isFinal) return;
    this.#ticks += 1;
    this.#isFinal = messagesPerSecond >= BUSY_MESSAGES_PER_SECOND;
    if (this.#isFinal) this.#setBudget(DEFAULT_BUDGET_BYTES);
    else if (this.#ticks >= WAIT_TICKS_MAX || !hasUnwrittenCodeCaches()) this.#setBudget(QUIET_BUDGET_BYTES);
  }

  #setBudget(bytes: number): void {
    if (bytes === this.#budgetBytes) return;
    this.#budgetBytes = bytes;
    setV8Flag(`--interrupt-budget=${bytes}`);
  }
}
