/** How long output may be on its way to the client. A link with a longer round trip gets only the smallest window. */
const DELAY_MS = 400;
const NO_PROBE = -1;

/** In bytes or in messages. */
export interface WindowSizes {
  readonly min: number;
  readonly first: number;
  readonly max: number;
}

/**
 * Output that has left the broker cannot be replaced by newer values, and the buffers on a slow link hold minutes of it. This window
 * therefore allows about as much unconfirmed output as the client confirms in `DELAY_MS`. It shrinks only when output is late, so a client
 * that has been idle still takes a burst.
 */
export class SendWindow {
  size: number;
  /** Output that was unconfirmed at the last update, or has been sent since. */
  open = 0;
  readonly #sizes: WindowSizes;
  /** All output that the client has confirmed. */
  #confirmed: number;
  /** The output that it has confirmed lately: a sum that decays over `DELAY_MS`. */
  #recent = 0;
  #updatedMs: number;
  /** One position in the output is timed. It has arrived when `#confirmed` reaches it. */
  #probe = NO_PROBE;
  #probeSinceMs = 0;

  constructor(sizes: WindowSizes, confirmed: number, nowMs: number) {
    this.size = sizes.first;
    this.#sizes = sizes;
    this.#confirmed = confirmed;
    this.#updatedMs = nowMs;
  }

  get room(): number {
    return this.size - this.open;
  }

  /** Less room is not worth a write. */
  get isOpen(): boolean {
    return this.room >= this.size / 4;
  }

  onSent(amount: number, nowMs: number): void {
    this.open += amount;
    this.#maybeProbe(nowMs);
  }

  /** @param confirmed all output that the client has ever confirmed. By default, all that is no longer open counts as confirmed. */
  update(nowMs: number, open: number, confirmed: number = this.#confirmed + Math.max(0, this.open - open)): void {
    const { min, max } = this.#sizes;
    const isLate = this.#probe !== NO_PROBE && nowMs - this.#probeSinceMs > DELAY_MS;
    this.#recent = this.#recent * Math.exp((this.#updatedMs - nowMs) / DELAY_MS) + Math.max(0, confirmed - this.#confirmed);
    this.#updatedMs = nowMs;
    this.#confirmed = confirmed;
    this.open = open;
    this.size = Math.min(max, Math.max(isLate ? min : this.size, this.#recent));
    if (confirmed >= this.#probe || open === 0) this.#probe = NO_PROBE;
    this.#maybeProbe(nowMs);
  }

  #maybeProbe(nowMs: number): void {
    if (this.#probe !== NO_PROBE || this.open === 0) return;
    this.#probe = this.#confirmed + this.open;
    this.#probeSinceMs = nowMs;
  }
}
