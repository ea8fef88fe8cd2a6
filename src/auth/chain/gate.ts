import { networkKey, parseAddress } from '../../base/ip-network.js';
import { TooBusy } from '../sources/source.js';
import type { Asker } from './attempt.js';
import { FairLine } from './fair-line.js';
import { Pace } from './pace.js';

interface Waiting {
  go(): void;
  refuse(): void;
}

/** The longest wait. A client that would have to wait longer is refused at once, and not when the time is over. */
export interface Patience {
  readonly waitMsMax: number;
  /** Milliseconds of one task over all that run at once, until something was measured. */
  readonly guessMs: number;
  readonly nowMs: () => number;
}

/** Limits how many run at a time and how many more may wait. Addresses take turns; the rest is refused. */
export class Gate {
  readonly #limit: number;
  readonly #waitingMax: number;
  readonly #patience: Patience | null;
  readonly #pace: Pace;
  readonly #line = new FairLine<Waiting>();
  #active = 0;

  /** @param patience null: the caller limits its wait itself. */
  constructor(limit: number, waitingMax: number, patience: Patience | null = null) {
    this.#limit = limit;
    this.#waitingMax = waitingMax;
    this.#patience = patience;
    this.#pace = new Pace(patience?.guessMs ?? 1);
  }

  get active(): number {
    return this.#active;
  }

  get waiting(): number {
    return this.#line.length;
  }

  /** Rejects with TooBusy, also when the asker's attempt is over before its turn, or as the task does. */
  async run<T>(asker: Asker, task: () => Promise<T>): Promise<T> {
    if (asker.attempt?.isOver === true) throw new TooBusy('the client has disconnected');
    if (this.#active < this.#limit) this.#active += 1;
    else await this.#turnOf(asker);
    try {
      return await task();
    } finally {
      const next = this.#line.shift();
      if (next === undefined) this.#active -= 1;
      else next.go(); // The place goes on to it.
      this.#pace.onDone(this.#patience?.nowMs() ?? 0, next !== undefined);
      this.#shorten();
    }
  }

  #turnOf({ address, attempt }: Asker): Promise<void> {
    return new Promise((resolve, reject) => {
      const party = partyOf(address);
      const leave = (): void => {
        if (attempt !== undefined) attempt.onOver = () => {};
      };
      const waiting: Waiting = {
        go: () => {
          leave();
          resolve();
        },
        refuse: () => {
          leave();
          reject(new TooBusy('too many requests are pending'));
        },
      };
      if (attempt !== undefined)
        attempt.onOver = () => {
          this.#line.remove(party, waiting);
          reject(new TooBusy('the client has disconnected'));
        };
      this.#line.push(party, waiting, attempt?.sinceMs ?? this.#patience?.nowMs() ?? 0);
      this.#shorten();
    });
  }

  /** Refuses those that have no place in the queue. */
  #shorten(): void {
    const { length } = this.#line;
    if (length === 0) return;
    const inTime = this.#patience === null ? length : this.#pace.servedWithin(this.#patience.waitMsMax, this.#patience.nowMs());
    const limit = Math.min(this.#waitingMax, inTime);
    for (let excess = length - limit; excess > 0; excess -= 1) this.#line.pop()?.refuse();
  }
}

/** One customer has a whole /64 of IPv6, and can come from each of its addresses. */
function partyOf(address: string): string {
  const parsed = parseAddress(address);
  return parsed === null ? address : networkKey(parsed, parsed.family === 4 ? 32 : 64);
}
