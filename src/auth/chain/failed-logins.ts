interface Entry {
  failures: number;
  lastMs: number;
  blockedUntilMs: number;
  /** How all its failures spelled the name; null if they differ. */
  spelling: string | null;
}

export interface BackOff {
  /** Failures before there is a wait. */
  readonly failures_max: number;
  /** Milliseconds of the first wait; each further failure doubles it. 0: there is none. */
  readonly backoff: number;
  readonly backoff_max: number;
}

const ENTRIES_MAX = 65_536;
/** Failures that are older are forgiven. */
export const FORGIVEN_MS: number = 15 * 60 * 1000;

/** Counts failed logins by a key, and delays the next attempt after too many. Beyond its limit it forgives those that failed longest ago. */
export class FailedLogins {
  readonly #rules: BackOff;
  readonly #entries = new Map<string, Entry>();

  constructor(rules: BackOff) {
    this.#rules = rules;
  }

  get size(): number {
    return this.#entries.size;
  }

  static keyOf(tenant: string, user: string, address: string): string {
    return `${tenant}\n${address}\n${user}`;
  }

  /** @returns milliseconds that it has to wait still; 0: none. */
  waitMs(key: string, nowMs: number): number {
    const entry = this.#entries.get(key);
    return entry === undefined ? 0 : Math.max(0, entry.blockedUntilMs - nowMs);
  }

  /** Lets one attempt go ahead after a wait, by starting the wait again for all others. @returns false if there is no delay. */
  takeTurn(key: string, nowMs: number): boolean {
    const entry = this.#entries.get(key);
    if (entry === undefined || entry.blockedUntilMs === 0 || nowMs - entry.lastMs >= FORGIVEN_MS) return false;
    entry.blockedUntilMs = nowMs + this.#delayMs(entry.failures - this.#rules.failures_max);
    return true;
  }

  /** @returns whether it has to wait from now on, and had not before. */
  onFailure(key: string, nowMs: number, spelling = ''): boolean {
    const { failures_max, backoff } = this.#rules;
    const known = this.#entries.get(key);
    const isRecent = known !== undefined && nowMs - known.lastMs < FORGIVEN_MS;
    const entry: Entry = isRecent ? known : { failures: 0, lastMs: 0, blockedUntilMs: 0, spelling };
    if (entry.spelling !== spelling) entry.spelling = null;
    entry.failures += 1;
    entry.lastMs = nowMs;
    const beyond = entry.failures - failures_max;
    if (beyond >= 0) entry.blockedUntilMs = nowMs + this.#delayMs(beyond);
    this.#entries.delete(key); // To the end of the order.
    this.#entries.set(key, entry);
    if (this.#entries.size > ENTRIES_MAX) this.#dropOldest();
    return beyond === 0 && backoff > 0;
  }

  /** Another spelling may be another account, whose owner must not clear the guesses at this one. */
  onSuccess(key: string, spelling = ''): void {
    if (this.#entries.get(key)?.spelling === spelling) this.#entries.delete(key);
  }

  #delayMs(beyond: number): number {
    return Math.min(this.#rules.backoff_max, this.#rules.backoff * 2 ** Math.min(beyond, 30));
  }

  #dropOldest(): void {
    for (const key of this.#entries.keys()) {
      this.#entries.delete(key);
      return;
    }
  }
}
