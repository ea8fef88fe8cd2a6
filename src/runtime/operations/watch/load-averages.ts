const MINUTE_MS = 60_000;
const WINDOW_MINUTES = [1, 5, 15] as const;

/** Exponential moving averages of how much some counters rise in a minute, as Mosquitto publishes them under `$SYS/broker/load`. */
export class LoadAverages {
  /** The keys are a counter's name and the window, as in `messages/received/5min`. */
  readonly perMinute: Map<string, number> = new Map();
  #totals: Readonly<Record<string, number>> = {};
  #atMs = 0;

  /** @param uptimeMs all counters were 0 at 0. */
  add(totals: Readonly<Record<string, number>>, uptimeMs: number): void {
    const minutes = Math.max(1, uptimeMs - this.#atMs) / MINUTE_MS;
    for (const [name, total] of Object.entries(totals)) {
      const rate = Math.max(0, total - (this.#totals[name] ?? 0)) / minutes;
      for (const window of WINDOW_MINUTES) {
        const key = `${name}/${window}min`;
        this.perMinute.set(key, rate + Math.exp(-minutes / window) * ((this.perMinute.get(key) ?? 0) - rate));
      }
    }
    this.#totals = totals;
    this.#atMs = uptimeMs;
  }
}
