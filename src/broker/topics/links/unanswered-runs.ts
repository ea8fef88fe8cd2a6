import { assert } from '../../../base/assert.js';
import type { LogTarget, ShardId } from '../../core/model.js';
import type { Receipt } from '../clients/receipts.js';
import type { RunNote } from '../intake/verdicts.js';
import { RUN_WORDS, RunRows } from '../messages/run-rows.js';
import { LoggedRun } from '../publish/logged-run.js';

/** A ticket is the number of its page, followed by this number of bits for its row. */
const ROW_BITS = 7;
export const PAGE_ROWS: number = 1 << ROW_BITS;
const PAGE_NUMBER_MASK = 0x7fff_ffff >>> ROW_BITS;
const SPARE_PAGES_MAX = 128;

/** The append rows that were sent to one leader with consecutive tickets. */
export class SentPage {
  readonly rows: RunRows = new RunRows(PAGE_ROWS);
  /** The receipt of a row is null once it is answered. */
  readonly receipts: (Receipt | null)[] = new Array<Receipt | null>(PAGE_ROWS).fill(null);
  readonly targets: (LogTarget | null)[] = new Array<LogTarget | null>(PAGE_ROWS).fill(null);
  /** Null unless some row has a note. */
  notes: Map<number, RunNote> | null = null;
  firstTicket = 0;
  size = 0;
  unanswered = 0;
}

/** The runs that wait for the answer of another shard. They are rows, and become objects only if the answer is not that they are stored. */
export class UnansweredRuns {
  /** The pages by their numbers, the oldest first. */
  readonly #pages = new Map<number, SentPage>();
  /** The page that takes the next run, by leader. */
  readonly #open: (SentPage | undefined)[] = [];
  readonly #spare: SentPage[] = [];
  #numberLast: number;

  /** @param seed is random, because this shard may still get answers to the runs of its dead predecessor. */
  constructor(seed: number) {
    this.#numberLast = seed & PAGE_NUMBER_MASK;
  }

  /** Gives the run the next ticket of its leader. @returns the page, whose last row it is. */
  add(leader: ShardId, run: LoggedRun): SentPage {
    let page = this.#open[leader];
    if (page === undefined) {
      page = this.#openPage();
      this.#open[leader] = page;
    }
    const row = page.size;
    run.writeRow(page.rows.words, row * RUN_WORDS, page.firstTicket + row);
    page.receipts[row] = run.receipt;
    page.targets[row] = run.target;
    if (run.note !== null) page.notes = (page.notes ?? new Map()).set(row, run.note);
    page.size = row + 1;
    page.unanswered += 1;
    if (page.size === PAGE_ROWS) this.#open[leader] = undefined;
    return page;
  }

  pageOf(ticket: number): SentPage | undefined {
    return this.#pages.get(ticket >>> ROW_BITS);
  }

  /** Removes a row that is not answered yet. The page may be used again after this call. */
  remove(page: SentPage, row: number): void {
    page.receipts[row] = null;
    page.unanswered -= 1;
    if (page.unanswered > 0 || page.size < PAGE_ROWS) return;
    this.#pages.delete(page.firstTicket >>> ROW_BITS);
    if (this.#spare.length < SPARE_PAGES_MAX) this.#spare.push(page);
  }

  /** Removes a row, and returns it as an object with its ticket. */
  take(page: SentPage, row: number): LoggedRun {
    const receipt = page.receipts[row];
    const target = page.targets[row];
    assert(
      receipt !== null && receipt.slab !== null && receipt.tenant !== null && target !== null,
      'an unanswered run has frames, a tenant and a target',
    );
    const run = new LoggedRun();
    run.readRow(page.rows.words, row * RUN_WORDS);
    run.slab = receipt.slab;
    run.tenant = receipt.tenant;
    run.target = target;
    run.note = page.notes?.get(row) ?? null;
    run.receipt = receipt;
    this.remove(page, row);
    return run;
  }

  /** Removes the runs whose targets are meant. @returns them in the order in which each leader was sent them. */
  takeAll(isMeant: (target: LogTarget) => boolean): LoggedRun[] {
    const runs: LoggedRun[] = [];
    for (const page of [...this.#pages.values()])
      for (let row = 0; row < page.size; row += 1) {
        const target = page.targets[row];
        if (page.receipts[row] !== null && target !== null && isMeant(target)) runs.push(this.take(page, row));
      }
    return runs;
  }

  #openPage(): SentPage {
    do this.#numberLast = (this.#numberLast + 1) & PAGE_NUMBER_MASK;
    while (this.#pages.has(this.#numberLast));
    const page = this.#spare.pop() ?? new SentPage();
    page.firstTicket = this.#numberLast << ROW_BITS;
    page.size = 0;
    page.notes = null;
    this.#pages.set(this.#numberLast, page);
    return page;
  }
}
