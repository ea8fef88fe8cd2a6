import { randomUUID } from 'node:crypto';
import type { Clock } from '../../../base/clock.js';

/** A request that can be resumed begins no further step after this time. */
const REQUEST_MS = 1500;
/** Beyond this number, the deletion that has been paused for the longest time is forgotten. */
const PAUSED_MAX = 64;

export interface Tally {
  /** The number of objects that all steps have deleted so far. */
  readonly deleted: number;
}

/** Yields its tally after each step but the last, and then returns it. */
export type Deletion<T extends Tally> = AsyncGenerator<T, T, void>;

/**
 * Runs deletions that may take longer than a caller waits for a response. Unlike a job of `LongJobs`, a deletion pauses between two requests,
 * so it stops when the operator interrupts the command.
 *
 * The token that resumes a deletion contains its count. A node that does not know the token, for example after a restart, starts the deletion
 * again and counts on from there.
 */
export class LongDeletions<T extends Tally> {
  readonly #paused = new Map<string, Deletion<T>>();

  /**
   * @param subject says what is deleted. A token resumes only a deletion with the same subject.
   * @param resume undefined to run to the end, empty to start, or the token of the last response.
   */
  async run(
    clock: Pick<Clock, 'monotonicMs'>,
    subject: string,
    resume: string | undefined,
    start: (deletedBefore: number) => Deletion<T>,
  ): Promise<T & { readonly resume?: string }> {
    const endMs = resume === undefined ? Number.POSITIVE_INFINITY : clock.monotonicMs() + REQUEST_MS;
    const key = JSON.stringify([subject, resume]);
    const deletion = this.#paused.get(key) ?? start(Number(/^\d{1,15}(?=\.)/.exec(resume ?? '')?.[0] ?? 0));
    this.#paused.delete(key);
    let step = await deletion.next();
    while (step.done !== true && clock.monotonicMs() < endMs) step = await deletion.next();
    if (step.done === true) return step.value;
    const token = `${step.value.deleted}.${randomUUID()}`;
    if (this.#paused.size === PAUSED_MAX) this.#paused.delete([...this.#paused.keys()][0]);
    this.#paused.set(JSON.stringify([subject, token]), deletion);
    return { ...step.value, resume: token };
  }
}
