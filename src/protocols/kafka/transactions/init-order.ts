/** How long a request is remembered. A node whose clock is ahead delays a producer on another node for at most this time. */
const REMEMBERED_MS = 30_000;
const IDS_MAX = 10_000;

interface LastInit {
  readonly askedMs: number;
  readonly arrivedMs: number;
}

/**
 * Finds InitProducerId requests that a later one has overtaken. A producer whose connection breaks repeats its request through another
 * node. If the first request reached the coordinator afterwards, it would fence the producer that sent it. The order is
 * only found if the clocks of the two nodes differ by less than the time between the two requests.
 */
export class InitOrder {
  /** The last request of each transactional id, in the order of arrival. */
  readonly #last = new Map<string, LastInit>();

  /**
   * @param askedMs when the request was forwarded, by the clock of the client's node, or now if it is local.
   * @returns false if it was overtaken. The caller must then answer with an error that clients retry.
   */
  admit(key: string, askedMs: number, nowMs: number): boolean {
    const last = this.#last.get(key);
    if (last !== undefined && askedMs < last.askedMs && Math.abs(nowMs - last.arrivedMs) < REMEMBERED_MS) return false;
    this.#last.delete(key);
    this.#last.set(key, { askedMs, arrivedMs: nowMs });
    const [oldest] = this.#last.keys();
    if (this.#last.size > IDS_MAX) this.#last.delete(oldest);
    return true;
  }
}
