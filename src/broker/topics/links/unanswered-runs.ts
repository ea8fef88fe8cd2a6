import type { PendingRun } from '../clients/pending-runs.js';

const SLOTS_FIRST = 256;

/** The runs that wait for the answer of another shard. The low bits of a ticket are its slot, so no run costs an entry in a map. */
export class UnansweredRuns {
  readonly #tickets: { takeTicket(): number };
  /** The length is a power of two, and at most half of the slots are used. */
  #slots: (PendingRun | null)[] = new Array<PendingRun | null>(SLOTS_FIRST).fill(null);
  #count = 0;

  constructor(tickets: { takeTicket(): number }) {
    this.#tickets = tickets;
  }

  /** Gives the run its ticket. */
  add(run: PendingRun): void {
    if (this.#count * 2 === this.#slots.length) this.#grow();
    const mask = this.#slots.length - 1;
    do run.ticket = this.#tickets.takeTicket();
    while (this.#slots[run.ticket & mask] !== null);
    this.#slots[run.ticket & mask] = run;
    this.#count += 1;
  }

  /** Removes the run of a ticket. @returns null if there is none. */
  take(ticket: number): PendingRun | null {
    const slot = ticket & (this.#slots.length - 1);
    const run = this.#slots[slot];
    if (run === null || run.ticket !== ticket) return null;
    this.#slots[slot] = null;
    this.#count -= 1;
    return run;
  }

  /** Lists the runs in the order in which they were sent. Tickets rise, and wrap around after 31 bits. */
  list(): PendingRun[] {
    return this.#slots.filter((run) => run !== null).sort((left, right) => (left.ticket - right.ticket) << 1);
  }

  #grow(): void {
    const slots = new Array<PendingRun | null>(this.#slots.length * 2).fill(null);
    for (const run of this.#slots) if (run !== null) slots[run.ticket & (slots.length - 1)] = run;
    this.#slots = slots;
  }
}
