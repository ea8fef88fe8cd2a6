import { pack, unpack } from 'msgpackr';
import type { GroupLog, StateTable } from '../../../journal/ports.js';
import type { GroupRole, Leads } from '../../core/leadership/ports.js';
import type { Front } from '../../core/peers/ports.js';

/*
  Which session has an exclusive filter, in the filter's home:

    exclusive    routing name of the filter -> key of the session, the front that claimed it last

  The row only names the one session that may have the filter. Whether that session still does is asked before another is refused. So a
  holder that vanished keeps nobody out, and a release that is lost or late does no harm.
*/
export const EXCLUSIVE_TABLE = 'exclusive';
/** The front of a row that no front has claimed yet. */
export const NO_FRONT: Front = -1;

export type ExclusiveHolder = readonly [key: string, front: Front];

export interface ExclusiveParts {
  readonly leads: Pick<Leads, 'whenCommitted'>;
  /** Finds out whether the session has the filter, or is claiming it. `done` may be called within. */
  readonly isHeld: (filter: string, holder: ExclusiveHolder, done: (isHeld: boolean) => void) => void;
  readonly later: (run: () => void) => void;
}

type Step = (done: () => void) => void;

/** The exclusive filters of one log group. */
export class ExclusiveFilters implements GroupRole {
  readonly #parts: ExclusiveParts;
  readonly #log: GroupLog;
  readonly #table: StateTable;
  /** The steps for one filter follow one another, so that an answer about a holder is not outdated when it comes. The first is running. */
  readonly #steps = new Map<string, Step[]>();
  #hasEnded = false;

  constructor(parts: ExclusiveParts, log: GroupLog) {
    this.#parts = parts;
    this.#log = log;
    this.#table = log.table(EXCLUSIVE_TABLE);
    this.sweep();
  }

  end(): void {
    this.#hasEnded = true;
  }

  /** A grant is answered when it is committed. If the lead ends first, `answer` is not called. */
  claim(filter: string, claimant: ExclusiveHolder, answer: (isGranted: boolean) => void): void {
    this.#enqueue(filter, (done) => {
      const grant = (): void => {
        const known = this.#holderOf(filter);
        if (known?.[0] !== claimant[0] || known[1] !== claimant[1]) this.#table.put(filter, pack(claimant));
        if (this.#log.isSaved(EXCLUSIVE_TABLE, filter)) answer(true);
        else
          this.#parts.leads.whenCommitted(
            this.#log,
            () => answer(true),
            () => {},
          );
      };
      if (this.#holderOf(filter)?.[0] === claimant[0]) {
        grant();
        done();
        return;
      }
      this.#dropIfFree(filter, (isFree) => {
        if (isFree) grant();
        else answer(false);
        done();
      });
    });
  }

  /** The holder may have given the filter up. */
  check(filter: string): void {
    this.#enqueue(filter, (done) => this.#dropIfFree(filter, done));
  }

  /** Checks all rows, one after another, because their holders may have died without a word. */
  sweep(): void {
    if (this.#table.size === 0) return;
    const rows = this.#table.entries();
    const checkNext = (): void => {
      const row = this.#hasEnded ? undefined : rows.next().value;
      if (row === undefined) return;
      this.check(row[0]);
      this.#enqueue(row[0], (done) => {
        this.#parts.later(checkNext);
        done();
      });
    };
    this.#parts.later(checkNext);
  }

  #dropIfFree(filter: string, done: (isFree: boolean) => void): void {
    const holder = this.#holderOf(filter);
    const onAnswer = (isHeld: boolean): void => {
      if (this.#hasEnded) return;
      if (!isHeld) this.#table.delete(filter);
      done(!isHeld);
    };
    if (holder === null) onAnswer(false);
    else this.#parts.isHeld(filter, holder, onAnswer);
  }

  #holderOf(filter: string): ExclusiveHolder | null {
    const stored = this.#table.get(filter);
    return stored === undefined ? null : (unpack(stored) as ExclusiveHolder);
  }

  #enqueue(filter: string, step: Step): void {
    const steps = this.#steps.get(filter) ?? [];
    this.#steps.set(filter, steps);
    if (steps.push(step) === 1) this.#run(filter, steps);
  }

  #run(filter: string, steps: Step[]): void {
    if (this.#hasEnded) return;
    steps[0](() => {
      steps.shift();
      // A later turn keeps a long line from filling the stack.
      if (steps.length === 0) this.#steps.delete(filter);
      else this.#parts.later(() => this.#run(filter, steps));
    });
  }
}
