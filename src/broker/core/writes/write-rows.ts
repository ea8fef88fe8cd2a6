import { pack, unpack } from 'msgpackr';
import type { StateTable } from '../../../journal/ports.js';
import type { GroupRole } from '../leadership/ports.js';

/*
  The rows commit in the entry that has the effect of their write. Times are milliseconds since the epoch.

    writes    line            -> time, number of the last applied write, first and last number that may have an outcome row
              line # number   -> time, outcome of a write that was not simply stored
*/
export const WRITES_TABLE = 'writes';
/** The rows of a front that has ended are removed after this time. No front repeats a write for so long. */
const ROW_AGE_MS_MAX = 7 * 86_400_000;
const SWEEP_INTERVAL_MS = 3_600_000;

interface Line {
  applied: number;
  firstOutcome: number;
  lastOutcome: number;
}

type LineRow = readonly [writtenMs: number, applied: number, firstOutcome: number, lastOutcome: number];
type OutcomeRow = readonly [writtenMs: number, outcome: unknown];

/** The writes that one log group has applied, for one lead. */
export class WriteRows implements GroupRole {
  readonly #openTable: () => StateTable;
  /** The decoded rows of the lines that were used since the last sweep. */
  readonly #lines = new Map<string, Line>();
  #nextSweepMs = 0;

  /** @param openTable is first called for a write, so that a log group without writes has no such table. */
  constructor(openTable: () => StateTable) {
    this.#openTable = openTable;
  }

  end(): void {}

  lastApplied(key: string): number {
    return this.#lineOf(key).applied;
  }

  /** Returns undefined for a write that was simply stored. */
  outcomeOf(key: string, number: number): unknown {
    const stored = this.#openTable().get(`${key}#${number}`);
    return stored === undefined ? undefined : (unpack(stored) as OutcomeRow)[1];
  }

  /** Also removes the outcomes below `oldest`, which the front has received. */
  putApplied(key: string, number: number, oldest: number, nowMs: number): void {
    if (nowMs >= this.#nextSweepMs) this.#sweep(nowMs);
    const line = this.#lineOf(key);
    while (line.firstOutcome < oldest && line.firstOutcome <= line.lastOutcome) {
      this.#openTable().delete(`${key}#${line.firstOutcome}`);
      line.firstOutcome += 1;
    }
    line.applied = number;
    this.#save(key, line, nowMs);
  }

  putOutcome(key: string, number: number, outcome: unknown, nowMs: number): void {
    const line = this.#lineOf(key);
    if (line.firstOutcome > line.lastOutcome) line.firstOutcome = number;
    line.lastOutcome = number;
    this.#openTable().put(`${key}#${number}`, pack([nowMs, outcome] satisfies OutcomeRow));
    this.#save(key, line, nowMs);
  }

  #lineOf(key: string): Line {
    let line = this.#lines.get(key);
    if (line === undefined) {
      const stored = this.#openTable().get(key);
      const [, applied, firstOutcome, lastOutcome]: LineRow = stored === undefined ? [0, 0, 1, 0] : (unpack(stored) as LineRow);
      line = { applied, firstOutcome, lastOutcome };
      this.#lines.set(key, line);
    }
    return line;
  }

  #save(key: string, { applied, firstOutcome, lastOutcome }: Line, nowMs: number): void {
    this.#openTable().put(key, pack([nowMs, applied, firstOutcome, lastOutcome] satisfies LineRow));
  }

  #sweep(nowMs: number): void {
    const table = this.#openTable();
    this.#nextSweepMs = nowMs + SWEEP_INTERVAL_MS;
    this.#lines.clear();
    for (const [key, stored] of [...table.entries()])
      if ((unpack(stored) as LineRow | OutcomeRow)[0] < nowMs - ROW_AGE_MS_MAX) table.delete(key);
  }
}
