import type { GroupLog } from '../../journal/ports.js';
import type { ShardContext } from '../context.js';

/**
 * Holds back what the queues of one log group tell others until the group has committed. In a cluster that commit also proves that this
 * node still leads the group. Nothing is called back if the lead ends first, and nothing within the call.
 */
export class Commits {
  readonly #context: ShardContext;
  readonly #log: GroupLog;
  /** The callbacks of `whenCurrent`, oldest first. */
  readonly #waiting = new Set<() => void>();

  constructor(context: ShardContext, log: GroupLog) {
    this.#context = context;
    this.#log = log;
  }

  whenDurable(done: () => void): void {
    this.#log.confirmLead();
    this.#context.leadership.whenCommitted(this.#log, done, () => {});
  }

  /** Like `whenDurable`, but on a disk without any room it waits only for the next tick: consumers must be able to empty a full disk. */
  whenCurrent(done: () => void): void {
    this.#waiting.add(done);
    this.whenDurable(() => {
      if (this.#waiting.delete(done)) done();
    });
  }

  onTick(): void {
    if (this.#context.journal.hasReserve) return;
    for (const done of [...this.#waiting]) if (this.#waiting.delete(done)) done();
  }
}
