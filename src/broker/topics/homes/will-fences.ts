interface Fence {
  /** The wills of the session that have not arrived. */
  count: number;
  readonly waiting: (() => void)[];
}

/**
 * The sessions whose will is on its way to the log of its topic. Meanwhile the next
 * CONNECT waits: otherwise what the client publishes when it is back could overtake the will.
 */
export class WillFences {
  readonly #fences = new Map<string, Fence>();

  has(key: string): boolean {
    return this.#fences.has(key);
  }

  /** @returns the function to call once, when the will has arrived. */
  raise(key: string): () => void {
    const fence = this.#fences.get(key) ?? { count: 0, waiting: [] };
    this.#fences.set(key, fence);
    fence.count += 1;
    return () => {
      fence.count -= 1;
      if (fence.count === 0 && this.#fences.get(key) === fence) this.lift(key);
    };
  }

  /** Calls `run` when no will of the session is on its way, at once if none is. Callbacks come in order. */
  after(key: string, run: () => void): void {
    const fence = this.#fences.get(key);
    if (fence === undefined) run();
    else fence.waiting.push(run);
  }

  /** Ends the wait, whether the wills have arrived or not. */
  lift(key: string): void {
    const waiting = this.#fences.get(key)?.waiting ?? [];
    this.#fences.delete(key);
    for (const run of waiting) run();
  }
}
