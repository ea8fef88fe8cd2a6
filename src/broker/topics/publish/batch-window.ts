import { stepInTurns } from '../../core/turn-budget.js';
import type { ShardContext } from '../context.js';

/**
 * Bounds the bytes of the batches that the producers of one shard have in flight: waiting for the disk, or on their way to another shard.
 * A producer that finds the window full waits for it, in order of arrival.
 */
export class BatchWindow {
  readonly #context: ShardContext;
  readonly #waiting: (() => void)[] = [];
  #bytes = 0;
  #isWaking = false;

  constructor(context: ShardContext) {
    this.#context = context;
  }

  get isFull(): boolean {
    return this.#bytes >= this.#context.limits.journalPendingBytesMax;
  }

  /** New requests queue behind these, so that no producer starves. */
  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  enter(bytes: number): void {
    this.#bytes += bytes;
  }

  leave(bytes: number): void {
    this.#bytes -= bytes;
    this.#maybeWake();
  }

  /** Calls `resume` in a later turn, when the window has room. */
  wait(resume: () => void): void {
    this.#waiting.push(resume);
    this.#maybeWake();
  }

  #maybeWake(): void {
    if (this.#isWaking || !this.hasWaiting || this.isFull) return;
    this.#isWaking = true;
    this.#context.later(() => stepInTurns(this.#context, () => this.#wakeFirst()));
  }

  /** @returns whether the next one can be woken too. */
  #wakeFirst(): boolean {
    if (!this.isFull) this.#waiting.shift()?.();
    this.#isWaking = this.hasWaiting && !this.isFull;
    return this.#isWaking;
  }
}
