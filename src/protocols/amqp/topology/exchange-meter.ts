import { CounterHistory, rateOf } from '../../../base/counter-history.js';

export interface ExchangeCounters {
  /** Messages from publishers, other exchanges and MQTT topics, and dead letters. */
  incoming: number;
  /** Incoming messages that reached no destination. */
  unroutable: number;
}

export interface ExchangeTraffic {
  readonly totals: Readonly<ExchangeCounters>;
  readonly rates: Readonly<ExchangeCounters>;
}

/** Counts the messages that this shard routes through one exchange. It is kept in memory only, and ends with its exchange. */
export class ExchangeMeter {
  #history: CounterHistory<ExchangeCounters> | null = null;

  count(counter: keyof ExchangeCounters, nowMs: number): void {
    this.#history ??= new CounterHistory({ incoming: 0, unroutable: 0 });
    this.#history.changeAt(nowMs)[counter] += 1;
  }

  /** @returns null if the exchange has had no message on this shard. */
  read(nowMs: number): ExchangeTraffic | null {
    if (this.#history === null) return null;
    const totals = { ...this.#history.current };
    const before = this.#history.atWindowStart(nowMs);
    const incoming = rateOf(totals.incoming - before.incoming, nowMs);
    const unroutable = rateOf(totals.unroutable - before.unroutable, nowMs);
    return { totals, rates: { incoming, unroutable } };
  }
}

export function countInAll(meters: readonly ExchangeMeter[] | undefined, counter: keyof ExchangeCounters, nowMs: number): void {
  if (meters !== undefined) for (let at = 0; at < meters.length; at += 1) meters[at].count(counter, nowMs);
}
