import { networkKey, parseAddress } from '../../base/ip-network.js';
import { TooBusy } from '../sources/source.js';
import type { Asker } from './attempt.js';
import { FairLine } from './fair-line.js';
import { Pace } from './pace.js';
import { RoundRobin } from './round-robin.js';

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

/**
 * Limits how many run at a time and how many more may wait. Addresses take turns; the rest is refused. Held attempts have a queue of their own,
 * and are never refused. The two queues take turns, so that a returning fleet does not keep out the clients that cannot wait.
 */
export class Gate {
  readonly #limit: number;
  readonly #waitingMax: number;
  readonly #patience: Patience | null;
  readonly #pace: Pace;
  readonly #line = new FairLine<Waiting>();
  readonly #held = new RoundRobin<Waiting>();
  #isTurnOfHeld = false;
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
    return this.#line.length + this.#held.length;
  }

  /** Rejects with TooBusy, also when the asker's attempt is over before its turn, or as the task does. */
  async run<T>(asker: Asker, task: () => Promise<T>): Promise<T> {
    if (asker.attempt?.isOver === true) throw new TooBusy('the client has disconnected');
    if (this.#active < this.#limit) this.#active += 1;
    else await this.#turnOf(asker);
    let hasRun = false;
    try {
      if (asker.attempt?.isThrottled() === true) throw new TooBusy('logins of the account are delayed');
      hasRun = true;
      return await task();
    } finally {
      const next = this.#next();
      if (next === undefined) this.#active -= 1;
      else next.go(); // The place goes on to it.
      if (hasRun) this.#pace.onDone(this.#patience?.nowMs() ?? 0, next !== undefined);
      this.#shorten();
    }
  }

  #next(): Waiting | undefined {
    this.#isTurnOfHeld = !this.#isTurnOfHeld;
    return this.#isTurnOfHeld ? (this.#held.shift() ?? this.#line.shift()) : (this.#line.shift() ?? this.#held.shift());
  }

  #turnOf({ address, attempt }: Asker): Promise<void> {
    return new Promise((resolve, reject) => {
      const party = partyOf(address);
      const queue = attempt?.isHeld === true ? this.#held : this.#line;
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
          queue.remove(party, waiting);
          reject(new TooBusy('the client has disconnected'));
        };
      queue.push(party, waiting, attempt?.sinceMs ?? this.#patience?.nowMs() ?? 0);
      this.#shorten();
    });
  }

  /** Refuses those that have no place in the queue. */
  #shorten(): void {
    const { length } = this.#line;
    if (length === 0) return;
    const share = this.#held.length > 0 ? 0.5 : 1;
    const inTime = this.#patience === null ? length : this.#pace.servedWithin(this.#patience.waitMsMax * share, this.#patience.nowMs());
    const limit = Math.min(this.#waitingMax, inTime);
    for (let excess = length - limit; excess > 0; excess -= 1) this.#line.pop()?.refuse();
  }
}

/** One customer has a whole /64 of IPv6, and can come from each of its addresses. */
function partyOf(address: string): string {
  const parsed = parseAddress(address);
  return parsed === null ? address : networkKey(parsed, parsed.kind() === 'ipv4' ? 32 : 64);
}
